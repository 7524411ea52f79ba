package core

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
)

// ClusterSpec is the declarative specification of a cluster, replicated as one value. `rowel apply` replaces
// it, EditSpec changes single blocks, and plugin activations change Plugins. Files use the names in the json tags, and
// write lists as blocks with the names in the hcl tags. Normalize converts it to a canonical form.
type ClusterSpec struct {
	Partitions   []Partition   `json:"partitions,omitempty" hcl:"partition"`
	QOS          []QOS         `json:"qos,omitempty"`
	Accounts     []Account     `json:"accounts,omitempty" hcl:"account"` // a tree by Parent
	Users        []User        `json:"users,omitempty" hcl:"user"`
	Rights       Rights        `json:"rights,omitzero"`
	Licenses     Gres          `json:"licenses,omitempty"`
	Nodes        []NodeSpec    `json:"nodes,omitempty" hcl:"node"` // order matters
	Reservations []Reservation `json:"reservations,omitempty" hcl:"reservation"`
	Priority     PriorityRules `json:"priority,omitzero"`
	Jobs         JobRules      `json:"jobs,omitzero"`
	Plugins      []PluginUse   `json:"plugins,omitempty" hcl:"plugin"` // cluster-wide plugins, in call order
	Slurm        SlurmSettings `json:"slurm,omitzero"`
	DrainLimit   DrainLimit    `json:"drain_limit,omitzero"`
	LostHardware LostHardware  `json:"lost_hardware,omitzero"`

	// FallbackQOS, if set, is for jobs without a default QOS that they may use, unless they may use only one. Feature level 5.
	FallbackQOS string `json:"fallback_qos,omitempty"`

	// OptionalAccounts admits jobs without an account while there are accounts but no users. Feature level 5.
	OptionalAccounts bool `json:"optional_accounts,omitempty"`

	// FirstJobID raises the ID of the next job. The IDs that it skips are left to another batch system. Feature level 6.
	FirstJobID uint32 `json:"first_job_id,omitempty"`

	Options []SiteOption `json:"options,omitempty" hcl:"option"` // feature level 7

	Topologies []Topology `json:"topologies,omitempty" hcl:"topology"` // feature level 8

	// OnlyDeclaredNodes keeps the nodes out of service that no node block declares as static or cloud. Feature level 9.
	OnlyDeclaredNodes bool `json:"only_declared_nodes,omitempty"`

	// UserAliases has the user for each other spelling that has been resolved. The cluster maintains it, for outages of its
	// name service and for users who keep an earlier spelling. Feature level 9.
	UserAliases map[string]string `json:"user_aliases,omitempty"`
}

// Partition is a named set of nodes with its own rules.
type Partition struct {
	Name    string `json:"name" hcl:"name,label"`
	Default bool   `json:"default,omitempty"` // used by jobs that name no partition; true for exactly one

	// The partition's nodes are those in Nodes and those that match Select. Both empty: all nodes.
	Nodes  string `json:"nodes,omitempty"`  // host list
	Select string `json:"select,omitempty"` // a feature constraint, tested on each node separately

	State     string   `json:"state,omitempty"`           // PartitionUp when empty
	MaxTime   Duration `json:"max_time,omitempty"`        // 0: unlimited
	TimeLimit Duration `json:"time_limit,omitempty"`      // default time limit; 0: MaxTime
	MinNodes  uint32   `json:"min_nodes,omitempty"`       // per job
	MaxNodes  uint32   `json:"max_nodes,omitempty"`       // per job; 0: no limit
	MemPerCPU uint64   `json:"mem_per_cpu_mib,omitempty"` // default for jobs that request no memory; 0: not constrained

	Allow Access `json:"allow,omitzero"`
	Deny  Access `json:"deny,omitzero"`

	Tier     uint32 `json:"tier,omitempty"`     // higher tiers are scheduled first, and may preempt lower ones
	Priority uint32 `json:"priority,omitempty"` // factor of the multifactor priority, relative to the highest
	Preempt  string `json:"preempt,omitempty"`  // preemption mode of its jobs; see PreemptOff
	QOS      string `json:"qos,omitempty"`      // a QOS whose limits apply to the whole partition

	// PreemptPeers lets a policy that declares the input "peers" preempt one job of the partition for another.
	PreemptPeers bool `json:"preempt_peers,omitempty"`

	// These require feature level 5.
	QOSOverrides bool     `json:"qos_overrides,omitempty"` // each limit of QOS replaces the same limit of the job's QOS
	Jobs         JobRules `json:"jobs,omitzero"`           // defaults and limits for requests
	Billing      Billing  `json:"billing,omitzero"`        // fair-share weights; all 0: the cluster's

	// These require feature level 6.
	Hidden              bool   `json:"hidden,omitempty"`               // Slurm's commands list it to users only on request
	RequiresReservation bool   `json:"requires_reservation,omitempty"` // it accepts only jobs that name a reservation
	MaxCPUsPerNode      uint32 `json:"max_cpus_per_node,omitempty"`    // of all its jobs together; 0: no limit

	// Alternate is the partition that gets its new jobs while it accepts none. It requires feature level 7.
	Alternate string `json:"alternate,omitempty"`

	// Order is its place in the listings of Slurm's commands; 0: after the others, by name. It requires feature level 9.
	Order uint32 `json:"order,omitempty"`

	// Topology names the topology by which its jobs are placed; empty: the default. It requires feature level 8.
	Topology string `json:"topology,omitempty"`

	Plugins []PluginUse `json:"plugins,omitempty" hcl:"plugin"` // its own policy, or none
}

