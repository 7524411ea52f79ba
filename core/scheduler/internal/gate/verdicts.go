package gate

import (
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// ruleVerdict is one rule's answer about a job in one partition.
type ruleVerdict struct {
	spec       *core.JobSpec // the verdict is for this request,
	elements   uint32        // with so many starts
	attempt    uint32        // after this attempt
	generation uint64
	answered   bool // it is the rule's own, and not that of on_failure

	deferred   string    // the reason; empty: not deferred
	allow      uint32    // starts despite that
	until      time.Time // when the deferral is expected to end; zero: unknown
	exclusions []*exclusion
	ranks      *[]uint32 // see eligible.Candidate
	failure    string    // why a function has failed for the job
}

func placeOf(c *eligible.Candidate) place { return place{job: c.ID, partition: c.Spec.Partition} }

// covers reports whether a verdict, which may be nil, is about a candidate as it is now.
func (v *ruleVerdict) covers(c *eligible.Candidate, now time.Time) bool {
	if v == nil {
		return false
	}
	sameRequest := v.spec == c.Job.Spec && v.elements == c.Count && v.attempt == c.Job.Attempt
	expired := !v.until.IsZero() && !now.Before(v.until)
	return sameRequest && !expired
}

// exclusion is the nodes that a rule keeps jobs off, for one reason.
type exclusion struct {
	reason string
	names  []string

	rows    inventory.Set // of names,
	version uint64        // in this version of the table
}

func (e *exclusion) in(nodes *inventory.Table) inventory.Set {
	if e.rows == nil || e.version != nodes.Version {
		e.rows, e.version = nodes.NewSet(), nodes.Version
		nodes.InsertNames(e.rows, e.names)
	}
	return e.rows
}

// verdictCache holds the verdicts of one rule.
type verdictCache struct {
	data       plugindata.Reader
	activation uint64 // that has given them
	inputs     uint64 // their hash
	since      time.Time
	generation uint64 // counts the times that all verdicts became stale
	verdicts   map[place]*ruleVerdict
	pruned     int // their number after the last removal of old ones
}

// refresh starts a new generation if the rule could answer differently now.
func (m *verdictCache) refresh(g *Gate, inputs uint64, now time.Time) {
	if m.verdicts == nil || m.activation != g.activation() {
		m.verdicts = map[place]*ruleVerdict{}
		m.activation = g.activation()
	}
	if m.generation == 0 || inputs != m.inputs || now.Sub(m.since).Abs() >= verdictLife {
		m.inputs, m.since = inputs, now
		m.generation++
	}
}

// stale returns the jobs to ask about. A rule that sees all jobs gets all of them or none.
func (m *verdictCache) stale(g *Gate, jobs []*eligible.Candidate, now time.Time) (stale []*eligible.Candidate) {
	for _, c := range jobs {
		if v := m.verdicts[placeOf(c)]; !v.covers(c, now) || v.generation != m.generation {
			stale = append(stale, c)
		}
	}
	if g.seesAllJobs() && (len(stale) > 0 || len(jobs) != len(m.verdicts)) {
		return jobs
	}
	return stale
}

// verdictsOf turns the result of a call into a verdict for each of its jobs.
func (m *verdictCache) verdictsOf(g *Gate, jobs []*eligible.Candidate, q *eligible.Queue, r *reply) map[core.JobID]*ruleVerdict {
	verdicts := make(map[core.JobID]*ruleVerdict, len(jobs))
	store := make([]ruleVerdict, len(jobs))
	for i, c := range jobs {
		store[i] = ruleVerdict{spec: c.Job.Spec, elements: c.Count, attempt: c.Job.Attempt, answered: true}
		if r.fault != nil || r.omits(c) {
			store[i] = m.withoutAnswer(g, c, r, q.Now)
		}
		store[i].generation, verdicts[c.ID] = m.generation, &store[i]
	}
	addDeferrals(verdicts, g, r.answer.Deferred, q.Now)
	addNodeVerdicts(verdicts, g, &r.answer, len(q.Nodes.List))
	for _, e := range r.answer.Errors {
		v := verdicts[r.asked[e.Index].ID]
		v.failure = failureText(e.Function, e.Reason)
		if g.Deny && e.Function != abi.FunctionPrefer {
			v.deferred = g.Name + ": " + v.failure
			v.allow = 0
			v.until = time.Time{}
		}
	}
	return verdicts
}

// withoutAnswer returns the verdict on a job for which the rule has not answered this time. Unless the job itself is
// the cause, its last verdict stands.
func (m *verdictCache) withoutAnswer(g *Gate, c *eligible.Candidate, r *reply, now time.Time) ruleVerdict {
	left, last := r.omitted[c], m.verdicts[placeOf(c)]
	v := ruleVerdict{spec: c.Job.Spec, elements: c.Count, attempt: c.Job.Attempt}
	switch {
	case left.state == isolated:
		v.failure = failureText("", left.reason)
		if g.Deny {
			v.deferred = g.Name + ": " + v.failure
		}
	case last.covers(c, now) && last.answered:
		v = *last
		v.ranks = nil // the rows may have changed
	case left.state == suspected && now.Sub(left.since) < maxSuspicion:
		v.deferred = g.Name + ": the rule has failed for some job, and has not judged this one yet"
	case g.Deny:
		v.deferred = g.Name + ": the rule is unavailable, and its on_failure is deny"
	}
	return v
}

// addDeferrals gives each job the strictest of its deferrals.
func addDeferrals(verdicts map[core.JobID]*ruleVerdict, g *Gate, deferrals []abi.Deferral, now time.Time) {
	for _, d := range deferrals {
		var until time.Time
		if d.Until > now.UnixMilli() {
			until = time.UnixMilli(d.Until).UTC()
		}
		reason := g.Name + ": " + d.Reason
		for _, id := range d.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil && (v.deferred == "" || d.Allow < v.allow) {
				v.deferred, v.allow, v.until = reason, d.Allow, until
			}
		}
	}
}

