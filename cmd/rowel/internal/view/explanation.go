package view

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// Explanation is the JSON output of explain.
type Explanation struct {
	Job             string       `json:"job"` // as squeue shows it
	Reason          string       `json:"reason"`
	Message         string       `json:"message"`
	Nodes           uint32       `json:"nodes"` // nodes requested
	CPUs            uint32       `json:"cpus"`  // per node
	MemoryMiB       uint64       `json:"memory_mib"`
	Gres            string       `json:"gres"`
	TotalNodes      uint32       `json:"total_nodes"`
	FreeNodes       uint32       `json:"free_nodes"` // nodes that fit the job now
	Rules           []ruleOutput `json:"rules"`      // each node counts under the first rule it fails
	JobsAhead       uint32       `json:"jobs_ahead"`
	ExpectedStartAt *time.Time   `json:"expected_start_at"` // null: not known
	ExpectedNodes   []string     `json:"expected_nodes"`
}

type ruleOutput struct {
	Rule     string   `json:"rule"`
	Nodes    uint32   `json:"nodes"`
	Examples []string `json:"examples"`
}

// ToExplanation converts an explanation to its JSON form.
func ToExplanation(e *core.Explanation) Explanation {
	out := Explanation{
		Job: e.Job.DisplayID(), Reason: e.Reason.String(), Message: e.Message, Nodes: e.Nodes,
		CPUs: e.Need.CPUs, MemoryMiB: e.Need.MemoryMiB, Gres: string(e.Need.Gres), TotalNodes: e.Total, FreeNodes: e.Free,
		Rules: []ruleOutput{}, JobsAhead: e.Ahead, ExpectedStartAt: TimeOrNull(e.Expected.At),
		ExpectedNodes: append([]string{}, e.Expected.Nodes...),
	}
	for _, r := range e.Rules {
		out.Rules = append(out.Rules, ruleOutput{r.Rule, r.Nodes, append([]string{}, r.Examples...)})
	}
	return out
}
