package abi

// The inputs that select the calls of a rule. Since ABI 1.6.
const (
	InputScoring     = "scoring"      // it also gets requests with Scoring
	InputOnlyScoring = "only-scoring" // it gets no requests for verdicts
)

// The further inputs of a rule. Since ABI 1.7.
const (
	InputCounts   = "counts"    // GateRequest.Counts; it also gets requests with Counting and with Starting
	InputFree     = "free"      // GateNode.Free; its verdicts are renewed whenever a job starts or ends
	InputTimeZone = "time-zone" // GateRequest.TimeZone
)

// InputCosts selects the requests with Costing. Since ABI 1.8.
const InputCosts = "costs"

// GateInputs returns the inputs that a rule can declare, besides state and feeds.
func GateInputs() []string {
	return []string{InputNodes, InputRunning, InputRequests, InputScoring, InputOnlyScoring, InputCounts, InputFree, InputTimeZone, InputCosts}
}

// ScoringBatch is the usual number of jobs in a request for scores.
const ScoringBatch = 1000

// MaxGateAnswerBytes is the size limit of a rule's answer.
const MaxGateAnswerBytes = 16 << 20

// GateRequest is the input of one call of a scheduling rule, whose kind is KindGate. Times are in Unix milliseconds.
type GateRequest struct {
	Now int64 `json:"now"`

	// Scoring asks for GateAnswer.Scores instead of verdicts. Jobs is then any part of the pending jobs, and changes
	// to the state are discarded. Since ABI 1.6.
	Scoring bool `json:"scoring,omitempty"`

	// Jobs holds pending jobs that have passed the earlier rules, in queue order. With InputRunning or InputState, it
	// has all that the policy could start next. Other rules get only the jobs that need a new verdict.
	Jobs []GateJob `json:"jobs"`

	Running []GateJob  `json:"running,omitempty"` // the jobs that hold resources; requires InputRunning
	Nodes   []GateNode `json:"nodes,omitempty"`   // by name; requires InputNodes

	// Counting asks for GateAnswer.Counted. Jobs is then any part of the running jobs. Since ABI 1.7.
	Counting bool `json:"counting,omitempty"`

	// Starting asks for GateAnswer.Review. Jobs then has the starts that the policy has planned, in its order and with
	// their nodes. An array is listed once for each element. Since ABI 1.7.
	Starting bool `json:"starting,omitempty"`

	// Costing asks for GateAnswer.Costs. Jobs is then any part of the running jobs. Since ABI 1.8.
	Costing bool `json:"costing,omitempty"`

	// Since ABI 1.7.
	Counts   map[string]float64 `json:"counts,omitempty"`    // the sums of Counted for all running jobs; requires InputCounts
	TimeZone string             `json:"time_zone,omitempty"` // the leader's, as a POSIX TZ rule; requires InputTimeZone
	Weights  PriorityFactors    `json:"weights,omitzero"`    // the most that each factor adds

	Data *Data `json:"-"` // state and feeds
}

// GateJob describes a job to a rule. Its sizes are the totals of one start.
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
	Priority      float64         `json:"priority,omitempty"`       // the sum of Factors, or the score from an earlier rule
	Factors       PriorityFactors `json:"factors,omitzero"`
	Request       *Submission     `json:"request,omitempty"` // without Script, Argv and Environment; requires InputRequests

	Partitions []string `json:"partitions,omitempty"` // of a pending job with a partition list: all of them; since ABI 1.7

	// Since ABI 1.8.
	Attempt        uint32             `json:"attempt,omitempty"`         // 1 for its first start; of a pending job, that of its next
	EarlierNodes   []string           `json:"earlier_nodes,omitempty"`   // those of the attempt before that
	ParentAccounts []string           `json:"parent_accounts,omitempty"` // those above Account, the nearest first
	Values         map[string]float64 `json:"values,omitempty"`          // of a running job: from health checks, as the mean of its nodes

	// Of a running job, or a planned start.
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

// GateNode describes a node to a rule.
type GateNode struct {
	Name   string             `json:"name"`
	CPUs   uint32             `json:"cpus"`
	GPUs   uint32             `json:"gpus,omitempty"`
	Labels map[string]string  `json:"labels,omitempty"`
	Values map[string]float64 `json:"values,omitempty"` // published by health checks

	// Since ABI 1.7.
	MemoryMiB  uint64         `json:"memory_mib,omitempty"`
	Features   []string       `json:"features,omitempty"`
	Partitions []string       `json:"partitions,omitempty"`
	Free       *FreeResources `json:"free,omitempty"` // requires InputFree
}

// FreeResources is what a job could get on a node now: nothing if it is out of service.
type FreeResources struct {
	CPUs      uint32 `json:"cpus,omitempty"`
	MemoryMiB uint64 `json:"memory_mib,omitempty"`
	GPUs      uint32 `json:"gpus,omitempty"`
}

