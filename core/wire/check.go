package wire

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/core"
)

// FromRoutine returns the message of a check's routine, nil for all defaults.
func FromRoutine(r core.Routine) *Routine {
	if r == (core.Routine{}) {
		return nil
	}
	return &Routine{
		IntervalSeconds: uint64(time.Duration(r.Interval) / time.Second), FailAfter: r.FailAfter, RecoverAfter: r.RecoverAfter,
		When: r.When, On: r.On, MaxUnavailable: r.MaxUnavailable, Partitions: r.Partitions, Select: r.Select,
	}
}

// ToRoutine returns the routine in m, not yet validated. An interval that is too long for a
// duration becomes the longest.
func ToRoutine(m *Routine) core.Routine {
	return core.Routine{
		Interval:  core.Duration(min(m.GetIntervalSeconds(), maxWireSeconds)) * core.Duration(time.Second),
		FailAfter: m.GetFailAfter(), RecoverAfter: m.GetRecoverAfter(),
		When: m.GetWhen(), On: m.GetOn(), MaxUnavailable: m.GetMaxUnavailable(),
		Partitions: m.GetPartitions(), Select: m.GetSelect(),
	}
}

// FromCheckReports returns the messages of what checks said, as of now.
func FromCheckReports(reports []core.CheckReport, now time.Time) []*CheckReport {
	messages := make([]*CheckReport, 0, len(reports))
	for _, r := range reports {
		messages = append(messages, &CheckReport{
			Check: r.Check, Index: r.Index, Verdict: string(r.Verdict), Reason: r.Reason, Fault: r.Fault, InARow: r.InARow,
			Age: durationpb.New(now.Sub(r.At)), Took: durationpb.New(r.Took), Claim: r.Claim,
			Values: fromCheckValues(r.Values),
		})
	}
	return messages
}

// ToCheckReports returns what checks said, by the clock that says now.
func ToCheckReports(messages []*CheckReport, now time.Time) []core.CheckReport {
	var reports []core.CheckReport
	for _, m := range messages {
		reports = append(reports, core.CheckReport{
			Check: m.GetCheck(), Index: m.GetIndex(), Verdict: core.Verdict(m.GetVerdict()), Reason: m.GetReason(), Fault: m.GetFault(),
			InARow: m.GetInARow(), At: now.Add(-m.GetAge().AsDuration()), Took: m.GetTook().AsDuration(), Claim: m.GetClaim(),
			Values: toCheckValues(m.GetValues()),
		})
	}
	return reports
}

func fromObjections(objections []core.Objection) []*Objection {
	var messages []*Objection
	for _, o := range objections {
		messages = append(messages, &Objection{Check: o.Check, Reason: o.Reason, At: FromTime(o.At)})
	}
	return messages
}

func toObjections(messages []*Objection) ([]core.Objection, error) {
	var objections []core.Objection
	for _, m := range messages {
		at, err := ToTime(m.GetAt())
		if err != nil {
			return nil, err
		}
		objections = append(objections, core.Objection{Check: m.GetCheck(), Reason: m.GetReason(), At: at})
	}
	return objections, nil
}

func fromClaim(c core.Claim) *Claim {
	if c == (core.Claim{}) {
		return nil
	}
	return &Claim{Check: c.Check, At: FromTime(c.At), Index: c.Index}
}

func toClaim(m *Claim) (core.Claim, error) {
	at, err := ToTime(m.GetAt())
	return core.Claim{Check: m.GetCheck(), At: at, Index: m.GetIndex()}, err
}

func fromJudgeNodes(c core.JudgeNodes) *JudgeNodes {
	m := &JudgeNodes{}
	for _, j := range c.Judgements {
		m.Judgements = append(m.Judgements, &Judgement{
			Node: j.Node, Check: j.Check, Verdict: string(j.Verdict), Reason: j.Reason, Release: j.Release,
		})
	}
	return m
}

func toJudgeNodes(m *JudgeNodes) core.JudgeNodes {
	c := core.JudgeNodes{}
	for _, j := range m.GetJudgements() {
		c.Judgements = append(c.Judgements, core.Judgement{
			Node: j.GetNode(), Check: j.GetCheck(), Verdict: core.Verdict(j.GetVerdict()), Reason: j.GetReason(), Release: j.GetRelease(),
		})
	}
	return c
}
