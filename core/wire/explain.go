package wire

import "github.com/rowelhq/rowel/core"

// FromExplanation returns the explanation's message.
func FromExplanation(e *core.Explanation) *ExplainResponse {
	m := &ExplainResponse{
		Job: FromJob(e.Job), Reason: string(e.Reason), Message: e.Message, Nodes: e.Nodes, Need: FromResources(e.Need),
		Total: e.Total, Free: e.Free, Ahead: e.Ahead, Coded: FromMessage(e.Coded),
		Priority: e.Priority, Site: e.Site, Score: e.Score, UnknownOrder: e.UnknownOrder,
	}
	for _, r := range e.Rules {
		m.Rules = append(m.Rules, &RuleCount{Rule: r.Rule, Nodes: r.Nodes, Examples: r.Examples})
	}
	if e.Expected.Job != 0 {
		m.Expected = FromExpectedStart(e.Expected)
	}
	return m
}

// ToExplanation returns the explanation in m.
func ToExplanation(m *ExplainResponse) (core.Explanation, error) {
	job, err := ToJob(m.GetJob())
	if err != nil {
		return core.Explanation{}, err
	}
	e := core.Explanation{
		Job: job, Reason: core.Reason(m.GetReason()), Message: m.GetMessage(), Nodes: m.GetNodes(), Need: ToResources(m.GetNeed()),
		Total: m.GetTotal(), Free: m.GetFree(), Ahead: m.GetAhead(), Coded: ToMessage(m.GetCoded()),
		Priority: m.GetPriority(), Site: m.GetSite(), Score: m.GetScore(), UnknownOrder: m.GetUnknownOrder(),
	}
	for _, r := range m.GetRules() {
		e.Rules = append(e.Rules, core.RuleCount{Rule: r.GetRule(), Nodes: r.GetNodes(), Examples: r.GetExamples()})
	}
	if m.GetExpected() != nil {
		e.Expected, err = ToExpectedStart(m.GetExpected())
	}
	return e, err
}

// FromExpectedStart returns the message of an expected start.
func FromExpectedStart(s core.ExpectedStart) *ExpectedStart {
	return &ExpectedStart{Job: uint64(s.Job), At: FromTime(s.At), Nodes: s.Nodes, Partition: s.Partition}
}

// ToExpectedStart returns the expected start in m.
func ToExpectedStart(m *ExpectedStart) (core.ExpectedStart, error) {
	at, err := ToTime(m.GetAt())
	return core.ExpectedStart{Job: core.JobID(m.GetJob()), At: at, Nodes: m.GetNodes(), Partition: m.GetPartition()}, err
}
