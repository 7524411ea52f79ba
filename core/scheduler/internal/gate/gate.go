// Package gate is the stage between the window and the policy's input, in clusters that have gates. It calls them in
// order, removes the jobs that they defer from the window, and the nodes that they exclude from the jobs' sets.
//
// A job reaches the policy only with a current verdict of every gate. Verdicts are reused until an input changes, and
// for verdictLife at most.
//
// A gate may also score jobs. The Scorer asks for those scores before the first stage, because they order the queue.
package gate

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// verdictLife bounds how late a gate sees the passage of time and the values of health checks.
const verdictLife = 5 * time.Second

// Gate is scheduler.Gate.
type Gate struct {
	Name    string
	Edition [2]uint64
	Inputs  []string
	Deny    bool
	Call    func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)
	Shadow  func(core.ShadowFinding)
}

// Has reports whether the gate declares an input.
func (g *Gate) Has(input string) bool { return slices.Contains(g.Inputs, input) }

// verdict is one gate's answer about one job.
type verdict struct {
	spec       *core.JobSpec // the verdict is for this request,
	partition  string        // in this partition,
	elements   uint32        // with so many starts
	generation uint64

	deferred   string // the reason; empty: not deferred
	allow      uint32 // starts despite that
	exclusions []*exclusion
	ranks      *[]uint32 // see eligible.Candidate
}

// exclusion is a set of node rows. It is valid in its generation.
type exclusion struct {
	nodes  inventory.Set
	reason string
}

// memory holds the verdicts of one gate.
type memory struct {
	data       plugindata.Reader
	inputs     uint64 // their hash
	since      time.Time
	generation uint64 // counts the times that all verdicts became stale
	verdicts   map[core.JobID]*verdict
}

// refresh starts a new generation if the gate could answer differently now.
func (m *memory) refresh(inputs uint64, now time.Time) {
	if m.generation == 0 || inputs != m.inputs || now.Sub(m.since).Abs() >= verdictLife {
		m.inputs, m.since, m.generation = inputs, now, m.generation+1
	}
}

// stale returns the jobs to ask about. A gate that can count gets all of them or none.
func (m *memory) stale(g *Gate, jobs []*eligible.Candidate) (stale []*eligible.Candidate) {
	for _, c := range jobs {
		v := m.verdicts[c.ID]
		if v == nil || v.generation != m.generation || v.spec != c.Job.Spec || v.partition != c.Spec.Partition || v.elements != c.Count {
			stale = append(stale, c)
		}
	}
	if counts(g) && (len(stale) > 0 || len(jobs) != len(m.verdicts)) {
		return jobs
	}
	return stale
}

// counts reports whether a gate's verdict on one job may depend on the other jobs.
func counts(g *Gate) bool {
	return g.Has(abi.InputRunning) || g.Has(abi.InputState)
}

// verdictsOf turns the result of a call into a verdict for each job.
func (m *memory) verdictsOf(g *Gate, jobs []*eligible.Candidate, nodes *inventory.Table, answer abi.GateAnswer, fault error) map[core.JobID]*verdict {
	verdicts, store := make(map[core.JobID]*verdict, len(jobs)), make([]verdict, len(jobs))
	var denied string
	if fault != nil && g.Deny {
		denied = g.Name + ": the gate is unavailable, and its on_failure is deny"
	}
	for i, c := range jobs {
		store[i] = verdict{spec: c.Job.Spec, partition: c.Spec.Partition, elements: c.Count, generation: m.generation, deferred: denied}
		verdicts[c.ID] = &store[i]
	}
	for _, d := range answer.Deferred {
		reason := g.Name + ": " + d.Reason
		for _, id := range d.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil && (v.deferred == "" || d.Allow < v.allow) {
				v.deferred, v.allow = reason, d.Allow
			}
		}
	}
	shared := map[string]*exclusion{} // a gate may repeat one exclusion for each job
	for _, e := range answer.Excluded {
		excluded := exclusionOf(g.Name+": "+e.Reason, e.Nodes, nodes, shared)
		for _, id := range e.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil {
				v.exclusions = append(v.exclusions, excluded)
			}
		}
	}
	for _, p := range answer.Preferred {
		ranks := ranksOf(p.Scores)
		for _, id := range p.Jobs {
			if v := verdicts[core.JobID(id)]; v != nil && len(ranks) == len(nodes.List) {
				v.ranks = &ranks
			}
		}
	}
	return verdicts
}

// ranksOf returns for each score the number of higher ones.
func ranksOf(scores []float64) []uint32 {
	sorted, ranks := slices.Sorted(slices.Values(scores)), make([]uint32, len(scores))
	for i, score := range scores {
		ranks[i] = uint32(len(sorted) - sort.Search(len(sorted), func(at int) bool { return sorted[at] > score }))
	}
	return ranks
}

func exclusionOf(reason string, names []string, nodes *inventory.Table, last map[string]*exclusion) *exclusion {
	set := nodes.NewSet()
	for _, name := range names {
		if row, known := nodes.Rows[name]; known {
			set.Insert(int(row))
		}
	}
	if e := last[reason]; e == nil || !slices.Equal(e.nodes, set) {
		last[reason] = &exclusion{set, reason}
	}
	return last[reason]
}

// keep adds verdicts, and forgets those of jobs that are no longer shown once they are the majority.
func (m *memory) keep(verdicts map[core.JobID]*verdict, shown []*eligible.Candidate) {
	if len(verdicts) == len(shown) {
		m.verdicts = verdicts
		return
	}
	if old := m.verdicts; len(old) > 2*len(shown)+64 {
		m.verdicts = make(map[core.JobID]*verdict, len(shown))
		for _, c := range shown {
			m.verdicts[c.ID] = old[c.ID]
		}
	}
	for id, v := range verdicts {
		m.verdicts[id] = v
	}
}

// report tells a shadow gate's verdicts that differ from its last ones.
func (m *memory) report(g *Gate, jobs []*eligible.Candidate, verdicts map[core.JobID]*verdict) {
	for _, c := range jobs {
		finding := verdicts[c.ID].finding()
		if old := m.verdicts[c.ID]; old != nil && old.finding() == finding {
			continue
		}
		if finding.Reason != "" {
			finding.Subject = "job " + c.Job.DisplayID()
		}
		g.Shadow(finding)
	}
}

func (v *verdict) finding() core.ShadowFinding {
	switch {
	case v.deferred != "" && v.allow < v.elements:
		return core.ShadowFinding{Outcome: "defer", Reason: v.deferred}
	case len(v.exclusions) > 0:
		return core.ShadowFinding{Outcome: "exclude", Reason: v.exclusions[0].reason}
	case v.ranks != nil:
		return core.ShadowFinding{Outcome: "prefer"}
	}
	return core.ShadowFinding{Outcome: "pass"}
}

func because(message string) cluster.Verdict {
	return cluster.Why(core.ReasonPolicy, "gate_deferred", message)
}
