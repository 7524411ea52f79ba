package core

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"
)

// ClusterSpec is the declarative description of a cluster, replicated as a whole: `rowel
// apply` replaces it, and nothing else changes it but what is active of Plugins. Files
// write it with the names of the json tags, and lists as blocks with those of the hcl
// tags. Normalize gives equal specs one form.
type ClusterSpec struct {
	Partitions   []Partition   `json:"partitions,omitempty" hcl:"partition"`
	QOS          []QOS         `json:"qos,omitempty"`
	Accounts     []Account     `json:"accounts,omitempty" hcl:"account"` // a tree by Parent
	Users        []User        `json:"users,omitempty" hcl:"user"`
	Rights       Rights        `json:"rights,omitzero"`
	Licenses     Gres          `json:"licenses,omitempty"`
	Nodes        []NodeSpec    `json:"nodes,omitempty" hcl:"node"` // in their order
	Reservations []Reservation `json:"reservations,omitempty" hcl:"reservation"`
	Priority     PriorityRules `json:"priority,omitzero"`
	Plugins      []PluginUse   `json:"plugins,omitempty" hcl:"plugin"` // of the whole cluster, in their order
	Slurm        SlurmSettings `json:"slurm,omitzero"`
}

// Partition is a named set of nodes with its own rules.
type Partition struct {
	Name    string `json:"name" hcl:"name,label"`
	Default bool   `json:"default,omitempty"` // where jobs go that name none; one partition is

	// Its nodes: those that Nodes names and those that pass Select. Both empty: all.
	Nodes  string `json:"nodes,omitempty"`  // host list
	Select string `json:"select,omitempty"` // a constraint that each node can pass by itself

	State     string   `json:"state,omitempty"`           // PartitionUp when empty
	MaxTime   Duration `json:"max_time,omitempty"`        // 0: unlimited
	TimeLimit Duration `json:"time_limit,omitempty"`      // of jobs that name none; 0: MaxTime
	MinNodes  uint32   `json:"min_nodes,omitempty"`       // of one job
	MaxNodes  uint32   `json:"max_nodes,omitempty"`       // of one job; 0: no limit
	MemPerCPU uint64   `json:"mem_per_cpu_mib,omitempty"` // of jobs that name no memory; 0: not constrained

	Allow Access `json:"allow,omitzero"`
	Deny  Access `json:"deny,omitzero"`

	Tier     uint32 `json:"tier,omitempty"`     // higher ones are looked at first, and may preempt lower ones
	Priority uint32 `json:"priority,omitempty"` // factor of the multifactor priority, relative to the highest
	Preempt  string `json:"preempt,omitempty"`  // what becomes of its jobs if a higher tier needs their place: see PreemptOff
	QOS      string `json:"qos,omitempty"`      // whose limits hold for the whole partition

	// PreemptPeers lets a policy that declares the input "peers" preempt one job of the partition for another.
	PreemptPeers bool `json:"preempt_peers,omitempty"`

	Plugins []PluginUse `json:"plugins,omitempty" hcl:"plugin"` // its own policy, or none
}

// The states of a partition, with Slurm's meaning.
const (
	PartitionUp       = "up"       // takes jobs and starts them
	PartitionDown     = "down"     // takes jobs, starts none
	PartitionDrain    = "drain"    // takes none, starts those it has
	PartitionInactive = "inactive" // neither
)

// What becomes of a job that is preempted.
const (
	PreemptOff     = "off" // its jobs are never preempted; also when empty
	PreemptCancel  = "cancel"
	PreemptRequeue = "requeue"
	PreemptSuspend = "suspend"
)

// Access lists whose jobs are meant. In Allow they must be in every list that is not
// empty, in Deny in none. An account stands for those below it too.
type Access struct {
	Accounts []string `json:"accounts,omitempty"`
	Users    []string `json:"users,omitempty"`
	QOS      []string `json:"qos,omitempty"`
}