// The states of a partition, with Slurm's meaning.
const (
	PartitionUp       = "up"       // accepts and starts jobs
	PartitionDown     = "down"     // accepts jobs, starts none
	PartitionDrain    = "drain"    // accepts no jobs, starts queued ones
	PartitionInactive = "inactive" // neither accepts nor starts jobs
)

// The preemption modes, which determine what happens to a preempted job.
const (
	PreemptOff     = "off" // its jobs are never preempted; also when empty
	PreemptCancel  = "cancel"
	PreemptRequeue = "requeue"
	PreemptSuspend = "suspend"
)

// Access is an access control list. As Allow, it requires a job to match every non-empty list; as Deny, to
// match none. An account includes its sub-accounts.
type Access struct {
	Accounts []string `json:"accounts,omitempty"`
	Users    []string `json:"users,omitempty"`
	QOS      []string `json:"qos,omitempty"`

	// Groups are Unix groups, checked when a job is submitted or moved. Root needs none. Feature level 6.
	Groups []string `json:"groups,omitempty"`
}

// Account is a group of users or sub-accounts that usage is charged to. Its limits apply to the total of its
// subtree.
type Account struct {
	Name         string   `json:"name" hcl:"name,label"`
	Parent       string   `json:"parent,omitempty"` // empty: the root
	Shares       uint32   `json:"shares,omitempty"` // fair-share weight, relative to its siblings; 0: 1
	Limits       Limits   `json:"limits,omitzero"`
	QOS          []string `json:"qos,omitempty"`         // allowed QOS, or +NAME and -NAME; empty: the parent's, or all at the root
	DefaultQOS   string   `json:"default_qos,omitempty"` // empty: the parent's, none at the root
	Coordinators []string `json:"coordinators,omitempty"`

	// These require feature level 5.
	ParentShares bool   `json:"parent_shares,omitempty"` // for fair share, its children count as its parent's
	Description  string `json:"description,omitempty"`
	Organization string `json:"organization,omitempty"`
}

// User lists the accounts that a user may charge, the default first. If the specification has any users, only
// they may submit jobs.
type User struct {
	Name     string       `json:"name" hcl:"name,label"`
	Accounts []Membership `json:"accounts" hcl:"account"`
}

// Rights configures role-based access control (RBAC). It applies to everyone except root and the controller's
// own user on the controller's machine. A user in no list has RoleUser.
type Rights struct {
	Admins     []string `json:"admins,omitempty"`
	Operators  []string `json:"operators,omitempty"`
	Viewers    []string `json:"viewers,omitempty"`
	OthersJobs string   `json:"others_jobs,omitempty"` // visibility of other users' jobs; OthersFull when empty

	FeedWriters []FeedWriter `json:"feed_writers,omitempty" hcl:"feed_writer"`

	// LoginNodes is a host list of nodes whose agents authenticate any user, with at most RoleUser.
	LoginNodes string `json:"login_nodes,omitempty"`
	// AdminNodes is a host list of login nodes where users have their full role and root is an admin.
	AdminNodes string `json:"admin_nodes,omitempty"`

	// NodesEndDrains lets root on a node resume it also after the drain of an operator or an automation. Feature level 8.
	NodesEndDrains bool `json:"nodes_end_drains,omitempty"`
}

// The visibility of other users' jobs to the viewer and user roles.
const (
	OthersFull     = "full"     // everything except script, environment and output
	OthersRedacted = "redacted" // only their existence and resources
	OthersHidden   = "hidden"   // nothing
)

// Membership is a user's association with one account. Its limits apply only to the user's jobs in that
// account.
type Membership struct {
	Account string `json:"account" hcl:"account,label"`
	Shares  uint32 `json:"shares,omitempty"` // 0: 1
	Limits  Limits `json:"limits,omitzero"`

	// These require feature level 5.
	Partition    string    `json:"partition,omitempty"`     // it applies only there, in place of one without a partition
	QOS          *[]string `json:"qos,omitempty"`           // as in Account. A pointer keeps the type comparable
	DefaultQOS   string    `json:"default_qos,omitempty"`   // empty: the account's
	ParentShares bool      `json:"parent_shares,omitempty"` // the user ranks first in the account, whatever their usage
}

