package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// applyPlan admits the starts that still fit, one after another, then has jobs make way, and notes
// why the rest waits. The plan was made from an older state, by a plugin nobody need trust.
func (e *entry) applyPlan(plan core.Plan) core.Planned {
	var planned core.Planned
	defer func() { e.nodesInUse, e.runSeconds, e.holdings = nil, nil, nil }()
	refuse := func(err error) {
		if err != nil {
			planned.Refused = append(planned.Refused, err.Error())
		}
	}
	for starts := plan.Starts; len(starts) > 0; {
		if n := e.leadingComponents(len(starts), func(i int) core.JobID { return starts[i].Job }); n > 0 {
			parts := make([]core.Preempt, n)
			for i := range parts {
				parts[i].Start = starts[i]
			}
			refuse(e.startComponents(parts, &plan, &planned))
			starts = starts[n:]
			continue
		}
		undo, err := e.adapt(starts[0])
		if err == nil {
			err = e.admits(starts[0])
		}
		if err == nil {
			planned.Started = append(planned.Started, e.start(starts[0], &plan))
		}
		refuse(err)
		undo()
		starts = starts[1:]
	}
	for preempts := plan.Preempts; len(preempts) > 0; {
		if n := e.leadingComponents(len(preempts), func(i int) core.JobID { return preempts[i].Job }); n > 0 {
			refuse(e.startComponents(preempts[:n], &plan, &planned))
			preempts = preempts[n:]
			continue
		}
		undo, err := e.adapt(preempts[0].Start)
		if err == nil {
			err = e.preempt(preempts[:1], &plan, &planned)
		}
		refuse(err)
		undo()
		preempts = preempts[1:]
	}
	for _, id := range plan.Expired {
		e.expire(id)
	}
	for _, accrual := range plan.Accruals {
		e.accrue(accrual)
	}
	for _, wait := range plan.Waits {
		e.wait(wait)
	}
	for i := range plan.Promises {
		e.promise(&plan.Promises[i])
	}
	return planned
}

// accrue stops or starts the age of a record, if it is still pending.
func (e *entry) accrue(a core.Accrual) {
	if job := e.job(a.Job); job != nil && job.State == core.JobPending && job.Paused().NotAccruing != a.Stops {
		pause := job.Paused()
		pause.NotAccruing, pause.Accrues = a.Stops, e.at
		e.editJob(a.Job).SetPause(pause)
	}
}

// promise notes when and where a record is to start at the latest, if it still waits.
func (e *entry) promise(p *core.Promise) {
	job := e.job(p.Job)
	if p.Nodes != "" && job != nil && job.State == core.JobPending {
		tablePromises.put(e.txn, p)
		return
	}
	tablePromises.removeAll(e.txn, numberKey(uint64(p.Job)))
}

// admits returns why the start may not happen now, in a sentence, or nil.
func (e *entry) admits(start core.Start) error {
	if err := e.mayStart(start); err != nil {
		return err
	}
	job := e.job(start.Job)
	for i, need := range e.needs(job.Spec, start) {
		if e.sharesCPUs(start.Nodes[i], job.Spec.Partition, e.rules.JobsPerCPU(job.Spec), need.CPUs) {
			need.CPUs = 0
		}
		if err := e.nodeAdmits(start.Nodes[i], need, job.Spec); err != nil {
			return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
		}
		if start.GPUs == nil {
			continue
		}
		if _, fits := need.OnGPU(start.GPUs[i], e.node(start.Nodes[i]).Free()); !fits {
			return core.Refuse(core.Conflict, "plan_gpu_full", job.DisplayID(), start.Nodes[i])
		}
	}
	if err := e.permits(job, start); err != nil {
		return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
	}
	if err := e.exceedsPartitionCPUs(job, start); err != nil {
		return core.Refuse(core.Conflict, "in_job", job.DisplayID(), err)
	}
	return e.sharesNodes(job, start.Nodes)
}

