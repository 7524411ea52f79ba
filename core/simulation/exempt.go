package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// The record outranks today's configuration: a job that ran runs in the baseline. What the configuration has lost since
// then, such as a user or a partition, is restored on every side that lacks it too (exempt_restore.go). A job that still
// could not run gets the smallest exemption with which it can, also on every side (exempt_twins.go).

// exemption is a set of things that do not bind a request.
type exemption uint16

const (
	fromAdmission   exemption = 1 << iota // the admission rules
	fromLimits                            // the limits and access lists that keep exempt jobs from running; see bound
	fromAllLimits                         // all that the baseline has, and the budgets
	fromConstraints                       // its features and node lists
	fromLicenses                          // that it requests
	fromList                              // the partitions of its list in which it did not run
	fromNodes                             // its partition's nodes, constraints, node lists, licenses and reservation
	fromRules                             // the baseline's scheduling rules, and its deadline
	fromTimeLimit                         // its time limit, which the scheduler still plans with
)

// exemptionLadder returns the exemptions to try, the smallest first.
func exemptionLadder(hasAdmissionRules bool) (ladder []exemption) {
	var steps []exemption
	for _, e := range []exemption{0, fromConstraints, fromLicenses, fromConstraints | fromLicenses} {
		steps = append(steps, e, e|fromLimits, e|fromList, e|fromLimits|fromList)
	}
	for _, e := range append(steps, fromLimits|fromNodes) {
		ladder = append(ladder, e)
		if hasAdmissionRules {
			ladder = append(ladder, e|fromAdmission)
		}
	}
	for _, e := range ladder {
		ladder = append(ladder, e|fromTimeLimit)
	}
	return ladder
}

// needless returns the parts of an exemption that would change nothing for a request.
func (r *Request) needless(e exemption) exemption {
	needless := e & (fromConstraints | fromLicenses | fromList)
	for _, part := range r.Parts {
		terms := part.Spec.On()
		if cmp.Or(terms.Constraint, terms.Prefer, terms.NodeList, terms.Exclude) != "" || terms.TmpMiB > 0 {
			needless &^= fromConstraints
		}
		if terms.Licenses != "" {
			needless &^= fromLicenses
		}
		if terms.Partitions != "" {
			needless &^= fromList
		}
	}
	return needless
}

// exemptions is what Workload.Exempt has found. Replays only read it.
type exemptions struct {
	given    *core.ClusterSpec // the baseline's Config.Spec
	baseline *cluster.Rules
	rules    []string // the names of the baseline's scheduling rules

	admissions []string          // the baseline's admission rules; see identify
	objections map[int]objection // of those rules, by position of the request

	keys      []cluster.Key     // of the jobs that ran, as submitted
	usedNodes map[string]string // by the name of a partition that the baseline lacks: those that its jobs ran on
	end       time.Time         // of the recorded starts

	granted map[int]exemption // by position of the request
	causes  map[int]string    // why the baseline would not run a request
	unfit   map[int]bool      // no exemption helps

	twins  map[twinKey]bool // that the granted exemptions require
	bounds map[bound]bool   // the baseline's kinds of limits
	lifted map[bound]bool   // those of fromLimits
}

// ran reports whether the record shows that a job of the request has started.
func (r *Request) ran() bool { return slices.ContainsFunc(r.Jobs(), hasStarted) }

func hasStarted(run Execution) bool { return !run.Background || !run.Started.IsZero() }

// Exempt makes the jobs that ran run in all later replays, whatever a baseline with a specification would refuse. Only
// where another configuration differs from that baseline can it refuse them.
func (w *Workload) Exempt(ctx context.Context, baseline Config) error {
	today, err := newProbe(w, baseline, nil)
	if err != nil {
		return err
	}
	x := newExemptions(w, &baseline, today.store.View().Rules())
	if x.admissions, err = identify(ctx, baseline.Admissions); err != nil {
		return err
	}
	messages := firstMessages{}
	var hindered []int
	for position := range w.Requests {
		r := &w.Requests[position]
		if !r.ran() {
			continue
		}
		v, err := today.verdictOnRecord(ctx, position, 0)
		if err != nil {
			return err
		}
		if why := v.hindrance(r); why != nil {
			x.causes[position] = messages.of(why)
			hindered = append(hindered, position)
		}
	}
	if err := x.chooseAll(ctx, w, baseline, hindered); err != nil {
		return err
	}
	if err := x.narrow(ctx, w, baseline); err != nil {
		return err
	}
	w.exemptions = x
	return nil
}

func newExemptions(w *Workload, baseline *Config, rules *cluster.Rules) *exemptions {
	x := &exemptions{
		given: baseline.Spec, baseline: rules, end: w.Start, usedNodes: nodesOfLostPartitions(w, baseline.Identities, rules),
		granted: map[int]exemption{}, causes: map[int]string{}, unfit: map[int]bool{}, twins: map[twinKey]bool{},
		objections: map[int]objection{}, bounds: boundsOf(rules.Spec()),
	}
	x.lifted = x.bounds
	for _, rule := range baseline.Gates {
		x.rules = append(x.rules, rule.Manifest().Name)
	}
	seen := map[cluster.Key]bool{}
	for i := range w.Requests {
		r := &w.Requests[i]
		if !r.ran() {
			continue
		}
		for _, run := range r.Runs {
			x.end = slices.MaxFunc([]time.Time{x.end, r.Submit, run.Started}, time.Time.Compare)
		}
		for offset := range r.Parts {
			if key := r.recordedKey(offset); !seen[key] {
				seen[key] = true
				x.keys = append(x.keys, key)
			}
		}
	}
	return x
}