// GateAnswer is the answer of a rule. A job that it does not name passes.
type GateAnswer struct {
	Deferred []Deferral  `json:"deferred,omitempty"`
	Excluded []Exclusion `json:"excluded,omitempty"`

	// Since ABI 1.6.
	Preferred []Preference `json:"preferred,omitempty"`
	Scores    []float64    `json:"scores,omitempty"` // only with GateRequest.Scoring: one for each job; higher goes first

	// Since ABI 1.7.
	Errors  []JobError   `json:"errors,omitempty"`
	Counted []JobAmount  `json:"counted,omitempty"` // only with GateRequest.Counting
	Review  *StartReview `json:"review,omitempty"`  // only with GateRequest.Starting; nil: all may start

	Costs []float64 `json:"costs,omitempty"` // only with GateRequest.Costing: one for each job; lower is preempted first. Since ABI 1.8
}

// The values of JobError.Function.
const (
	FunctionScore   = "score"   // the job keeps its Priority
	FunctionPrefer  = "prefer"  // the policy chooses its nodes
	FunctionDefer   = "defer"   // on_failure decides for the job
	FunctionExclude = "exclude" // likewise
	FunctionCount   = "count"   // the job adds nothing

	FunctionPreemptCost = "preempt_cost" // the job costs 0; since ABI 1.8
)

// JobError says that a rule has failed for one job. The rest of the answer holds.
type JobError struct {
	Index    uint32 `json:"index,omitempty"` // in GateRequest.Jobs
	Function string `json:"function"`
	Reason   string `json:"reason"` // should start with the file and line

	// Mistake says that the rule's text is wrong for any job that gets that far, as with a misspelt field. Such a rule is
	// not activated.
	Mistake bool `json:"mistake,omitempty"`
}

// JobAmount is an amount that a job adds to a key of GateRequest.Counts while it runs.
type JobAmount struct {
	Index  uint32  `json:"index,omitempty"` // in GateRequest.Jobs
	Key    string  `json:"key,omitempty"`
	Amount float64 `json:"amount,omitempty"`
}

// SumCounts returns the GateRequest.Counts of some counts.
func SumCounts(counts []JobAmount) map[string]float64 {
	sums := map[string]float64{}
	for _, count := range counts {
		sums[count.Key] += count.Amount
	}
	return sums
}

// StartReview judges each planned start with the counts of the earlier ones added.
type StartReview struct {
	Allowed uint32 `json:"allowed,omitempty"` // the starts before the first that the rule refuses
	Reason  string `json:"reason,omitempty"`  // for refusing that one, if there is one

	// Lowered lists by index the allowed starts whose score the earlier ones have lowered. The scheduler may order the
	// queue again before one of them.
	Lowered []uint32 `json:"lowered,omitempty"`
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
	Until  int64    `json:"until,omitempty"` // when the deferral is expected to end; 0: unknown. Since ABI 1.7
}

// Exclusion keeps jobs of the request off nodes.
type Exclusion struct {
	Jobs   []uint64 `json:"jobs"`
	Nodes  []string `json:"nodes"`  // unknown names are ignored
	Reason string   `json:"reason"` // users see it if too few nodes are left
}

// Defer keeps a job pending.
func (a *GateAnswer) Defer(job uint64, reason string) { a.DeferAfter(job, 0, reason) }

// DeferAfter lets at most so many elements of an array start before the rule is called again.
func (a *GateAnswer) DeferAfter(job uint64, elements uint32, reason string) {
	a.addDeferral(job, Deferral{Reason: reason, Allow: elements})
}

// DeferUntil is Defer with the time at which the job is expected to pass, in Unix milliseconds. The rule is asked
// again then, and the job's expected start follows from it.
func (a *GateAnswer) DeferUntil(job uint64, until int64, reason string) {
	a.addDeferral(job, Deferral{Reason: reason, Until: until})
}

// addDeferral adds a job to the last deferral, if that is alike.
func (a *GateAnswer) addDeferral(job uint64, d Deferral) {
	last := len(a.Deferred) - 1
	if last < 0 || a.Deferred[last].Reason != d.Reason || a.Deferred[last].Allow != d.Allow || a.Deferred[last].Until != d.Until {
		a.Deferred, last = append(a.Deferred, d), last+1
	}
	a.Deferred[last].Jobs = append(a.Deferred[last].Jobs, job)
}

// Exclude keeps jobs off nodes. One call for many jobs is cheaper than one for each.
func (a *GateAnswer) Exclude(nodes []string, reason string, jobs ...uint64) {
	if len(nodes) > 0 && len(jobs) > 0 {
		a.Excluded = append(a.Excluded, Exclusion{Jobs: jobs, Nodes: nodes, Reason: reason})
	}
}
