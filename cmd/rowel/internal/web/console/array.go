package console

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/core"
)

// arrayCounts has the number of an array's elements in each state.
type arrayCounts struct {
	States  stateCounts
	Total   uint32
	Missing uint32 // have no record
	Ended   bool   // some have finished
}

// stateCounts has the number of jobs in each state. A template ranges over it in the order of the states.
type stateCounts map[core.JobState]uint32

// foldArrays keeps the first record of each array. For one that stands for several records, it counts their elements.
func foldArrays(jobs []*core.Job) (rows []*core.Job, arrays map[*core.Job]stateCounts) {
	firsts := map[[2]any]*core.Job{}
	arrays = map[*core.Job]stateCounts{}
	for _, job := range jobs {
		key := [2]any{job.ArrayID, job.Imported() != ""} // Slurm may have used the same ID
		first := firsts[key]
		if job.ArrayID == 0 || first == nil {
			firsts[key] = job
			rows = append(rows, job)
			continue
		}
		if arrays[first] == nil {
			arrays[first] = stateCounts{first.State: sizeOf(first)}
		}
		arrays[first][job.State] += sizeOf(job)
	}
	return rows, arrays
}

func (p *jobPage) listElements(r *request, all *records) (err error) {
	p.Counts = &arrayCounts{States: stateCounts{}}
	for _, job := range all.jobs {
		p.Counts.States[job.State] += sizeOf(job)
		p.Counts.Total += sizeOf(job)
		p.Counts.Ended = p.Counts.Ended || job.State.Terminal()
	}
	if array := p.Job.Spec.Array; array != nil && array.Indices.Len() > p.Counts.Total {
		p.Counts.Total, p.Counts.Missing = array.Indices.Len(), array.Indices.Len()-p.Counts.Total
	}
	elements := all.jobs
	if name := r.Param("state"); name != "" {
		state, err := core.ParseJobState(name)
		if err != nil {
			return err
		}
		elements = slices.DeleteFunc(slices.Clone(elements), func(job *core.Job) bool { return job.State != state })
	}
	p.Elements, p.Pager, err = sortedPage(r, elements, jobKeys(r.Now))
	return err
}

// failedElements divides the failed elements of an array by how they can run again. The indices ascend.
type failedElements struct {
	requeued    []uint32
	resubmitted []uint32 // have left the queue, or forbid a requeue
	stuck       uint32   // likewise, and the caller cannot submit them

	resubmit    bool   // the caller can submit them
	differences string // of their environment from the array's
}

// failedOf returns nil if no element can run again. With confirmed, it takes only those indices.
func (r *request) failedOf(all *records, confirmed func(index uint32) bool, source jobform.Source) *failedElements {
	f := &failedElements{resubmit: r.submitted(all.jobs[0]) && source.Script != "", differences: source.Differences()}
	for _, job := range all.jobs {
		if !failed(job.State) {
			continue
		}
		indices := []uint32{job.ArrayIndex}
		if job.ArrayMaster() {
			indices = slices.Collect(job.ArrayPending.All())
		}
		switch indices = slices.DeleteFunc(indices, func(i uint32) bool { return confirmed != nil && !confirmed(i) }); {
		case all.queued[job.ID] && !job.Spec.NoRequeue && !job.ArrayMaster():
			f.requeued = append(f.requeued, indices...)
		case f.resubmit:
			f.resubmitted = append(f.resubmitted, indices...)
		default:
			f.stuck += uint32(len(indices))
		}
	}
	if slices.Sort(f.resubmitted); len(f.requeued)+len(f.resubmitted)+int(f.stuck) == 0 {
		return nil
	}
	return f
}

// Count returns how many elements would run again.
func (f *failedElements) Count() uint32 { return uint32(len(f.requeued) + len(f.resubmitted)) }

// Indices returns the elements that the confirmation is about, for the form.
func (f *failedElements) Indices() string {
	return strings.Join(jobform.IndexLists(slices.Sorted(slices.Values(slices.Concat(f.requeued, f.resubmitted)))), " ")
}