// mayStart returns why the start may not happen now whatever the nodes have free, or nil.
func (e *entry) mayStart(start core.Start) error {
	job := e.job(start.Job)
	switch {
	case job == nil:
		return core.Refuse(core.NotFound, "job_unknown", start.Job)
	case job.State != core.JobPending:
		return core.Refuse(core.Conflict, "not_pending", job.DisplayID(), job.State)
	case job.Held != core.NotHeld:
		return core.Refuse(core.Conflict, "plan_job_held", job.DisplayID())
	case e.arrayFull(job):
		return core.Refuse(core.Conflict, "plan_array_limit", job.ArrayID)
	case uint64(len(start.Nodes)) < uint64(job.Spec.Nodes), uint64(len(start.Nodes)) > uint64(job.Spec.MostNodes()):
		return core.Refuse(core.Invalid, "plan_node_count", job.DisplayID(), job.Spec.Nodes, len(start.Nodes))
	}
	if err := e.timely(job); err != nil {
		return err
	}
	if twice, ok := repeated(start.Nodes); ok {
		return core.Refuse(core.Invalid, "plan_node_twice", job.DisplayID(), twice)
	}
	if start.GPUs != nil && (len(start.GPUs) != len(start.Nodes) || job.Spec.Exclusive) {
		return core.Refuse(core.Invalid, "plan_gpus_invalid", job.DisplayID())
	}
	if start.Shares != nil {
		split, flexible := cluster.SplitOf(job.Spec)
		if !flexible || len(start.Shares) != len(start.Nodes) || !split.Allows(start.Shares) {
			return core.Refuse(core.Invalid, "plan_shares_invalid", job.DisplayID())
		}
	}
	return nil
}

// arrayFull reports whether an array's %limit forbids to start another of its jobs. An
// element that was queued again may outlive the record that counts, so that its like
// have to be counted one by one.
func (e *entry) arrayFull(job *core.Job) bool {
	if job.ArrayMaster() || job.Spec.Array == nil || job.Spec.Array.MaxAtOnce == 0 {
		return job.Startable() == 0
	}
	if master := e.job(job.ArrayID); master != nil && master.ArrayMaster() && !master.State.Terminal() {
		limit := master.Spec.Array.MaxAtOnce
		return limit > 0 && master.ArrayRunning >= limit
	}
	e.flush()
	running := uint32(0)
	for element := range e.tables.jobs.ofArray(job.ArrayID) {
		if element.State.Allocated() {
			running++
		}
	}
	return running >= job.Spec.Array.MaxAtOnce
}

// needs returns what a start takes on each of its nodes.
func (e *entry) needs(spec *core.JobSpec, start core.Start) (needs []core.Resources) {
	if count := uint32(len(start.Nodes)); !e.has(feature.Shares) {
		needs = slices.Repeat([]core.Resources{spec.PerNode(count)}, int(count))
	} else {
		needs = spec.Needs(count, start.Shares)
	}
	if on := spec.On(); on.Layout.HoldsCores() || on.UncountedMemory {
		for i, name := range start.Nodes {
			if node := e.node(name); node != nil {
				needs[i] = spec.Charged(needs[i], node.ThreadsPerCore())
			}
		}
	}
	return needs
}

func (e *entry) nodeAdmits(name string, need core.Resources, spec *core.JobSpec) error {
	node := e.node(name)
	switch {
	case node == nil:
		return core.Refuse(core.NotFound, "node_not_found", name)
	case !node.Schedulable():
		return core.Refuse(core.Conflict, "node_state_conflict", name, node.State())
	case spec.StartsAlone() && node.Jobs > e.toleratedJobs(name, spec):
		return core.Refuse(core.Conflict, "node_not_exclusive", name, node.Jobs)
	case !need.FitsIn(node.Free()):
		return core.Refuse(core.Conflict, "node_full", name, node.Free(), need)
	}
	return nil
}

// sharesCPUs reports whether a job that finds too few idle CPUs on a node may take them from those in use.
func (e *entry) sharesCPUs(name, partition string, perCPU, cpus uint32) bool {
	node := e.node(name)
	if perCPU == 0 || node == nil || cpus <= node.Free().CPUs {
		return false
	}
	e.flush()
	return cpus <= cluster.SharedCPUsOf(node, partition, e.tables.jobs.on(name)).Most(perCPU)
}

