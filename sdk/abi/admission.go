package abi

// The optional inputs of an admission rule.
const (
	InputEnvironment = "environment" // Submission.Environment
	InputGroups      = "groups"      // AdmissionRequest.Groups
	InputAccess      = "access"      // reservations, and the access lists of partitions

	// InputSubmitted replaces the calls for each effective request by one call with the request as submitted.
	// The rule must then handle partition lists, node ranges, exclusive jobs and updates itself.
	InputSubmitted = "submitted"

	// InputBrief makes calls faster for a rule that reads none of what [AdmissionRequest.Brief] leaves out.
	InputBrief = "brief"
)

// AdmissionInputs returns the inputs that change an AdmissionRequest.
func AdmissionInputs() []string {
	return []string{InputEnvironment, InputGroups, InputAccess, InputSubmitted, InputBrief}
}

// MaxMessage is the longest message of an admission rule, in bytes.
const MaxMessage = 8 << 10

// AdmissionRequest is the JSON input of an admission rule: one submission or update.
type AdmissionRequest struct {
	Now        int64       `json:"now"`  // Unix milliseconds; the guest's own clock is not real
	User       string      `json:"user"` // the job's owner
	UID        uint32      `json:"uid"`
	GID        uint32      `json:"gid"`
	Job        Submission  `json:"job"`
	Partitions []Partition `json:"partitions"`

	// Since ABI 1.3.
	UTCOffset      int32         `json:"utc_offset,omitempty"`      // of the controller's time zone, in seconds
	DefaultAccount string        `json:"default_account,omitempty"` // of the owner
	DefaultQOS     string        `json:"default_qos,omitempty"`     // of the job's account
	Groups         []string      `json:"groups,omitempty"`          // of the owner, the job's group first; requires InputGroups
	Reservations   []Reservation `json:"reservations,omitempty"`    // requires InputAccess
	Update         *Update       `json:"update,omitempty"`          // nil for a new job

	// Since ABI 1.4. These require InputSubmitted.
	Options    []string `json:"options,omitempty"`     // see Option
	Command    string   `json:"command,omitempty"`     // path of the batch script, or srun's program
	SubmitHost string   `json:"submit_host,omitempty"` // as the client reports it
	AllowedQOS []string `json:"allowed_qos,omitempty"` // of the owner, in the job's account and partition
	Trial      bool     `json:"trial,omitempty"`       // a synthetic job at activation; see AdmissionAnswer.Failed

	Data *Data `json:"-"` // the state and the feeds
}

// Option returns an option of a new job as the submitter wrote it, by sbatch's long name. The client reports these, so
// enforce limits on Job instead.
func (r *AdmissionRequest) Option(name string) (value string, given bool) {
	return lookupPair(r.Options, name)
}

// Brief returns a copy without the partitions and the job's script, arguments and list of given fields.
func (r *AdmissionRequest) Brief() *AdmissionRequest {
	brief := *r
	brief.Partitions, brief.Job.Script, brief.Job.Argv, brief.Job.Given = nil, "", nil, nil
	return &brief
}

// Update describes a change to a queued job. AdmissionRequest.Job is the job with the change applied.
type Update struct {
	JobID     uint64     `json:"job_id"`
	State     string     `json:"state"` // such as "PENDING"
	Held      bool       `json:"held"`
	Priority  uint32     `json:"priority"`
	Starts    uint32     `json:"starts"`    // how often the job has started
	Submitted int64      `json:"submitted"` // Unix milliseconds
	Old       Submission `json:"old"`       // without script, arguments and environment, which do not change
	Fields    []string   `json:"fields"`    // JSON names of the fields that the update sets

	User     string `json:"user"` // the user who requests the update
	UID      uint32 `json:"uid"`
	Operator bool   `json:"operator"` // that user has the operator or admin role
}

// Partition describes a partition of the cluster.
type Partition struct {
	Name      string `json:"name"`
	Nodes     uint32 `json:"nodes"`      // total
	InService uint32 `json:"in_service"` // nodes that accept jobs now
	CPUs      uint32 `json:"max_cpus"`   // of its largest node
	Memory    uint64 `json:"max_memory_mib"`

	// Since ABI 1.3. A limit of 0 means none.
	Default            bool    `json:"default,omitempty"`
	State              string  `json:"state,omitempty"`    // up, down, drain or inactive
	NodeList           string  `json:"nodelist,omitempty"` // as written in the specification
	TotalCPUs          uint64  `json:"total_cpus,omitempty"`
	Gres               string  `json:"max_gres,omitempty"` // the per-node maximum of each resource
	MaxTimeSeconds     uint64  `json:"max_time_seconds,omitempty"`
	DefaultTimeSeconds uint64  `json:"default_time_seconds,omitempty"`
	MinNodes           uint32  `json:"min_nodes,omitempty"` // per job
	MaxNodes           uint32  `json:"max_nodes,omitempty"` // per job
	DefaultMemPerCPU   uint64  `json:"default_mem_per_cpu_mib,omitempty"`
	Tier               uint32  `json:"tier,omitempty"`
	Priority           uint32  `json:"priority,omitempty"`
	QOS                string  `json:"qos,omitempty"`
	Allow              *Access `json:"allow,omitempty"` // requires InputAccess
	Deny               *Access `json:"deny,omitempty"`  // requires InputAccess

	// Since ABI 1.4.
	JobsPerCPU         uint32 `json:"jobs_per_cpu,omitempty"`        // above 1: jobs may share CPUs
	ForceOversubscribe bool   `json:"force_oversubscribe,omitempty"` // also those without --oversubscribe
	DefaultMemPerNode  uint64 `json:"default_mem_per_node_mib,omitempty"`
	MaxMemPerCPU       uint64 `json:"max_mem_per_cpu_mib,omitempty"`
	MaxMemPerNode      uint64 `json:"max_mem_per_node_mib,omitempty"`

	// Since ABI 1.5.
	MaxCPUsPerNode uint32 `json:"max_cpus_per_node,omitempty"` // of all its jobs together
}

// Access is the allow list or the deny list of a partition.
type Access struct {
	Accounts []string `json:"accounts,omitempty"`
	Users    []string `json:"users,omitempty"`
	QOS      []string `json:"qos,omitempty"`

	Groups []string `json:"groups,omitempty"` // Unix groups; since ABI 1.5
}

// Reservation is a reservation of the cluster's specification.
type Reservation struct {
	Name        string   `json:"name"`
	Start       int64    `json:"start"` // Unix milliseconds
	End         int64    `json:"end"`
	NodeList    string   `json:"nodelist"`
	Users       []string `json:"users,omitempty"`
	Accounts    []string `json:"accounts,omitempty"`
	Maintenance bool     `json:"maintenance,omitempty"`
}

// The verdicts of an admission rule.
const (
	VerdictAccept = "accept"
	VerdictReject = "reject"
	VerdictAmend  = "amend"
)

// AdmissionAnswer is the JSON answer of an admission rule.
type AdmissionAnswer struct {
	Verdict string     `json:"verdict"`
	Message string     `json:"message,omitempty"` // lines for the submitter; required with reject; at most MaxMessage bytes
	Set     *Amendment `json:"set,omitempty"`     // the changes, if the verdict is amend

	// Failed marks the rejection of a trial job as an error in the rule or its configuration. The activation is then
	// refused, unless the rule accepts another trial job. Since ABI 1.4.
	Failed bool `json:"failed,omitempty"`
}