// Effects returns the sentences of the confirmation.
func (f *failedElements) Effects() (effects []string) {
	named := func(indices []uint32) string {
		list := strings.Join(jobform.IndexLists(indices), ",")
		if len(list) > 100 {
			list = list[:strings.LastIndexByte(list[:100], ',')] + ",…"
		}
		return count(uint32(len(indices)), "element") + " (" + list + ")"
	}
	if len(f.requeued) > 0 {
		effects = append(effects, "This requeues "+named(f.requeued)+" in this array.")
	}
	if len(f.requeued) > 0 && f.resubmit {
		effects[0] += " Any that leave the queue before you confirm are submitted as a new array."
	}
	if len(f.resubmitted) > 0 {
		effects = append(effects, fmt.Sprintf("%s can no longer be requeued, and will be submitted as %s "+
			"with the same script, options and indices, but another ID and SLURM_ARRAY_TASK_COUNT. "+
			"This page will still list them as failed.",
			named(f.resubmitted), count(uint32(len(jobform.IndexLists(f.resubmitted))), "new array")))
	}
	if len(f.resubmitted) > 0 && f.differences != "" {
		effects = append(effects, f.differences)
	}
	if f.stuck > 0 {
		effects = append(effects, count(f.stuck, "failed element")+" can no longer be requeued. Only the array’s owner can "+
			"submit them again, and only with the script.")
	}
	return effects
}

// requeueFailed runs the confirmed elements of an array again, if they are still failed.
func requeueFailed(r *request) error {
	ref, err := r.jobRef()
	if err := cmp.Or(err, r.parseUpload()); err != nil {
		return err
	}
	all, err := readRecords(r.ctx, r.Caller.Client, ref, false)
	if err != nil {
		return err
	}
	confirmed, err := parseIndexLists(r.Param("indices"))
	if err != nil || !all.whole || all.jobs[0].ArrayID == 0 {
		return cmp.Or(err, core.Errorf(core.Invalid, "job %s is not an array: requeue it on its own page", ref))
	}
	source, allowed, err := r.source(all)
	if err != nil || !allowed {
		return cmp.Or(err, core.Refuse(core.Denied, "script_denied", ref))
	}
	f := cmp.Or(r.failedOf(all, confirmed, source), &failedElements{})
	if f.stuck > 0 {
		return core.Errorf(core.Conflict, "%s left the queue meanwhile, so nothing was changed", count(f.stuck, "element"))
	}
	next := fmt.Sprintf("/jobs/%d?done=requeue-failed", ref.ID)
	if len(f.resubmitted) > 0 { // first, because it can be refused as a whole, and repeated
		if next, err = r.resubmitElements(source, f.resubmitted); err != nil {
			return err
		}
	}
	selection := core.JobSelection{Filter: core.JobFilter{States: statesWhere(failed)}}
	for _, index := range f.requeued {
		selection.Refs = append(selection.Refs, core.JobRef{ID: ref.ID, Index: &index})
	}
	if len(selection.Refs) > 0 {
		result, err := r.Caller.Client.Requeue(r.ctx, selection, false)
		if err = cmp.Or(err, refusalOf(result)); err != nil {
			return core.Errorf(core.KindOf(err), "%d of %s requeued, and %d submitted again: %w",
				result.Changed, count(f.Count(), "element"), len(f.resubmitted), err)
		}
	}
	r.console.cache.Invalidate()
	return r.redirect(next)
}

// resubmitElements returns the address of the new array. Its idempotency key is the same for a second click, and
// other users cannot guess it.
func (r *request) resubmitElements(source jobform.Source, indices []uint32) (string, error) {
	arrays, err := source.Elements(indices, r.Caller.Identity, r.Now)
	if err != nil {
		return "", err
	}
	job, secret := source.Components[0], cmp.Or(auth.Bearer(r.http), r.cookie(sessionCookie))
	for i := range arrays {
		markRerun(&arrays[i].Spec, job)
	}
	key := sha256.Sum256(fmt.Append(nil, secret, job.ArrayID, job.SubmittedAt.UnixNano(), indices))
	submitted, err := r.Caller.Client.Submit(r.ctx, fmt.Sprintf("%x", key), arrays)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("/jobs/%d?done=resubmit-failed", submitted.Jobs[0]), nil
}

// parseIndexLists reads what failedElements.Indices has written.
func parseIndexLists(text string) (contains func(index uint32) bool, _ error) {
	var sets []core.IndexSet
	for list := range strings.FieldsSeq(text) {
		array, err := core.ParseArray(list)
		if err != nil {
			return nil, err
		}
		sets = append(sets, array.Indices)
	}
	if len(sets) == 0 {
		return nil, core.Errorf(core.Invalid, "missing indices: name the failed elements, such as 1,5-7")
	}
	return func(index uint32) bool {
		return slices.ContainsFunc(sets, func(s core.IndexSet) bool { return s.Contains(index) })
	}, nil
}
