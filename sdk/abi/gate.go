package abi

// GateInputs returns the inputs that a gate can declare, besides state and feeds.
func GateInputs() []string { return []string{InputNodes, InputRunning} }

// MaxGateAnswerBytes is the size limit of a gate's answer.
const MaxGateAnswerBytes = 16 << 20

// GateRequest is the input of one call of a gate. Times are in Unix milliseconds.
type GateRequest struct {
	Now int64 `json:"now"`

	// Jobs holds pending jobs that have passed the earlier gates, in queue order. With InputRunning or InputState, it
	// has all that the policy could start next. Other gates get only the jobs that need a new verdict.
	Jobs []GateJob `json:"jobs"`

	Running []GateJob  `json:"running,omitempty"` // the jobs that hold resources; requires InputRunning
	Nodes   []GateNode `json:"nodes,omitempty"`   // by name; requires InputNodes

	Data *Data `json:"-"` // state and feeds
}

// GateJob describes a job to a gate. Its sizes are the totals of one start.
type GateJob struct {
	ID       uint64 `json:"id"`
	Elements uint32 `json:"elements,omitempty"` // of a pending job: how often it may start; above 1 only for an array

	Name      string   `json:"name"`
	User      string   `json:"user"`
	Account   string   `json:"account,omitempty"`
	QOS       string   `json:"qos,omitempty"`
	Partition string   `json:"partition"`
	Comment   string   `json:"comment,omitempty"`
	Hints     []string `json:"hints,omitempty"` // KEY=VALUE

	NodeCount   uint32 `json:"node_count"`
	CPUs        uint64 `json:"cpus"`
	MemoryMiB   uint64 `json:"memory_mib,omitempty"`
	GPUs        uint64 `json:"gpus,omitempty"`
	TimeSeconds uint64 `json:"time_seconds,omitempty"` // its limit; 0: none
	Submitted   int64  `json:"submitted"`

	// Of a running job.
	Start int64    `json:"start,omitempty"`
	Nodes []string `json:"nodes,omitempty"`
}

// Hint returns the value of one of the job's hints, or "".
func (j *GateJob) Hint(key string) string {
	for _, hint := range j.Hints {
		if len(hint) > len(key) && hint[len(key)] == '=' && hint[:len(key)] == key {
			return hint[len(key)+1:]
		}
	}
	return ""
}

// GateNode describes a node to a gate.
type GateNode struct {
	Name   string             `json:"name"`
	CPUs   uint32             `json:"cpus"`
	GPUs   uint32             `json:"gpus,omitempty"`
	Labels map[string]string  `json:"labels,omitempty"`
	Values map[string]float64 `json:"values,omitempty"` // published by health checks
}

// GateAnswer is the answer of a gate. A job that it does not name passes.
type GateAnswer struct {
	Deferred []Deferral  `json:"deferred,omitempty"`
	Excluded []Exclusion `json:"excluded,omitempty"`
}

// Deferral keeps jobs of the request pending.
type Deferral struct {
	Jobs   []uint64 `json:"jobs"`
	Reason string   `json:"reason"`          // one sentence, which users see
	Allow  uint32   `json:"allow,omitempty"` // elements of each job that may start nevertheless
}

// Exclusion keeps jobs of the request off nodes.
type Exclusion struct {
	Jobs   []uint64 `json:"jobs"`
	Nodes  []string `json:"nodes"`  // unknown names are ignored
	Reason string   `json:"reason"` // users see it if too few nodes are left
}

// Defer keeps a job pending.
func (a *GateAnswer) Defer(job uint64, reason string) { a.DeferAfter(job, 0, reason) }

// DeferAfter lets at most so many elements of an array start before the gate is called again.
func (a *GateAnswer) DeferAfter(job uint64, elements uint32, reason string) {
	last := len(a.Deferred) - 1
	if last < 0 || a.Deferred[last].Reason != reason || a.Deferred[last].Allow != elements {
		a.Deferred, last = append(a.Deferred, Deferral{Reason: reason, Allow: elements}), last+1
	}
	a.Deferred[last].Jobs = append(a.Deferred[last].Jobs, job)
}

// Exclude keeps jobs off nodes. One call for many jobs is cheaper than one for each.
func (a *GateAnswer) Exclude(nodes []string, reason string, jobs ...uint64) {
	if len(nodes) > 0 && len(jobs) > 0 {
		a.Excluded = append(a.Excluded, Exclusion{Jobs: jobs, Nodes: nodes, Reason: reason})
	}
}
