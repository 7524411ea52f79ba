package simulation

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/admit"
)

// enqueue passes a request's submissions through admission and queues them, or returns their refusal.
func (s *simulation) enqueue(ctx context.Context, a *arrival, jobs []core.Submission) (id core.JobID, refusal, err error) {
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	err = s.admit(ctx, a, jobs)
	var result core.Result
	if err == nil {
		result, err = s.apply(core.SubmitJobs{RequestKey: strconv.Itoa(a.first), Jobs: jobs, State: transaction.Changes()})
	}
	switch {
	case err == nil:
		return result.(core.Submitted).Jobs[0], nil, nil
	case core.CodeOf(err) == core.CodeOther && core.KindOf(err) == core.Internal:
		return 0, nil, err
	}
	return 0, err, nil
}

// admit has the steps of the API's Submit, except for those that concern the caller.
func (s *simulation) admit(ctx context.Context, a *arrival, jobs []core.Submission) error {
	view := s.store.View()
	for i := range jobs {
		admit.Normalize(view, &jobs[i])
		if err := cmp.Or(admit.CheckDeadline(&jobs[i].Spec, s.now), admit.CheckShards(view, &jobs[i].Spec)); err != nil {
			return err
		}
	}
	admit.ShareLeadersPayload(jobs)
	_, err := admit.Jobs(ctx, view, func(ctx context.Context, job *core.Submission) ([]string, error) {
		return s.applyAdmissionRules(ctx, a, job)
	}, jobs)
	return err
}

// contradicts reports whether an amended request has other resources than a recorded one, or another of its names.
func contradicts(amended, recorded *core.JobSpec) bool {
	differs := func(own, given string) bool { return given != "" && own != given }
	got, asked := cluster.Asked(amended, max(amended.Nodes, 1)), cluster.Asked(recorded, max(recorded.Nodes, 1))
	switch {
	case differs(amended.Partition, recorded.Partition), differs(amended.QOS, recorded.QOS), differs(amended.Account, recorded.Account):
		return true
	case recorded.TimeLimit != core.Unlimited && amended.TimeLimit != recorded.TimeLimit:
		return true
	case recorded.RequestsMemory() && got.MemoryMiB != asked.MemoryMiB:
		return true
	}
	return got.Nodes != asked.Nodes || got.CPUs != asked.CPUs || got.Gres != asked.Gres
}

// submissionsOf returns copies of a request's parts, with what the request and the simulation add.
func (s *simulation) submissionsOf(a *arrival) []core.Submission {
	r := a.request
	jobs := make([]core.Submission, len(r.Parts))
	for i, part := range r.Parts {
		jobs[i] = *part
		spec, terms := &jobs[i].Spec, *part.Spec.On()
		spec.UID, spec.Hold = s.arrivals.uidOf(spec), r.Held
		if spec.Origin != nil {
			spec.Origin = new(*spec.Origin)
		}
		if r.isInteractive { // its srun or salloc ends with its first attempt
			spec.Requeue, spec.NoRequeue = false, true
		}
		if !r.Begin.IsZero() {
			terms.Begin = r.Begin.Add(a.shift)
		}
		if i == 0 {
			terms.Dependencies, terms.AnyOf = s.dependenciesOf(r)
		}
		s.applyExemption(a, i, spec, &terms)
		noted := len(r.Jobs())
		if a.heldBack != nil { // its first try has counted
			noted = 0
		}
		if s.followDefaults(a, i, spec) && i == 0 {
			s.account.unknownDefaults += noted
		}
		s.chooseReservation(&terms, noted)
		s.assumeGroups(spec, &terms, noted)
		if spec.Terms = nil; part.Spec.Terms != nil || !terms.Empty() {
			spec.Terms = new(terms)
		}
		s.config.Operations.amend(spec)
	}
	if r.Array {
		jobs[0].Spec.Array = arrayOf(r)
	}
	if len(jobs) > 1 {
		core.JoinComponents(jobs)
	}
	return jobs
}

func arrayOf(r *Request) *core.ArraySpec {
	var ranges []core.IndexRange
	for i := range r.Runs {
		index, last := r.Runs[i].Index, len(ranges)-1
		if last >= 0 && ranges[last].Last+1 == index {
			ranges[last].Last = index
		} else {
			ranges = append(ranges, core.IndexRange{First: index, Last: index, Step: 1})
		}
	}
	indices, _ := core.NewIndexSet(ranges) // the state refuses an array without indices
	description := indices.String()
	return &core.ArraySpec{Indices: indices, MaxAtOnce: r.MaxAtOnce, Description: description[:min(len(description), core.MaxNameBytes)]}
}

