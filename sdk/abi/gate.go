package abi

// The inputs that select the calls of a gate. Since ABI 1.6.
const (
	InputScoring     = "scoring"      // it also gets requests with Scoring
	InputOnlyScoring = "only-scoring" // it gets no other requests
)

// GateInputs returns the inputs that a gate can declare, besides state and feeds.
func GateInputs() []string {
	return []string{InputNodes, InputRunning, InputRequests, InputScoring, InputOnlyScoring}
}

// ScoringBatch is the usual number of jobs in a request for scores.
const ScoringBatch = 1000

// MaxGateAnswerBytes is the size limit of a gate's answer.
const MaxGateAnswerBytes = 16 << 20

// GateRequest is the input of one call of a gate. Times are in Unix milliseconds.
type GateRequest struct {
	Now int64 `json:"now"`

	// Scoring asks for GateAnswer.Scores instead of verdicts. Jobs is then any part of the pending jobs, and changes
	// to the state are discarded. Since ABI 1.6.
	Scoring bool `json:"scoring,omitempty"`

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

	// Since ABI 1.6.
	WaitedSeconds uint64          `json:"waited_seconds,omitempty"` // since it became eligible, as for the age factor
	Priority      float64         `json:"priority,omitempty"`       // the sum of Factors, or the score from an earlier gate
	Factors       PriorityFactors `json:"factors,omitzero"`
	Request       *Submission     `json:"request,omitempty"` // without Script, Argv and Environment; requires InputRequests

	// Of a running job.
	Start int64    `json:"start,omitempty"`
	Nodes []string `json:"nodes,omitempty"`
}

// PriorityFactors are the weighted factors of a pending job's priority. They leave out the base, which all jobs share.
type PriorityFactors struct {
	Age       uint32 `json:"age,omitempty"`
	FairShare uint32 `json:"fair_share,omitempty"`
	JobSize   uint32 `json:"job_size,omitempty"`
	Partition uint32 `json:"partition,omitempty"`
	QOS       uint32 `json:"qos,omitempty"`
	Nice      uint32 `json:"nice,omitempty"` // is subtracted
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

	// Since ABI 1.6.
	Preferred []Preference `json:"preferred,omitempty"`
	Scores    []float64    `json:"scores,omitempty"` // only with GateRequest.Scoring: one for each job; higher goes first
}

// Preference ranks the nodes for jobs of the request. It requires InputNodes.
type Preference struct {
	Jobs   []uint64  `json:"jobs"`
	Scores []float64 `json:"scores"` // one for each of GateRequest.Nodes; a higher one is used first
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