// Label names the membership among those of its user: ACCOUNT, or ACCOUNT:PARTITION.
func (m *Membership) Label() string {
	if m.Partition == "" {
		return m.Account
	}
	return m.Account + ":" + m.Partition
}

// QOSList returns the membership's own QOS list.
func (m *Membership) QOSList() []string {
	if m.QOS == nil {
		return nil
	}
	return *m.QOS
}

// Limits holds resource limits (quotas). A job must satisfy every limit that applies to it.
type Limits struct {
	Group   Bounds `json:"group,omitzero"`    // all its jobs together: Slurm's Grp…
	PerUser Bounds `json:"per_user,omitzero"` // one user's jobs together: Max…PerUser
	PerJob  Bounds `json:"per_job,omitzero"`  // each job: Max…PerJob, MaxWall

	// Max is Slurm's Max… of an account or user: the nearest value of each bound applies, unless a QOS has one. Jobs and
	// Submitted limit each membership, and the others each job. Feature level 5.
	Max Bounds `json:"max,omitzero"`

	// These are only for a QOS, and require feature level 5.
	PerAccount Bounds `json:"per_account,omitzero"` // one account's jobs together, without its sub-accounts
	MinPerJob  Bounds `json:"min_per_job,omitzero"` // the least that each job must request

	// Budget is the minutes that all its jobs may spend: Slurm's GrpTRESMins and GrpWall. Feature level 6.
	Budget Budget `json:"budget_minutes,omitempty"`
}

// Bounds holds the maximum of each resource; nil means unlimited. Jobs and Submitted do not apply per job,
// and Wall applies only per job.
type Bounds struct {
	Jobs      *uint32  `json:"jobs,omitempty"`      // running jobs
	Submitted *uint32  `json:"submitted,omitempty"` // running and pending jobs, counting array elements
	Nodes     *uint32  `json:"nodes,omitempty"`     // counted once for each job on them
	CPUs      *uint32  `json:"cpus,omitempty"`
	MemoryMiB *uint64  `json:"memory_mib,omitempty"`
	GPUs      *uint32  `json:"gpus,omitempty"` // of any type
	Gres      Gres     `json:"gres,omitempty"` // an untyped name limits all types together
	Wall      Duration `json:"wall,omitempty"` // longest time limit of one job; 0: unlimited

	// These require feature level 6.
	TRES     Amounts `json:"tres,omitempty"`     // any resource, such as billing, a license, or none of a generic resource
	Minutes  Amounts `json:"minutes,omitempty"`  // resources times the time limit of one job, or the time left to running jobs
	PerNode  Amounts `json:"per_node,omitempty"` // one job's resources, divided by its nodes
	Accruing *uint32 `json:"accruing,omitempty"` // pending jobs that gain age priority
}

// NodeSpec sets attributes of nodes, which need not have registered yet. If several match a node, it gets all
// their features and the last weight.
type NodeSpec struct {
	Nodes    string   `json:"nodes" hcl:"nodes,label"` // host list
	Features []string `json:"features,omitempty"`      // in addition to those from the agent's labels
	Weight   uint32   `json:"weight,omitempty"`        // lower is used first; 0: 1

	Cloud  CloudNode  `json:"cloud,omitzero"`  // feature level 5
	Static StaticNode `json:"static,omitzero"` // feature level 9
}

// LostHardware says when a node that registers with fewer resources than before is drained. It requires feature level 6.
type LostHardware struct {
	Drain         *bool   `json:"drain,omitempty"`          // true if unset; false: the leader only logs a warning
	MemoryPercent *uint32 `json:"memory_percent,omitempty"` // the loss of memory that is tolerated; 2 if unset
}

// PriorityRules holds the weights of the multifactor priority. Each factor is between 0 and 1, and a job's
// priority is their weighted sum minus its nice value. If all weights are 0, the order is first come, first
// served.
type PriorityRules struct {
	Age       uint32 `json:"age,omitempty"`
	FairShare uint32 `json:"fair_share,omitempty"`
	JobSize   uint32 `json:"job_size,omitempty"`
	Partition uint32 `json:"partition,omitempty"`
	QOS       uint32 `json:"qos,omitempty"`

	FavorSmall bool `json:"favor_small,omitempty"` // the job size factor is 1 for the smallest jobs, not for the largest

	MaxAge   Duration `json:"max_age,omitempty"`   // the wait at which the age factor reaches 1; 0: 7 days
	HalfLife Duration `json:"half_life,omitempty"` // half-life of usage decay; 0: 7 days
	Billing  Billing  `json:"billing,omitzero"`

	// ProrateShards bills a shard without a weight as its part of a GPU; otherwise it is free. Unset, it is false.
	// It applies to the weights of partitions too, and requires feature level 6.
	ProrateShards *bool `json:"prorate_shards,omitempty"`

	SlurmSprio *bool `json:"slurm_sprio,omitempty" hcl:"-"` // retired; see ClusterSpec.WithoutRetiredKeys

	// BillingMode combines the weighted resources, also in partitions. Empty: BillingSum. It requires feature level 6.
	BillingMode string `json:"billing_mode,omitempty"`
}

