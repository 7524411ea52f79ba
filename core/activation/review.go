package activation

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// review applies one admission rule to one job, so that the rule has approved every allocation the job can get.
// A job with one partition and a fixed size takes one call.
type review struct {
	view *state.View
	rule string
	call func(*core.JobSpec) (plugin.Ruling, error)

	approved []core.JobSpec // effective requests as the rule amended them, by essence
	amended  bool
	notes    []string
}

// run returns a valid job as the rule amends it, or a Denied error.
func (r *review) run(spec core.JobSpec) (core.JobSpec, error) {
	amended, err := r.amend(spec)
	if err != nil {
		return spec, err
	}
	if r.amended {
		if err := amended.Validate(); err != nil {
			return spec, core.Errorf(core.Denied, "admission rule %s turns the job into one that cannot be: %w", r.rule, err)
		}
	}
	for _, t := range targetsOf(r.view, &amended) {
		fewest := t.fewestNodes()
		if r.amended {
			if err := r.confirm(&t, fewest); err != nil {
				return spec, err
			}
		}
		widest, err := r.widest(&t, fewest)
		if err != nil {
			return spec, err
		}
		amended.MaxNodes = min(amended.MaxNodes, widest)
	}
	return amended, nil
}

// amend calls the rule for each partition and merges its amendments.
func (r *review) amend(spec core.JobSpec) (core.JobSpec, error) {
	var merged abi.Amendment
	var partitions []string
	rerouted := false
	for _, t := range targetsOf(r.view, &spec) {
		merged.Partition = nil
		for _, e := range t.on(t.fewestNodes()) {
			ruling, err := r.ask(&e)
			if err != nil {
				return spec, err
			}
			r.approved = append(r.approved, r.essence(plugin.Amend(e.spec, ruling.Set)))
			if ruling.Message != "" && !slices.Contains(r.notes, ruling.Message) {
				r.notes = append(r.notes, ruling.Message)
			}
			merge(&merged, ruling.Set, &e.spec)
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
		list := strings.Join(partitions, ",")
		merged.Partition = &list
	}
	r.amended = merged != abi.Amendment{}
	return plugin.Amend(spec, &merged), nil
}

// ask calls the rule and turns a rejection into an error.
func (r *review) ask(e *effective) (plugin.Ruling, error) {
	ruling, err := r.call(&e.spec)
	if err == nil && !ruling.Admitted {
		err = r.refusal(e, ruling.Message)
	}
	return ruling, err
}

func (r *review) refusal(e *effective, message string) error {
	if e.cause != "" {
		message += " (" + e.cause + ")"
	}
	return core.Errorf(core.Denied, "admission rule %s refuses the job: %s", r.rule, message)
}

// confirm returns a Denied error unless the rule accepts the amended job as it is at each node count. An
// amendment may have had no effect, such as fewer CPUs per task for an exclusive job.
func (r *review) confirm(t *target, counts ...uint32) error {
	for _, n := range counts {
		for _, e := range t.on(n) {
			if slices.Contains(r.approved, r.essence(e.spec)) {
				continue
			}
			ruling, err := r.ask(&e)
			if err != nil {
				return err
			}
			if r.essence(plugin.Amend(e.spec, ruling.Set)) != r.essence(e.spec) {
				return r.refusal(&e, "its amendment for partition "+e.spec.Partition+" conflicts with the job's other options: "+
					cmp.Or(ruling.Message, "request one partition and a fixed size"))
			}
			r.approved = append(r.approved, r.essence(e.spec))
		}
	}
	return nil
}

// widest returns the largest node count up to which the rule accepts the job, by bisection. A node range is
// narrowed instead of refused because every job with --ntasks and no --nodes has one.
func (r *review) widest(t *target, fewest uint32) (uint32, error) {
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

// essence returns a request in comparable form, without the fields that do not affect its allocation.
func (r *review) essence(spec core.JobSpec) core.JobSpec {
	r.view.Rules().Assign(&spec)
	spec.Name, spec.Comment, spec.Nice, spec.Array, spec.Terms = "", "", 0, nil, nil
	return spec
}

// merge adds the fields that an amendment changes in the request shown. Where two amendments disagree, the
// first text and the stricter number win.
func merge(to, set *abi.Amendment, shown *core.JobSpec) {
	if set == nil {
		return
	}
	first := func(_, _ string) bool { return false }
	mergeField(&to.JobName, set.JobName, shown.Name, first)
	mergeField(&to.Comment, set.Comment, shown.Comment, first)
	mergeField(&to.Partition, set.Partition, shown.Partition, first)
	mergeField(&to.Account, set.Account, shown.Account, first)
	mergeField(&to.QOS, set.QOS, shown.QOS, first)
	mergeField(&to.Nodes, set.Nodes, shown.Nodes, stricter)
	mergeField(&to.Tasks, set.Tasks, shown.Tasks, stricter)
	mergeField(&to.CPUsPerTask, set.CPUsPerTask, shown.CPUsPerTask, stricter)
	mergeField(&to.MemoryMiB, set.MemoryMiB, shown.MemoryMiB, stricter)
	mergeField(&to.MemPerCPU, set.MemPerCPU, shown.MemPerCPU, stricter)
	mergeField(&to.TimeSeconds, set.TimeSeconds, uint64(shown.TimeLimit.Seconds()), stricter)
	mergeField(&to.Nice, set.Nice, shown.Nice, func(a, b uint32) bool { return a > b })
}

func mergeField[T comparable](to **T, set *T, shown T, wins func(a, b T) bool) {
	if set != nil && *set != shown && (*to == nil || wins(*set, **to)) {
		*to = set
	}
}

// stricter reports whether a is a lower limit than b; 0 is unlimited.
func stricter[T uint32 | uint64](a, b T) bool { return a != 0 && (b == 0 || a < b) }
