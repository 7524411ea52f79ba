package view

import (
	"math"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Explanation is the JSON output of explain and submit --test-only.
type Explanation struct {
	Job             string       `json:"job"`               // job ID, as squeue shows it
	Reason          string       `json:"reason"`            // pending reason; see docs/states.md
	Message         string       `json:"message"`           // details of the reason
	Coded           *Coded       `json:"coded"`             // the message for programs; null: none
	Nodes           uint32       `json:"nodes"`             // number of nodes requested
	CPUs            uint32       `json:"cpus"`              // CPUs per node
	MemoryMiB       uint64       `json:"memory_mib"`        // memory per node
	Gres            string       `json:"gres"`              // generic resources per node
	TotalNodes      uint32       `json:"total_nodes"`       // number of nodes in the cluster
	FreeNodes       uint32       `json:"free_nodes"`        // number of nodes that can run the job now
	Rules           []ruleOutput `json:"rules"`             // scheduling rules; each node counts under the first rule that excludes it
	JobsAhead       uint32       `json:"jobs_ahead"`        // number of jobs of its partition ahead of it; for a list, the lowest
	ExpectedStartAt *time.Time   `json:"expected_start_at"` // estimated start; null: unknown
	ExpectedNodes   []string     `json:"expected_nodes"`    // nodes of the estimate

	Priority     uint32  `json:"priority"`      // the job's priority
	Site         int64   `json:"site"`          // the share of the site's rule or policy in it
	Score        float64 `json:"score"`         // the score from the site's rule
	UnknownOrder string  `json:"unknown_order"` // its policy, if that does not report its order; jobs_ahead is then 0

	Diagnosis *Diagnosis `json:"diagnosis"` // of a job that has started; null: it has not
}

type ruleOutput struct {
	Rule     string   `json:"rule"`     // description of the rule
	Nodes    uint32   `json:"nodes"`    // number of nodes that it excludes
	Examples []string `json:"examples"` // names of some of them
}

// ToExplanation converts an explanation to its JSON form.
func ToExplanation(e *core.Explanation) Explanation {
	out := Explanation{
		Job: e.Job.DisplayID(), Reason: e.Reason.String(), Message: e.Message, Coded: CodedOf(e.Coded, e.Message), Nodes: e.Nodes,
		CPUs: e.Need.CPUs, MemoryMiB: e.Need.MemoryMiB, Gres: string(e.Need.Gres), TotalNodes: e.Total, FreeNodes: e.Free,
		Rules: []ruleOutput{}, JobsAhead: e.Ahead, ExpectedStartAt: TimeOrNull(e.Expected.At),
		ExpectedNodes: append([]string{}, e.Expected.Nodes...),
		Priority:      e.Priority, Site: e.Site, Score: e.Score, UnknownOrder: e.UnknownOrder,
	}
	if out.Diagnosis = toDiagnosis(e.Job, e.Diagnosis); e.Diagnosis != nil && e.Job.State != core.JobPending {
		out.Reason, out.Message, out.Coded = e.Job.Reason.String(), e.Job.Message, CodedOf(e.Job.Coded, e.Job.Message)
	}
	for _, r := range e.Rules {
		out.Rules = append(out.Rules, ruleOutput{r.Rule, r.Nodes, append([]string{}, r.Examples...)})
	}
	return out
}

// Score formats the score from a site's rule.
func Score(score float64) string {
	if math.Abs(score) == math.MaxFloat64 { // which stands for infinity in JSON
		score = math.Copysign(math.Inf(1), score)
	}
	return strconv.FormatFloat(score, 'g', 14, 64)
}