// addNodeVerdicts gives the jobs their exclusions and preferences, among so many nodes.
func addNodeVerdicts(verdicts map[core.JobID]*ruleVerdict, g *Gate, answer *abi.GateAnswer, nodes int) {
	last := map[string]*exclusion{} // a rule may repeat one exclusion for each job
	for _, e := range answer.Excluded {
		if known := last[e.Reason]; known == nil || !slices.Equal(known.names, e.Nodes) {
			last[e.Reason] = &exclusion{reason: g.Name + ": " + e.Reason, names: e.Nodes}
		}
		for _, id := range e.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil {
				v.exclusions = append(v.exclusions, last[e.Reason])
			}
		}
	}
	for _, p := range answer.Preferred {
		ranks := ranksOf(p.Scores)
		for _, id := range p.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil && len(ranks) == nodes {
				v.ranks = &ranks
			}
		}
	}
}

// ranksOf returns for each score the number of higher ones.
func ranksOf(scores []float64) []uint32 {
	sorted := slices.Sorted(slices.Values(scores))
	ranks := make([]uint32, len(scores))
	for i, score := range scores {
		ranks[i] = uint32(len(sorted) - sort.Search(len(sorted), func(at int) bool { return sorted[at] > score }))
	}
	return ranks
}

// keep adds the verdicts on some jobs. Whenever their number has doubled, it forgets those of jobs that no longer wait.
func (m *verdictCache) keep(g *Gate, jobs []*eligible.Candidate, verdicts map[core.JobID]*ruleVerdict, source eligible.Source) {
	if g.seesAllJobs() {
		clear(m.verdicts)
	}
	for _, c := range jobs {
		m.verdicts[placeOf(c)] = verdicts[c.ID]
	}
	if len(m.verdicts) > 2*max(m.pruned, len(jobs))+64 {
		maps.DeleteFunc(m.verdicts, func(at place, _ *ruleVerdict) bool {
			job := source.Job(at.job)
			return job == nil || job.State != core.JobPending
		})
		m.pruned = len(m.verdicts)
	}
}

// report tells a shadow rule's verdicts that differ from its last ones.
func (m *verdictCache) report(g *Gate, jobs []*eligible.Candidate, verdicts map[core.JobID]*ruleVerdict) {
	for _, c := range jobs {
		finding := verdicts[c.ID].finding()
		if old := m.verdicts[placeOf(c)]; old != nil && old.finding() == finding {
			continue
		}
		if finding.Reason != "" {
			finding.Subject = "job " + c.Job.DisplayID()
		}
		g.Shadow(finding)
	}
}

func (v *ruleVerdict) finding() core.ShadowFinding {
	switch {
	case v.failure != "":
		return core.ShadowFinding{Outcome: "fault", Reason: v.failure}
	case v.deferred != "" && v.allow < v.elements:
		return core.ShadowFinding{Outcome: "defer", Reason: v.deferred}
	case len(v.exclusions) > 0:
		return core.ShadowFinding{Outcome: "exclude", Reason: v.exclusions[0].reason}
	case v.ranks != nil:
		return core.ShadowFinding{Outcome: "prefer"}
	}
	return core.ShadowFinding{Outcome: "pass"}
}