// recordedKey returns the key of a part. Of a list of partitions, it has the one that the job ran in.
func (r *Request) recordedKey(offset int) cluster.Key {
	spec := &r.Parts[offset].Spec
	key := cluster.KeyOf(spec)
	if ranIn := r.Runs[offset].Partition; slices.Contains(spec.Partitions(), ranIn) {
		key.Partition = ranIn
	}
	return key
}

// chooseAll grants each of the requests the first exemption with which it runs.
func (x *exemptions) chooseAll(ctx context.Context, w *Workload, baseline Config, positions []int) error {
	if len(positions) == 0 {
		return nil
	}
	ladder := exemptionLadder(len(baseline.Admissions) > 0)
	trial := *x
	trial.twins = map[twinKey]bool{}
	for _, position := range positions {
		for _, e := range ladder {
			trial.requireTwins(&w.Requests[position], e)
		}
	}
	p, err := newProbe(w, baseline, &trial)
	if err != nil {
		return err
	}
	for _, position := range positions {
		r := &w.Requests[position]
		x.unfit[position] = true
		for _, e := range ladder {
			if r.needless(e) != 0 {
				continue
			}
			v, err := p.verdictOnRecord(ctx, position, e)
			if err != nil {
				return err
			}
			if v.objection.refused || len(v.objection.amended) > 0 {
				x.objections[position] = v.objection
			}
			if v.hindrance(r) == nil {
				delete(x.unfit, position)
				x.grant(position, r, e)
				break
			}
		}
	}
	return nil
}

func (x *exemptions) grant(position int, r *Request, e exemption) {
	x.granted[position] = e
	x.requireTwins(r, e)
}

// ExemptLost widens the exemptions for the jobs that a run of the baseline has not started, as under a budget that has
// been lowered since. It reports whether there are any, in which case the earlier runs are void. It requires Exempt.
func (w *Workload) ExemptLost(runs ...*Replayed) (widened bool) {
	x := w.exemptions
	for position := range w.lostRequests(runs) {
		r, before := &w.Requests[position], x.granted[position]
		wider := before | fromAllLimits | fromAdmission | fromRules // a replay does not tell which of them it was
		if wider == before {
			wider |= fromNodes
		}
		if x.causes[position] == "" {
			x.causes[position] = "a limit, a budget, a rule, a reservation or a deadline kept them from starting"
		}
		if slices.ContainsFunc(runs, func(run *Replayed) bool { return run.Refusals[position] != "" }) {
			x.objections[position] = objection{refused: true} // a rule with a state may refuse only in a replay
		}
		x.grant(position, r, wider)
		widened = widened || wider != before
	}
	return widened
}

// lostRequests returns the positions of those that have a job which some run has not started, and which an exemption may help.
func (w *Workload) lostRequests(runs []*Replayed) map[int]bool {
	lost, first := map[int]bool{}, 0
	for position := range w.Requests {
		r := &w.Requests[position]
		isLost := slices.ContainsFunc(runs, func(run *Replayed) bool { return run.losesJobOf(r, first) })
		if isLost && !w.exemptions.unfit[position] {
			lost[position] = true
		}
		first += len(r.Jobs())
	}
	return lost
}

// losesJobOf reports whether a measured job of a request has not started. first is the number of the request's first job.
func (r *Replayed) losesJobOf(request *Request, first int) bool {
	for i, run := range request.Jobs() {
		if fate := r.Outcomes[first+i].Fate; !run.Background && fate != FateFinished && fate != FateKilled {
			return true
		}
	}
	return false
}

// Exempted counts the jobs that ran although the baseline's configuration would not have let them, by cause.
func (w *Workload) Exempted() []Count {
	if w.exemptions == nil {
		return nil
	}
	var exempted Tally
	for position, e := range w.exemptions.granted {
		text := w.exemptions.causes[position]
		if e&(fromConstraints|fromNodes) == fromConstraints {
			text += "; they lose their constraints and node lists"
		}
		if e&(fromLicenses|fromNodes) == fromLicenses {
			text += "; they lose their licenses"
		}
		if e&fromNodes != 0 {
			text += "; they get a partition of all nodes, and lose their constraints, node lists, licenses and reservations"
		}
		exempted.Add(text, len(w.Requests[position].Jobs()))
	}
	return exempted.List()
}

// Exemptions describes the granted exemptions. Replays of equal inputs are equal if this is too.
func (w *Workload) Exemptions() (encoded []uint64) {
	if w.exemptions == nil {
		return nil
	}
	for _, position := range slices.Sorted(maps.Keys(w.exemptions.granted)) {
		encoded = append(encoded, uint64(position)<<16|uint64(w.exemptions.granted[position]))
	}
	return encoded
}
