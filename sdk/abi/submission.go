package abi

import (
	"slices"
	"strconv"
	"strings"
)

// Submission is a job request. Its JSON names follow sbatch's options; a zero value means not requested.
type Submission struct {
	JobName       string   `json:"job_name"`
	Partition     string   `json:"partition"`
	Account       string   `json:"account"`
	QOS           string   `json:"qos"`
	Comment       string   `json:"comment"`
	Nodes         uint32   `json:"nodes"`         // at least 1
	Tasks         uint32   `json:"ntasks"`        // at least 1
	CPUsPerTask   uint32   `json:"cpus_per_task"` // at least 1
	MemoryMiB     uint64   `json:"mem_mib"`       // per node
	MemPerCPU     uint64   `json:"mem_per_cpu_mib"`
	TimeSeconds   uint64   `json:"time_seconds"` // the time limit
	Nice          uint32   `json:"nice"`
	WorkDir       string   `json:"chdir"`
	Output        string   `json:"output"`
	Error         string   `json:"error"`
	Array         string   `json:"array"` // such as "0-15%4"
	ArrayElements uint32   `json:"array_elements"`
	Script        string   `json:"script"` // empty: argv is the command
	Argv          []string `json:"argv"`

	// Since ABI 1.3.
	MaxNodes         uint32   `json:"max_nodes,omitempty"`       // upper end of a node range
	TasksPerNode     uint32   `json:"ntasks_per_node,omitempty"` // amend Tasks with it
	MinCPUs          uint32   `json:"mincpus,omitempty"`         // per node
	Overcommit       bool     `json:"overcommit,omitempty"`
	Exclusive        bool     `json:"exclusive,omitempty"`
	ExclusiveUser    bool     `json:"exclusive_user,omitempty"`
	Gres             string   `json:"gres,omitempty"` // per node, such as "gpu:a100:2,nic:1"
	GresPerTask      string   `json:"gres_per_task,omitempty"`
	GresPerJob       string   `json:"gres_per_job,omitempty"`
	CPUsPerGPU       uint32   `json:"cpus_per_gpu,omitempty"`
	MemPerGPU        uint64   `json:"mem_per_gpu_mib,omitempty"`
	AllMemory        bool     `json:"all_memory,omitempty"`    // --mem=0, since ABI 1.4; it has no effect beside an amount of memory
	Oversubscribe    bool     `json:"oversubscribe,omitempty"` // since ABI 1.4
	TmpMiB           uint64   `json:"tmp_mib,omitempty"`
	Licenses         string   `json:"licenses,omitempty"` // such as "ansys:2"
	Constraint       string   `json:"constraint,omitempty"`
	Prefer           string   `json:"prefer,omitempty"`
	NodeList         string   `json:"nodelist,omitempty"`
	Exclude          string   `json:"exclude,omitempty"`
	Reservation      string   `json:"reservation,omitempty"`
	Contiguous       bool     `json:"contiguous,omitempty"`
	Spread           bool     `json:"spread_job,omitempty"`
	ThreadsPerCore   uint32   `json:"threads_per_core,omitempty"`
	SocketsPerNode   uint32   `json:"sockets_per_node,omitempty"`
	CoresPerSocket   uint32   `json:"cores_per_socket,omitempty"`
	TasksPerSocket   uint32   `json:"ntasks_per_socket,omitempty"`
	DisableBinding   bool     `json:"disable_binding,omitempty"` // --gres-flags=disable-binding
	Hints            []string `json:"hints,omitempty"`           // KEY=VALUE
	Begin            int64    `json:"begin,omitempty"`           // Unix milliseconds
	Deadline         int64    `json:"deadline,omitempty"`        // Unix milliseconds
	TimeMinSeconds   uint64   `json:"time_min_seconds,omitempty"`
	Dependency       string   `json:"dependency,omitempty"` // such as "afterok:7,singleton"
	KillOnInvalidDep bool     `json:"kill_on_invalid_dep,omitempty"`
	Hold             bool     `json:"hold,omitempty"`
	Priority         uint32   `json:"priority,omitempty"`
	Requeue          bool     `json:"requeue,omitempty"`
	NoRequeue        bool     `json:"no_requeue,omitempty"`
	NoKill           bool     `json:"no_kill,omitempty"`
	Signal           uint32   `json:"signal,omitempty"`
	SignalSeconds    uint64   `json:"signal_seconds,omitempty"` // before the time limit
	SignalBatch      bool     `json:"signal_batch,omitempty"`   // to the batch script only
	MailType         string   `json:"mail_type,omitempty"`      // such as "END,FAIL"
	MailUser         string   `json:"mail_user,omitempty"`
	Input            string   `json:"input,omitempty"`
	Append           bool     `json:"append,omitempty"` // --open-mode=append
	WCKey            string   `json:"wckey,omitempty"`
	AdminComment     string   `json:"admin_comment,omitempty"` // since ABI 1.4
	Environment      []string `json:"environment,omitempty"`   // NAME=value; requires InputEnvironment

	PartitionList string   `json:"partition_list,omitempty"` // comma-separated, if the job names several
	EffectiveGres string   `json:"effective_gres,omitempty"` // per node, from all options together
	Given         []string `json:"given,omitempty"`          // see IsGiven

	EffectiveTimeSeconds uint64 `json:"effective_time_seconds,omitempty"` // see TimeLimitSeconds; since ABI 1.4

	// A rule is called once for each component of a heterogeneous job. Since ABI 1.5.
	HetOffset uint32 `json:"het_offset,omitempty"` // the component's position, from 0
	HetSize   uint32 `json:"het_size,omitempty"`   // the number of components

	ExclusiveTopology bool `json:"exclusive_topology,omitempty"` // --exclusive=topo, since ABI 1.7
}

// TimeLimitSeconds returns the time limit that the job will get: its own, or else the default of its partition and
// QOS. 0 is unlimited.
func (s *Submission) TimeLimitSeconds() uint64 {
	if s.TimeSeconds > 0 {
		return s.TimeSeconds
	}
	return s.EffectiveTimeSeconds
}

// IsGiven reports whether the submitter or an earlier amendment set the field with this JSON name. Otherwise the
// field has its default. On update, every value that the job has counts as given.
func (s *Submission) IsGiven(field string) bool { return slices.Contains(s.Given, field) }

// GPUs returns the GPUs per node, whichever option requests them.
func (s *Submission) GPUs() uint32 { return Count(s.EffectiveGres, "gpu") }

// Hint returns the value of a policy hint, or "".
func (s *Submission) Hint(key string) string {
	value, _ := lookupPair(s.Hints, key)
	return value
}

// LookupEnv returns a variable of the job's environment. It requires InputEnvironment.
func (s *Submission) LookupEnv(name string) (value string, found bool) {
	return lookupPair(s.Environment, name)
}

func lookupPair(pairs []string, key string) (string, bool) {
	for _, pair := range slices.Backward(pairs) {
		if name, value, _ := strings.Cut(pair, "="); name == key {
			return value, true
		}
	}
	return "", false
}

// Count returns the amount of a resource, such as "gpu" or "gpu:a100", in a list of generic resources or licenses.
func Count(list, name string) (count uint32) {
	for item := range strings.SplitSeq(list, ",") {
		if strings.HasPrefix(item+":", name+":") {
			n, err := strconv.ParseUint(item[strings.LastIndexByte(item, ':')+1:], 10, 32)
			if err != nil {
				n = 1
			}
			count += uint32(n)
		}
	}
	return count
}
