package core

import (
	"cmp"
	"time"
)

// JobSpec is a job's request. It is immutable once a record holds it: an update replaces it. The elements of
// an array share one.
type JobSpec struct {
	Name      string `json:"name"`
	User      string `json:"user"`
	UID       uint32 `json:"uid"`
	GID       uint32 `json:"gid"`
	Partition string `json:"partition"`         // empty: the default partition; always set in a record
	Account   string `json:"account,omitempty"` // the account to charge; empty: the user's default
	QOS       string `json:"qos,omitempty"`     // empty: the account's default
	Comment   string `json:"comment,omitempty"`

	Nodes       uint32        `json:"nodes"`               // at least 1
	MaxNodes    uint32        `json:"max_nodes,omitempty"` // upper end of a node range; 0: exactly Nodes
	Tasks       uint32        `json:"tasks"`               // at least 1
	CPUsPerTask uint32        `json:"cpus_per_task"`       // at least 1
	MemoryMiB   uint64        `json:"memory_mib"`          // per node; 0: not constrained
	MemPerCPU   uint64        `json:"mem_per_cpu_mib,omitempty"`
	Gres        Gres          `json:"gres,omitempty"` // per node
	TimeLimit   time.Duration `json:"-"`              // whole seconds; Unlimited when 0
	Nice        uint32        `json:"nice"`
	Exclusive   bool          `json:"exclusive,omitempty"` // the job shares no node, and gets all resources of its nodes

	Hold      bool `json:"hold,omitempty"`       // submit it with a user hold
	Requeue   bool `json:"requeue,omitempty"`    // requeue it when its node fails
	NoRequeue bool `json:"no_requeue,omitempty"` // never requeue it, even on request

	WorkDir string `json:"work_dir"`
	Output  string `json:"output"` // pattern; empty: the agent's spool
	Error   string `json:"error"`  // pattern; empty: where Output goes, or the spool

	Array *ArraySpec `json:"array,omitempty"`

	Terms *Terms `json:"terms,omitempty"` // nil: none; read them with On

	Origin *Origin `json:"-"` // nil: unknown; read it with From. It is stored from feature level 4
}

// DelegatedUID, as the UID of a submission, asks to submit the job for the user that User names. It requires the admin
// role. The controller replaces it with that user's UID, or with 65534 if the user has no account there.
const DelegatedUID = 1<<32 - 1

// Origin is how a job was submitted. The client reports it, so its texts are for display only.
type Origin struct {
	Command string // the batch script's absolute path, or srun's program; empty for --wrap and standard input
	Host    string // short name of the submit host

	// Line is the command line, quoted for a shell, of at most MaxCommandLineBytes. It may hold secrets, so the API gives
	// it only to those who may read the job's script. It is kept from feature level 6.
	Line string

	// GPUBinding is the value of --gpu-bind, for display: steps inherit it as a variable. It is kept from feature level 7.
	GPUBinding string

	// Attached says that the job ends with its client, which calls Attend until then. It is kept from feature level 5.
	Attached bool

	Omitted Omitted // set by the controller, and kept from feature level 5

	// Billing is the weighted size of the request on its fewest nodes, if Weighted. The controller sets them when the
	// request is submitted or updated, from feature level 8.
	Billing  uint64
	Weighted bool // billing weights applied then

	// LaunchName is the name from before a rename with UpdateJobs.KeepsLaunchName; empty: there was none. Feature level 9.
	LaunchName string
}

// LaunchName returns the name that %x and SLURM_JOB_NAME stand for. It can be part of a path, so only the owner chooses it.
func (s *JobSpec) LaunchName() string { return cmp.Or(s.From().LaunchName, s.Name) }

// MaxCommandLineBytes bounds Origin.Line.
const MaxCommandLineBytes = 4096

// From returns how the job was submitted.
func (s *JobSpec) From() Origin {
	if s.Origin == nil {
		return Origin{}
	}
	return *s.Origin
}

// ArraySpec requests a job array, with one job per index.
type ArraySpec struct {
	Indices     IndexSet `json:"indices"`
	MaxAtOnce   uint32   `json:"max_at_once,omitempty"` // %limit; 0: all
	Description string   `json:"description"`           // as typed: "0-15%4"
}

// RequestsMemory reports whether the job asks for an amount of memory, in any form.
func (s *JobSpec) RequestsMemory() bool {
	return s.MemoryMiB > 0 || s.MemPerCPU > 0 || s.On().MemPerGPU > 0
}

// MostNodes returns the job's maximum node count.
func (s *JobSpec) MostNodes() uint32 { return max(s.Nodes, s.MaxNodes) }

// Priority returns the job's queue priority; higher goes first.
func (s *JobSpec) Priority() uint32 {
	return BasePriority - min(s.Nice, BasePriority)
}

// Payload is a job's script or command, and its environment. It is stored apart from the job because it is
// large, is shared by the elements of an array, and is needed only by agents.
type Payload struct {
	Script      []byte   // a batch script with its #! line; empty: Argv is the command
	Argv        []string // the script's arguments, or a command to run without a shell
	Environment []string // NAME=value

	// Groups has the GIDs of the user's groups at the submission. The controller sets it, from feature level 10.
	Groups []uint32
}

// HoldCommand is the command of an allocation: a job that runs nothing itself, and holds its nodes for steps
// that its owner starts from outside. Agents replace it with their own program.
const HoldCommand = "rowel-hold"

// Size returns the payload's size in bytes.
func (p *Payload) Size() int {
	size := len(p.Script)
	for _, s := range p.Argv {
		size += len(s)
	}
	for _, s := range p.Environment {
		size += len(s)
	}
	return size
}