// chooseReservation gives a job the period of its reservation that ends next. Without one, the job runs outside.
func (s *simulation) chooseReservation(terms *core.Terms, jobs int) {
	if terms.Reservation == "" {
		return
	}
	var next core.Reservation
	for _, r := range s.store.View().Rules().Spec().Reservations {
		named := r.Name == terms.Reservation || plainReservation(r.Name) == terms.Reservation
		if r = r.At(s.now); named && r.End.After(s.now) && (next.Name == "" || r.End.Before(next.End)) {
			next = r
		}
	}
	if terms.Reservation = next.Name; next.Name == "" {
		s.account.notes.Add("their reservations are unknown, so they run outside of one", jobs)
	}
}

// assumeGroups makes a user a member of the Unix groups that the job needs, unless the record has the groups.
func (s *simulation) assumeGroups(job *core.JobSpec, terms *core.Terms, jobs int) {
	rules := s.store.View().Rules()
	if terms.Groups != "" || len(rules.Groups()) == 0 {
		return
	}
	var groups []string
	for _, name := range job.Partitions() {
		if p, err := rules.Partition(cmp.Or(name, rules.Default().Name)); err == nil {
			groups = append(groups, p.Allow.Groups...)
		}
	}
	for _, r := range rules.Spec().Reservations {
		if r.Name == terms.Reservation {
			groups = append(groups, r.Groups...)
		}
	}
	if len(groups) > 0 {
		terms.Groups = strings.Join(slices.Compact(slices.Sorted(slices.Values(groups))), ",")
		s.account.notes.Add("Unix groups are not recorded, so their users count as members of those that their partitions allow", jobs)
	}
}

// refOf names one job of a request that was queued.
func (a *arrival) refOf(run *Execution) core.JobSelection {
	ref := core.JobRef{ID: a.id}
	if a.request.Array {
		ref.Index = &run.Index
	}
	return core.JobSelection{Refs: []core.JobRef{ref}}
}

// recordedUser is who cancels the jobs that were cancelled in the record.
const recordedUser = "its user"

// planCancellations makes one command of those of an instant, which are often thousands.
func (s *simulation) planCancellations(a *arrival) {
	for i := range a.request.Jobs() {
		run := &a.request.Runs[i]
		if run.Cancel.IsZero() {
			continue
		}
		at := max(s.nearestStep(run.Cancel.Sub(s.epoch)+a.shift), s.elapsed())
		if s.cancellations[at] == nil {
			s.timeline.add(at, func() error { return s.cancelDue(at) })
		}
		s.cancellations[at] = append(s.cancellations[at], a.refOf(run).Refs...)
	}
}

func (s *simulation) cancelDue(at time.Duration) error {
	due := core.JobSelection{Refs: s.cancellations[at]}
	delete(s.cancellations, at)
	_, err := s.apply(core.CancelJobs{JobSelection: due, By: recordedUser})
	return err
}

// planEarlierStarts starts the jobs that already ran at Workload.Start, at their recorded times and on their nodes.
func (s *simulation) planEarlierStarts(a *arrival) {
	for i := range a.request.Jobs() {
		if run := &a.request.Runs[i]; s.ranAtStart(run) {
			s.timeline.add(max(run.Started.Sub(s.epoch), s.elapsed()), func() error { return s.startAsRecorded(a, i) })
		}
	}
}

func (s *simulation) ranAtStart(run *Execution) bool {
	return !run.Started.IsZero() && run.Started.Before(s.workload.Start)
}

// startAsRecorded proposes a recorded start. If the nodes are unknown or Apply refuses them, the job goes to the head of
// the queue for the first cycle.
func (s *simulation) startAsRecorded(a *arrival, element int) error {
	plan := core.Plan{Policy: "record"}
	for offset := range a.request.Parts {
		run := &a.request.Runs[element+offset]
		nodes, _ := core.ExpandHosts(run.Nodes) // Apply refuses a start without nodes
		start := core.Start{Job: a.id + core.JobID(offset), Nodes: nodes}
		if a.request.Parts[offset].Spec.On().Partitions != "" && a.exemption&(fromList|fromNodes) == 0 {
			start.Partition = s.partitionFor(a, offset, run.Partition)
		}
		plan.Starts = append(plan.Starts, start)
	}
	result, err := s.Propose(context.Background(), core.ApplyPlan{Plan: plan})
	if planned, _ := result.(core.Planned); err == nil && len(planned.Started) > 0 {
		return nil
	}
	s.account.notes.Add("they ran at the start, but their nodes are unknown or taken, so the policy places them first", 1)
	if s.change != nil {
		s.change.misplaced = true
	}
	first := core.JobChanges{Priority: new(uint32(cluster.TopPriority))}
	_, err = s.apply(core.UpdateJobs{JobSelection: a.refOf(&a.request.Runs[element]), Changes: first, By: "simulation"})
	return err
}
