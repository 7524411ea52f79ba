package simulation

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// probe submits requests one at a time to an idle cluster, and cancels them again.
type probe struct {
	*simulation
	known   map[probeKey][]probed
	queries int
}

// probeKey has the comparable values that decide a verdict without admission rules.
type probeKey struct {
	spec      core.JobSpec // without its name and pointers
	jobs      int
	exemption exemption
	batch     bool
}

type probed struct {
	part *core.Submission
	verdict
}

// verdict is what an idle cluster makes of a request.
type verdict struct {
	refusal   error           // of its submission
	obstacle  cluster.Verdict // why it would never start
	objection objection       // of the admission rules
	timeLimit time.Duration   // with the time by which jobs may exceed it; 0: none
}

// newProbe returns the cluster of a configuration with only these exemptions, which may be nil.
func newProbe(w *Workload, config Config, x *exemptions) (*probe, error) {
	copied := *w
	copied.exemptions = x
	if x == nil {
		copied.removed = nil
	}
	config.Operations, config.Shift, config.TimeStep = nil, 0, 0
	s, err := begin(&copied, config)
	return &probe{simulation: s, known: map[probeKey][]probed{}}, err
}

// verdictOn returns the verdict on the request at a position, with the given parts and exemption.
func (p *probe) verdictOn(ctx context.Context, position int, parts []*core.Submission, e exemption) (verdict, error) {
	if ctx.Err() != nil {
		return verdict{}, context.Cause(ctx)
	}
	a := p.arrivals.all[position]
	a.request, a.exemption = new(*a.request), e
	a.request.Parts, a.request.After = parts, nil
	key, reusable := p.keyOf(&a)
	if reusable {
		for _, earlier := range p.known[key] {
			if earlier.part.Spec.On().Equal(parts[0].Spec.On()) && slices.Equal(earlier.part.Options, parts[0].Options) {
				return earlier.verdict, nil
			}
		}
	}
	v, err := p.query(ctx, &a)
	if reusable && len(p.known[key]) < maxProbedTerms {
		p.known[key] = append(p.known[key], probed{part: parts[0], verdict: v})
	}
	return v, err
}

// verdictOnRecord returns the verdict on a request as recorded. One with a list must also run where it did.
func (p *probe) verdictOnRecord(ctx context.Context, position int, e exemption) (verdict, error) {
	r := &p.workload.Requests[position]
	v, err := p.verdictOn(ctx, position, r.Parts, e)
	if err != nil || v.hindrance(r) != nil || r.needless(e|fromList)&fromList != 0 {
		return v, err
	}
	alone, err := p.verdictOn(ctx, position, r.Parts, e|fromList|fromAdmission)
	if err != nil || alone.hindrance(r) != nil {
		return alone, err
	}
	return v, nil
}

// maxProbedTerms bounds the search among the earlier requests with one key.
const maxProbedTerms = 16

// keyOf also reports whether the verdict holds for equal requests at other times and under other names.
func (p *probe) keyOf(a *arrival) (_ probeKey, reusable bool) {
	part := a.request.Parts[0]
	key := probeKey{spec: part.Spec, jobs: len(a.request.Runs), exemption: a.exemption, batch: len(part.Payload.Script) > 0}
	key.spec.Name, key.spec.Terms, key.spec.Origin = "", nil, nil
	ruled := len(p.config.Admissions) > 0 && a.exemption&fromAdmission == 0
	timed := part.Spec.On().Reservation != "" || !part.Spec.On().End.IsZero()
	return key, len(a.request.Parts) == 1 && !ruled && !timed
}

func (p *probe) query(ctx context.Context, a *arrival) (v verdict, err error) {
	p.now = p.epoch.Add(max(a.at, p.elapsed()))
	p.queries++
	a.first = p.queries // each submission needs its own idempotency key
	id, refusal, err := p.enqueue(ctx, a, p.submissionsOf(a))
	if err != nil || refusal != nil {
		return verdict{refusal: refusal, objection: a.objection}, err
	}
	if a.exemption&fromTimeLimit == 0 {
		v.timeLimit = p.allowedTime(p.store.View().Job(id))
	}
	for _, record := range p.records(id) {
		if v.obstacle == (cluster.Verdict{}) {
			v.obstacle = p.obstacleOf(record.Spec)
		}
	}
	v.objection = a.objection
	cancel := core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "simulation"}
	if _, err := p.apply(cancel); err != nil {
		return v, err
	}
	if p.queries%forgetEvery == 0 {
		_, err = p.apply(core.Forget{EndedBefore: p.now, HistoryIndex: p.store.View().ConsumedIndex()})
	}
	return v, err
}

// obstacleOf returns why a queued job could start in none of its partitions.
func (p *probe) obstacleOf(spec *core.JobSpec) (obstacle cluster.Verdict) {
	view := p.store.View()
	if why := view.Rules().WhyInfeasible(*spec, view.Nodes()); why != (core.Message{}) {
		return cluster.VerdictOf(core.ReasonPartitionConfig, why)
	}
	for _, partition := range spec.Partitions() {
		there := *spec
		there.Partition = partition
		obstacle = p.classes.Of(view.Rules(), &there).Standing(&there, there.Nodes)
		if obstacle == (cluster.Verdict{}) {
			break
		}
	}
	return obstacle
}

// hindrance returns why a request with this verdict would not run as recorded, or nil.
func (v *verdict) hindrance(r *Request) error {
	if v.refusal != nil {
		return v.refusal
	}
	if v.obstacle != (cluster.Verdict{}) {
		return v.obstacle.Error(core.Denied)
	}
	if len(v.objection.amended) > 0 {
		return core.Errorf(core.Denied, "an admission rule changes the recorded request")
	}
	for i := range r.Jobs() {
		if run := &r.Runs[i]; !run.Background && isCutShort(r, run, v.timeLimit) {
			return core.Errorf(core.Denied, "they ran for longer than the time limit of %v that they would get", core.Duration(v.timeLimit))
		}
	}
	return nil
}

// Refusals returns why an idle cluster with a configuration would refuse requests, like Replayed.Refusals. No exemption
// applies. Admission rules get only the requests that were seen whole, as they were submitted.
func Refusals(ctx context.Context, w *Workload, config Config) (map[int]string, error) {
	p, err := newProbe(w, config, nil)
	if err != nil {
		return nil, err
	}
	refusals, messages := map[int]string{}, firstMessages{}
	for position := range w.Requests {
		r := &w.Requests[position]
		parts, e := r.Parts, fromAdmission
		if r.Submitted != nil {
			parts, e = r.Submitted, 0
		}
		v, err := p.verdictOn(ctx, position, parts, e)
		if err != nil {
			return nil, err
		}
		if v.refusal != nil {
			refusals[position] = messages.of(v.refusal)
		}
	}
	return refusals, nil
}

// firstMessages gives all errors of one code the message of the first.
type firstMessages map[core.Code]string

func (m firstMessages) of(err error) string {
	code := core.CodeOf(err)
	if code == core.CodeOther || m[code] == "" {
		m[code] = err.Error()
	}
	return m[code]
}