// repeated returns a name that is in the list twice.
func repeated(names []string) (string, bool) {
	if len(names) < 2 {
		return "", false
	}
	seen := make(map[string]struct{}, len(names))
	for _, name := range names {
		if _, ok := seen[name]; ok {
			return name, true
		}
		seen[name] = struct{}{}
	}
	return "", false
}

// start gives an admitted job its nodes.
func (e *entry) start(start core.Start, plan *core.Plan) core.JobID {
	job := e.job(start.Job)
	if job.ArrayMaster() {
		job = e.takeElement(job.ID, job.ArrayPending.First())
	} else {
		job = e.editJob(job.ID)
	}
	e.transition(job, core.JobRunning)
	clearReason(job)
	job.Awaits = nil
	endRecovery(job)
	e.happened = append(e.happened, job.ID)
	e.limitByDeadline(job)
	job.Attempt = max(job.Attempt, e.restores*core.AttemptsBetweenRestores) + 1
	job.Placed = &core.Placer{Policy: plan.Policy, Cycle: plan.Cycle, JobsPerCPU: e.rules.JobsPerCPU(job.Spec)}
	job.StartedAt = e.at
	job.Placements = e.placements(job.Spec, start)
	held := cluster.Held(job.Spec, job.Placements)
	e.drawOnAllowances(job.Spec, &held, 1)
	if size, weighted := e.rules.Billing(job.Spec, &held); weighted && e.has(feature.Shares) {
		job.Placed.Billing, job.Placed.Weighted = size/1000, true
	}
	for _, placement := range job.Placements {
		node := e.editNode(placement.Node)
		node.Allocated = node.Allocated.Plus(placement.Resources)
		node.Jobs++
		node.Power.Wanted = false
	}
	e.countRunning(job, +1)
	e.account.take(e.takesOf(job))
	if e.nodesInUse != nil {
		e.nodesInUse.Add(e.classes.Of(e.rules, job.Spec), job.Placements)
	}
	if e.runSeconds != nil {
		e.runSeconds.Add(e.classes.Of(e.rules, job.Spec), job, e.at)
	}
	if e.holdings != nil {
		e.rules.Hold(e.holdings, job)
	}
	e.charge(job, starts)
	if job.Spec.On().ExclusiveUser {
		e.flush() // later starts must see who owns its nodes
	}
	return job.ID
}

// placements returns what a job gets on nodes that can hold it.
func (e *entry) placements(spec *core.JobSpec, start core.Start) []core.Placement {
	count := uint32(len(start.Nodes))
	placements, uneven := make([]core.Placement, count), spec.TasksPerGres() > 0
	for i, need := range e.needs(spec, start) {
		free := e.node(start.Nodes[i]).Free()
		placements[i] = core.Placement{Node: start.Nodes[i], Resources: spec.Takes(need, free)}
		if start.GPUs != nil {
			if chosen, fits := need.OnGPU(start.GPUs[i], free); fits {
				placements[i].Gres, placements[i].Shards = chosen.Gres, chosen.Shards
			}
		}
		uneven = uneven || start.Shares != nil && start.Shares[i].Tasks != spec.EvenShare(uint32(i), count).Tasks
	}
	for i := uint32(0); uneven && i < count; i++ {
		if placements[i].Tasks = spec.EvenShare(i, count).Tasks; start.Shares != nil {
			placements[i].Tasks = start.Shares[i].Tasks
		}
	}
	return placements
}

// wait notes why a record still waits, unless it has started, ended or knows already.
func (e *entry) wait(wait core.Wait) {
	job := e.job(wait.Job)
	message, coded := e.worded(cmp.Or(wait.Coded, core.Text(wait.Message)))
	reason := core.Reason(shorten(string(wait.Reason), maxReasonBytes))
	if job == nil || job.State != core.JobPending || job.Held != core.NotHeld {
		return
	}
	if job.Reason == reason && job.Coded == coded && (coded != core.Message{} || job.Message == message) {
		return
	}
	if _, known := job.Earliest(); !known {
		return // its dependencies say why
	}
	job = e.editJob(wait.Job)
	job.Reason, job.Message, job.Coded = reason, message, coded
	shareReason(job, e.job(job.ID-1))
}