// The ways to combine the weighted resources of a job.
const (
	BillingSum         = "sum"
	BillingMax         = "max"           // the largest: Slurm's MAX_TRES
	BillingMaxPlusGres = "max_plus_gres" // the larger of CPUs and memory, plus GPUs and shards: MAX_TRES_GRES
)

// Billing holds the fair-share weight of one second of each resource, in thousandths. If all are 0, a CPU
// counts 1000 and other resources count nothing.
type Billing struct {
	CPU uint32 `json:"cpu,omitempty"`
	GiB uint32 `json:"gib,omitempty"`
	GPU uint32 `json:"gpu,omitempty"`

	// Shard requires feature level 5. For 0, see PriorityRules.ProrateShards.
	Shard uint32 `json:"shard,omitempty"`

	// Gres has further weights as its counts, such as gpu:a100:4000. They add to GPU. It requires feature level 7.
	Gres Gres `json:"gres,omitempty"`
}

// PluginUse names an installed plugin to activate.
type PluginUse struct {
	Name    string          `json:"name" hcl:"name,label"`
	Version string          `json:"version"`
	Config  json.RawMessage `json:"config,omitempty"` // nil: none
	Grants  []string        `json:"grants,omitempty"`
	Routine Routine         `json:"routine,omitzero"` // the schedule of a health check

	OnFailure string `json:"on_failure,omitempty"` // empty: the manifest's; requires feature level 5

	// These require feature level 6.
	Source string `json:"source,omitempty"` // the file, URL or oci:// reference from which a client installs it
	SHA256 string `json:"sha256,omitempty"` // that the module must have, hex; empty: any
}

// Command returns the command that activates the plugin. The partition is that of a policy.
func (u *PluginUse) Command(partition string) ActivatePlugin {
	return ActivatePlugin{
		Plugin: PluginRef{Name: u.Name, Version: u.Version}, Partition: partition, Config: string(u.Config),
		Grants: u.Grants, Routine: u.Routine, OnFailure: u.OnFailure,
	}
}

// Normalize sorts lists, fills in implied values and drops meaningless ones, so that equivalent
// specifications are equal values. The result has at least one partition.
func (s *ClusterSpec) Normalize() {
	if len(s.Partitions) == 0 {
		s.Partitions = []Partition{{Name: DefaultPartition}}
	}
	if len(s.Partitions) == 1 {
		s.Partitions[0].Default = true
	}
	if len(s.Topologies) == 1 {
		s.Topologies[0].Default = true
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if p.State == PartitionUp {
			p.State = ""
		}
		normalizePlugins(p.Plugins)
	}
	normalizePlugins(s.Plugins)
	if s.Rights.OthersJobs == OthersFull {
		s.Rights.OthersJobs = ""
	}
	if s.Priority.BillingMode == BillingSum {
		s.Priority.BillingMode = ""
	}
	if s.Slurm.MPIDefault == MPIAuto {
		s.Slurm.MPIDefault = ""
	}
	for i := range s.Reservations {
		r := &s.Reservations[i]
		r.Start, r.End = r.Start.UTC(), r.End.UTC()
	}
	slices.SortStableFunc(s.Partitions, func(a, b Partition) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Rights.FeedWriters, func(a, b FeedWriter) int { return cmp.Compare(a.User, b.User) })
	slices.SortStableFunc(s.Options, func(a, b SiteOption) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Topologies, func(a, b Topology) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.QOS, func(a, b QOS) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Accounts, func(a, b Account) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Reservations, func(a, b Reservation) int { return cmp.Compare(a.Name, b.Name) })
}

func normalizePlugins(uses []PluginUse) {
	for i := range uses {
		uses[i].Config = CanonicalJSON(uses[i].Config)
		uses[i].SHA256 = NormalizeSHA256(uses[i].SHA256)
	}
}

// CanonicalJSON returns a JSON value with sorted keys and no whitespace. Invalid JSON is returned unchanged.
func CanonicalJSON(text []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil || decoder.More() {
		return text
	}
	canonical, err := json.Marshal(value)
	if err != nil {
		return text
	}
	return canonical
}
