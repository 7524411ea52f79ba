package activation

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// review applies one admission rule to one job, so that the rule has approved every allocation the job can get.
// A job with one partition and a fixed size takes one call.
type review struct {
	view   *state.View
	rule   string
	inputs []string // of the rule's manifest
	call   func(abi.Submission) (plugin.Ruling, error)

	given    []string // grows with the rule's amendments
	payload  core.Payload
	approved []core.JobSpec // effective requests as the rule amended them, reduced by allocationFields
	amended  bool
	notes    []string

	// expected is true during a call for the allocation that the scheduler prefers: the fewest nodes in the first
	// partition. The other calls only ask what the rule would accept.
	expected bool
}

// run returns a valid job as the rule amends it, or a Denied error.
func (r *review) run(job core.Submission) (core.Submission, error) {
	r.payload, r.expected = job.Payload, true
	amend, asSubmitted := r.amend, slices.Contains(r.inputs, abi.InputSubmitted)
	if asSubmitted {
		amend = r.amendSubmitted
	}
	set, err := amend(job.Spec)
	if err != nil {
		return job, err
	}
	r.amended = set != nil && *set != (abi.Amendment{})
	if r.amended {
		if job, err = plugin.AmendSubmission(job, set); err != nil {
			return job, core.Refuse(core.Denied, "admission_amendment_invalid", r.rule, err)
		}
		r.payload, r.given = job.Payload, union(r.given, plugin.AmendedFields(*set))
	}
	if !asSubmitted {
		err = r.confirmAll(&job.Spec)
	}
	return job, err
}

// confirmAll confirms the amended job in each partition, and narrows its node range to what the rule accepts.
func (r *review) confirmAll(amended *core.JobSpec) error {
	for i, t := range targetsOf(r.view, amended) {
		fewest := t.fewestNodes()
		if r.amended {
			r.expected = i == 0
			if err := r.confirm(&t, fewest); err != nil {
				return err
			}
			r.expected = false
		}
		widest, err := r.maxAcceptedNodes(&t, fewest)
		if err != nil {
			return err
		}
		amended.MaxNodes = min(amended.MaxNodes, widest)
		if err := r.confirmShares(&t, fewest, amended); err != nil {
			return err
		}
	}
	return nil
}

// confirmShares keeps a job to even shares if the rule refuses the largest share that one node could get.
func (r *review) confirmShares(t *target, fewest uint32, amended *core.JobSpec) error {
	largest, uneven := t.largestShare(fewest)
	if !uneven {
		return nil
	}
	err := r.confirm(&largest, 1)
	if core.KindOf(err) != core.Denied {
		return err
	}
	terms := *amended.On()
	terms.EvenShares, amended.Terms = true, &terms
	return nil
}

// amendSubmitted calls the rule once, with the request as submitted.
func (r *review) amendSubmitted(spec core.JobSpec) (*abi.Amendment, error) {
	spec.Array = describedArray(spec.Array)
	ruling, err := r.evaluate(&effective{spec: spec, gres: spec.PerNode(spec.Nodes).Gres})
	r.notes = []string{ruling.Message}
	return ruling.Set, err
}

// amend calls the rule for each partition and merges its amendments.
func (r *review) amend(spec core.JobSpec) (*abi.Amendment, error) {
	var merged abi.Amendment
	var partitions []string
	rerouted := false
	for _, t := range targetsOf(r.view, &spec) {
		merged.Partition = nil
		for _, e := range t.on(t.fewestNodes()) {
			ruling, err := r.evaluate(&e)
			if err != nil {
				return nil, err
			}
			r.approved = append(r.approved, r.relevant(plugin.Amend(e.spec, ruling.Set)))
			if ruling.Message != "" && !slices.Contains(r.notes, ruling.Message) {
				r.notes = append(r.notes, ruling.Message)
			}
			merge(&merged, ruling.Set)
		}
		name := t.spec.Partition
		if merged.Partition != nil {
			t.spec.Partition = *merged.Partition
			r.view.Rules().Assign(&t.spec)
			name, rerouted = t.spec.Partition, true
		}
		if !slices.Contains(partitions, name) {
			partitions = append(partitions, name)
		}
	}
	if rerouted {
		merged.Partition = new(strings.Join(partitions, ","))
	}
	return &merged, nil
}