// QOS is a quality of service: limits and a priority that jobs ask for by name.
type QOS struct {
	Name        string   `json:"name" hcl:"name,label"`
	Priority    uint32   `json:"priority,omitempty"` // factor, relative to the highest
	Limits      Limits   `json:"limits,omitzero"`
	Preempts    []string `json:"preempts,omitempty"`             // QOS whose jobs make way for its own
	Preempt     string   `json:"preempt,omitempty"`              // what becomes of its own jobs then; empty: the partition's
	UsageFactor uint32   `json:"usage_factor_percent,omitempty"` // of what fair share counts; 0: 100
}

// Account is who pays: a group of users, or of accounts. Its limits hold for all that is
// below it together.
type Account struct {
	Name         string   `json:"name" hcl:"name,label"`
	Parent       string   `json:"parent,omitempty"` // empty: the root
	Shares       uint32   `json:"shares,omitempty"` // of what its parent has, beside its siblings; 0: 1
	Limits       Limits   `json:"limits,omitzero"`
	QOS          []string `json:"qos,omitempty"`         // that its jobs may ask for; empty: the parent's, all at the root
	DefaultQOS   string   `json:"default_qos,omitempty"` // empty: the parent's, none at the root
	Coordinators []string `json:"coordinators,omitempty"`
}

// User is a person in the accounts that may pay for their jobs, the default first. With
// any user in the spec, others may not submit.
type User struct {
	Name     string       `json:"name" hcl:"name,label"`
	Accounts []Membership `json:"accounts" hcl:"account"`
}

// Rights says what people may do who are neither root nor the controller's own user on its
// machine. Who is in no list has RoleUser.
type Rights struct {
	Admins     []string `json:"admins,omitempty"`
	Operators  []string `json:"operators,omitempty"`
	Viewers    []string `json:"viewers,omitempty"`
	OthersJobs string   `json:"others_jobs,omitempty"` // what users see of others' jobs; OthersFull when empty

	FeedWriters []FeedWriter `json:"feed_writers,omitempty" hcl:"feed_writer"`

	// LoginNodes is a host list of nodes whose agents authenticate any user, with at most RoleUser.
	LoginNodes string `json:"login_nodes,omitempty"`
	// AdminNodes is a host list of login nodes where users have their full role and root is an admin.
	AdminNodes string `json:"admin_nodes,omitempty"`
}

// What viewers and users see of jobs that are not theirs.
const (
	OthersFull     = "full"     // all but script, environment and output
	OthersRedacted = "redacted" // that they are there, and what they take
	OthersHidden   = "hidden"   // nothing
)

// Membership is what a user has in one account. Its limits are about the user's jobs in
// that account alone.
type Membership struct {
	Account string `json:"account" hcl:"account,label"`
	Shares  uint32 `json:"shares,omitempty"` // 0: 1
	Limits  Limits `json:"limits,omitzero"`
}

// Limits bound jobs. Of one that a job comes under in several ways, each holds.
type Limits struct {
	Group   Bounds `json:"group,omitzero"`    // all its jobs together: Slurm's Grp…
	PerUser Bounds `json:"per_user,omitzero"` // one user's jobs together: Max…PerUser
	PerJob  Bounds `json:"per_job,omitzero"`  // each job: Max…PerJob, MaxWall
}

// Bounds are the most of each; nil: no bound. Jobs and Submitted mean nothing of one job,
// Wall nothing of several.
type Bounds struct {
	Jobs      *uint32  `json:"jobs,omitempty"`      // that run
	Submitted *uint32  `json:"submitted,omitempty"` // that run or wait; elements of arrays count
	Nodes     *uint32  `json:"nodes,omitempty"`     // counted once for each job on them
	CPUs      *uint32  `json:"cpus,omitempty"`
	MemoryMiB *uint64  `json:"memory_mib,omitempty"`
	GPUs      *uint32  `json:"gpus,omitempty"` // of any type
	Gres      Gres     `json:"gres,omitempty"` // a name without a type bounds all types together
	Wall      Duration `json:"wall,omitempty"` // time limit of one job; 0: no bound
}

