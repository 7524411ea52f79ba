package abi

// AdmissionRequest is one submission that somebody wants to queue, as JSON.
type AdmissionRequest struct {
	Now        int64       `json:"now"`  // Unix milliseconds; the guest's own clock is not real
	User       string      `json:"user"` // who asks, as the controller knows them
	UID        uint32      `json:"uid"`
	GID        uint32      `json:"gid"`
	Job        Submission  `json:"job"`
	Partitions []Partition `json:"partitions"`

	Data *Data `json:"-"` // the state and the feeds
}

// Submission is what is asked for, under the names of sbatch's options.
type Submission struct {
	JobName       string   `json:"job_name"`
	Partition     string   `json:"partition"`
	Account       string   `json:"account"` // empty: none pays
	QOS           string   `json:"qos"`
	Comment       string   `json:"comment"`
	Nodes         uint32   `json:"nodes"`
	Tasks         uint32   `json:"ntasks"`
	CPUsPerTask   uint32   `json:"cpus_per_task"`
	MemoryMiB     uint64   `json:"mem_mib"`         // on each node; 0: not asked for
	MemPerCPU     uint64   `json:"mem_per_cpu_mib"` // 0: not asked for
	TimeSeconds   uint64   `json:"time_seconds"`    // the time limit; 0: none
	Nice          uint32   `json:"nice"`
	WorkDir       string   `json:"chdir"`
	Output        string   `json:"output"`
	Error         string   `json:"error"`
	Array         string   `json:"array"`          // as typed, such as "0-15%4"; empty: no array
	ArrayElements uint32   `json:"array_elements"` // how many jobs it stands for; 0: no array
	Script        string   `json:"script"`         // empty: argv is the command
	Argv          []string `json:"argv"`
}

// Partition is a set of nodes that a job may name.
type Partition struct {
	Name      string `json:"name"`
	Nodes     uint32 `json:"nodes"`      // in it
	InService uint32 `json:"in_service"` // that take jobs now
	CPUs      uint32 `json:"max_cpus"`   // of its largest node
	Memory    uint64 `json:"max_memory_mib"`
}

// The verdicts of an admission rule.
const (
	VerdictAccept = "accept"
	VerdictReject = "reject"
	VerdictAmend  = "amend"
)

// AdmissionAnswer is what a rule says of a submission, as JSON.
type AdmissionAnswer struct {
	Verdict string     `json:"verdict"`
	Message string     `json:"message,omitempty"` // one sentence for who submits; a reject has one; at most MaxSentence bytes
	Set     *Amendment `json:"set,omitempty"`     // of an amend
}

// Amendment is what a rule changes of a submission: the fields that are there. The core
// checks the result as it checks any submission.
type Amendment struct {
	JobName     *string `json:"job_name,omitempty"`
	Partition   *string `json:"partition,omitempty"`
	Account     *string `json:"account,omitempty"`
	QOS         *string `json:"qos,omitempty"`
	Comment     *string `json:"comment,omitempty"`
	Nodes       *uint32 `json:"nodes,omitempty"`
	Tasks       *uint32 `json:"ntasks,omitempty"`
	CPUsPerTask *uint32 `json:"cpus_per_task,omitempty"`
	MemoryMiB   *uint64 `json:"mem_mib,omitempty"`
	MemPerCPU   *uint64 `json:"mem_per_cpu_mib,omitempty"`
	TimeSeconds *uint64 `json:"time_seconds,omitempty"`
	Nice        *uint32 `json:"nice,omitempty"`
}