// evaluate calls the rule for one effective request, and turns a rejection into an error.
func (r *review) evaluate(e *effective) (plugin.Ruling, error) {
	shown := plugin.Submission(&core.Submission{Spec: e.spec, Payload: r.payload})
	shown.Given, shown.EffectiveGres = r.given, string(e.gres)
	shown.EffectiveTimeSeconds = uint64(r.view.Rules().TimeLimitOf(&e.spec) / time.Second)
	if slices.Contains(r.inputs, abi.InputEnvironment) {
		shown.Environment = r.payload.Environment
	}
	ruling, err := r.call(shown)
	r.expected = false
	if !slices.Contains(r.inputs, abi.InputSubmitted) {
		if err == nil && e.overridesGPUs(ruling.Set) {
			err = r.refusal(e, "its amendment conflicts with the job's other options, which give it "+string(e.gres)+" per node")
		}
		ruling.Set = effectOf(ruling.Set, &shown)
	}
	if err == nil && !ruling.Admitted {
		err = r.refusal(e, ruling.Message)
	}
	return ruling, err
}

func (r *review) refusal(e *effective, message string) error {
	if e.cause != "" {
		message += " (" + e.cause + ")"
	}
	return core.Refuse(core.Denied, "admission_rejected", r.rule, message)
}

// confirm returns a Denied error unless the rule accepts the amended job as it is at each node count. An
// amendment may have had no effect, such as fewer CPUs per task for an exclusive job.
func (r *review) confirm(t *target, counts ...uint32) error {
	for _, n := range counts {
		for _, e := range t.on(n) {
			relevant := r.relevant(e.spec)
			same := func(other core.JobSpec) bool { return reflect.DeepEqual(other, relevant) }
			if slices.ContainsFunc(r.approved, same) {
				continue
			}
			ruling, err := r.evaluate(&e)
			if err != nil {
				return err
			}
			if !same(r.relevant(plugin.Amend(e.spec, ruling.Set))) {
				return r.refusal(&e, "its amendment for partition "+e.spec.Partition+" conflicts with the job's other options: "+
					cmp.Or(ruling.Message, "request one partition and a fixed size"))
			}
			r.approved = append(r.approved, relevant)
		}
	}
	return nil
}

// maxAcceptedNodes returns the largest node count up to which the rule accepts the job, by bisection. A node range is
// narrowed instead of refused because every job with --ntasks and no --nodes has one.
func (r *review) maxAcceptedNodes(t *target, fewest uint32) (uint32, error) {
	accepted, refused := fewest, t.spec.MostNodes()+1
	for n := refused - 1; n > accepted; n = (accepted + refused) / 2 {
		switch err := r.confirm(t, t.peaks(accepted, n)...); {
		case err == nil:
			accepted = n
		case core.KindOf(err) == core.Denied:
			refused = n
		default:
			return 0, err
		}
	}
	return accepted, nil
}

// relevant returns a request without the fields that do not affect its allocation.
func (r *review) relevant(spec core.JobSpec) core.JobSpec {
	r.view.Rules().Assign(&spec)
	on := spec.On()
	spec.Name, spec.Comment, spec.Nice, spec.Array = "", "", 0, nil
	spec.WorkDir, spec.Output, spec.Error, spec.Origin = "", "", "", nil
	spec.Terms = &core.Terms{
		Constraint: on.Constraint, NodeList: on.NodeList, Exclude: on.Exclude, Reservation: on.Reservation,
		Licenses: on.Licenses, GresPerTask: on.GresPerTask, GresPerJob: on.GresPerJob, CPUsPerGPU: on.CPUsPerGPU,
		CPUsPerNode: on.CPUsPerNode, Overcommit: on.Overcommit, TmpMiB: on.TmpMiB, Contiguous: on.Contiguous,
		Begin: on.Begin, End: on.End, Priority: on.Priority, Layout: on.Layout, ExclusiveUser: on.ExclusiveUser,
		Oversubscribe: on.Oversubscribe, ExclusiveTopology: on.ExclusiveTopology,
	}
	return spec
}