// NodeSpec is what the cluster's operator says of nodes, whether they have registered or
// not. Of several for one node all features count, and the last weight.
type NodeSpec struct {
	Nodes    string   `json:"nodes" hcl:"nodes,label"` // host list
	Features []string `json:"features,omitempty"`      // beside those that the agent's labels give
	Weight   uint32   `json:"weight,omitempty"`        // lower is used first; 0: 1
}

// Reservation keeps nodes for some, or for nobody, during a time.
type Reservation struct {
	Name        string    `json:"name" hcl:"name,label"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	Nodes       string    `json:"nodes"`                 // host list, or AllNodes
	Users       []string  `json:"users,omitempty"`       // who may use it, whatever the account
	Accounts    []string  `json:"accounts,omitempty"`    // whose jobs may use it, and those of accounts below
	Maintenance bool      `json:"maintenance,omitempty"` // nobody runs there; it may lie over others
}

// AllNodes in a reservation stands for every node, also those that register later.
const AllNodes = "ALL"

// PriorityRules are the weights of the multifactor priority: each factor is from 0 to 1,
// and a job's priority their weighted sum less its nice value. All weights 0: first come,
// first served.
type PriorityRules struct {
	Age       uint32 `json:"age,omitempty"`
	FairShare uint32 `json:"fair_share,omitempty"`
	JobSize   uint32 `json:"job_size,omitempty"`
	Partition uint32 `json:"partition,omitempty"`
	QOS       uint32 `json:"qos,omitempty"`

	FavorSmall bool `json:"favor_small,omitempty"` // the job size factor is 1 for the smallest jobs, not for the largest

	MaxAge   Duration `json:"max_age,omitempty"`   // when the age factor is 1; 0: 7 days
	HalfLife Duration `json:"half_life,omitempty"` // after which usage counts half; 0: 7 days
	Billing  Billing  `json:"billing,omitzero"`
}

// Billing says what a second of each resource counts for fair share, in thousandths. All
// 0: a CPU counts 1000 and nothing else does.
type Billing struct {
	CPU uint32 `json:"cpu,omitempty"`
	GiB uint32 `json:"gib,omitempty"`
	GPU uint32 `json:"gpu,omitempty"`
}

// PluginUse is an installed plugin that is to be at work.
type PluginUse struct {
	Name    string          `json:"name" hcl:"name,label"`
	Version string          `json:"version"`
	Config  json.RawMessage `json:"config,omitempty"` // nil: none
	Grants  []string        `json:"grants,omitempty"`
	Routine Routine         `json:"routine,omitzero"` // of a check
}

// Normalize puts lists into order, writes out what is implied and leaves out what means
// nothing, so that equal specs are equal values. Every cluster has a partition.
func (s *ClusterSpec) Normalize() {
	if len(s.Partitions) == 0 {
		s.Partitions = []Partition{{Name: DefaultPartition}}
	}
	if len(s.Partitions) == 1 {
		s.Partitions[0].Default = true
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
	if s.Slurm.MPIDefault == MPIAuto {
		s.Slurm.MPIDefault = ""
	}
	for i := range s.Reservations {
		r := &s.Reservations[i]
		r.Start, r.End = r.Start.UTC(), r.End.UTC()
	}
	slices.SortStableFunc(s.Partitions, func(a, b Partition) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Rights.FeedWriters, func(a, b FeedWriter) int { return cmp.Compare(a.User, b.User) })
	slices.SortStableFunc(s.QOS, func(a, b QOS) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Accounts, func(a, b Account) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(s.Reservations, func(a, b Reservation) int { return cmp.Compare(a.Name, b.Name) })
}

func normalizePlugins(uses []PluginUse) {
	for i := range uses {
		uses[i].Config = CanonicalJSON(uses[i].Config)
	}
}

// CanonicalJSON returns a value without spaces and with keys in order, and what is no
// JSON as it is.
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
