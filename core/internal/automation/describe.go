package automation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// millis returns a time in Unix milliseconds, and 0 for the zero time.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func (r *Runner) jobInfo(view *state.View, job *core.Job, now time.Time) *abi.JobInfo {
	isHeld := job.EndHeld()
	if isHeld {
		job = job.AsEnded()
	}
	rules, spec := view.Rules(), job.Spec
	size := cluster.Held(spec, job.Placements)
	if len(job.Placements) == 0 {
		size = cluster.Asked(spec, spec.Nodes)
	}
	billing, _ := rules.Billing(spec, &size)
	info := &abi.JobInfo{
		ID: uint64(job.ID), Attempt: job.Attempt, ArrayID: uint64(job.ArrayID), ArrayIndex: job.ArrayIndex,
		Elements: job.ArrayPending.Len(), Name: spec.Name, User: spec.User, UID: spec.UID, Account: spec.Account, QOS: spec.QOS,
		Partition: spec.Partition, Comment: spec.Comment, WorkDir: spec.WorkDir, Hints: spec.On().Hints,
		State: job.State.String(), Message: job.Message, ExitCode: job.ExitCode, Signal: job.Signal,
		CPUs: size.CPUs, MemoryMiB: size.MemoryMiB, GPUs: uint64(size.Gres.Count("gpu")), Billing: billing / 1000,
		Shards: uint64(size.Gres.Count(core.GresShard)), SharedMilliGPUs: size.SharedMilliGPUs,
		TimeSeconds: uint64(spec.TimeLimit / time.Second), RunSeconds: uint64(job.Accounted(now) / time.Second),
		Submitted: millis(job.SubmittedAt), Start: millis(job.StartedAt), End: millis(job.EndedAt),
		Reason: string(job.Reason), Held: job.Held != core.NotHeld, Interactive: job.Interactive && spec.On().HetOffset == 0,
		HetLeader: uint64(job.HetLeader()), NoRequeue: spec.NoRequeue, EndHeld: isHeld,
	}
	failure := job.Failed()
	info.FailedNode, info.Cause, info.Blamed = failure.Node, failure.Cause, failure.Blamed
	if first := failure.First; first.Node != "" {
		info.FirstFailure = &abi.TaskFailure{
			Step: uint32(first.Step), Task: first.Task, Node: first.Node, At: millis(first.At), ExitCode: first.ExitCode, Signal: first.Signal,
		}
	}
	if job.State == core.JobPending && spec.On().Partitions != "" {
		info.Partitions = spec.Partitions()
	}
	if r.reads(abi.InputRequests) {
		info.Request = new(plugin.Submission(&core.Submission{Spec: *spec}))
	}
	if r.reads(abi.InputBudgets) {
		info.Charge = plugindata.Charge(rules, job)
	}
	if path := slices.Collect(rules.AccountPath(spec.Account)); len(path) > 1 {
		info.Parents = path[1:]
	}
	info.Nodes = append(info.Nodes, job.NodeNames()...)
	if job.State.Terminal() && job.Usage != (core.Usage{}) {
		info.Measured, info.CPUMilliseconds = info.End, uint64(job.Usage.CPUTime.Milliseconds())
		info.MemoryBytes = job.Usage.MaxRSS
	}
	return info
}

func (r *Runner) measuredInfo(view *state.View, job *core.Job, now time.Time) *abi.JobInfo {
	info := r.jobInfo(view, job, now)
	if r.Measurements != nil {
		at, cpu, memory, values := r.Measurements.MeasureJob(job)
		info.Measured, info.CPUMilliseconds, info.MemoryBytes, info.Values = millis(at), uint64(cpu.Milliseconds()), memory, values
	}
	return info
}

func (r *Runner) nodeInfo(view *state.View, node *core.Node, now time.Time) *abi.NodeInfo {
	info := &abi.NodeInfo{
		Name: node.Name, CPUs: node.Capacity.CPUs, GPUs: node.Capacity.Gres.Count("gpu"), Down: node.Down, Reason: node.Why(),
		Power: string(node.Power.State), Wanted: view.Wanted(node), RebootDue: node.Power.Reboot.By != "" && node.Power.State == "",
		Cloud: view.Rules().IsCloud(node.Name), SetDown: node.SetDown, Agent: node.Agent,
		CommandPending: node.Power.Call != "" && view.CommandCall(node.Power.Call) != nil,
	}
	info.PowerSince = r.powerSince(node, info.CommandPending, now)
	if request := node.Power.Request; request != core.PowerResume {
		info.PowerRequest = string(request)
	}
	info.Partitions = view.Rules().PartitionsOf(node)
	if node.Drain {
		info.DrainedBy = cmp.Or(node.DrainedBy, "unknown")
	}
	for _, objection := range node.Objections {
		info.Unhealthy = append(info.Unhealthy, objection.Check)
	}
	info.Failing = info.Unhealthy
	if verdicts, known := r.Measurements.(Verdicts); known {
		info.Failing = verdicts.FailingChecks(node.Name)
	}
	for _, check := range slices.Concat(info.Unhealthy, info.Failing) {
		if slot := view.PluginSlot(core.PluginCheck, check); slot != nil && slot.Active != nil {
			interval := time.Duration(slot.Active.Routine.WithDefaults().Interval)
			info.CheckSeconds = max(info.CheckSeconds, int64(interval/time.Second))
		}
	}
	info.Closed = r.closingChecks(view, node, info.Failing)
	if node.Jobs == 0 {
		info.IdleSince = r.idle.of(node)
	} else {
		for job := range view.JobsOn(node.Name) {
			info.Jobs = append(info.Jobs, uint64(job.ID))
		}
	}
	if r.Measurements != nil {
		info.Values = r.Measurements.NodeValues(node.Name)
	}
	return info
}

// closingChecks returns those of the checks that object to a node or fail there which do not find it broken.
func (r *Runner) closingChecks(view *state.View, node *core.Node, failing []string) (checks []string) {
	for _, objection := range node.Objections {
		if onlyCloses(view, objection.Check, objection.Closed) {
			checks = append(checks, objection.Check)
		}
	}
	results, known := r.Measurements.(Results)
	if !known || len(failing) == 0 {
		return checks
	}
	for _, report := range results.FailedRuns(node.Name) {
		if node.Objection(report.Check) == nil && onlyCloses(view, report.Check, report.Closed) {
			checks = append(checks, report.Check)
		}
	}
	return checks
}

// powerSince returns the time from which the deadline of a node's power step runs. That is when its command began, but
// a node cannot finish powering down before its command has ended.
func (r *Runner) powerSince(node *core.Node, pending bool, now time.Time) int64 {
	since, state := millis(node.Power.Since), node.Power.State
	if state == "" || state == core.PoweredDown {
		return since
	}
	id, began := node.Power.Call, time.Time{}
	if r.Runs != nil {
		id, began = r.Runs.Began(node.Name)
	}
	if pending && (id != node.Power.Call || state == core.PoweringDown) {
		return now.UnixMilli()
	}
	since = max(since, millis(began), millis(r.idle.began)) // only a leader can complete a step
	return r.startOf(node.Name, powerStep{state, id, since}, now)
}

// idleTimes knows when each node last had a job. That changes too often for the log, so a new runner counts from its
// own start, or from the end of the leader's last stall.
type idleTimes struct {
	began time.Time
	ended map[string]int64
}

func (t *idleTimes) begin(now time.Time) {
	if t.ended == nil {
		t.began, t.ended = now, map[string]int64{}
	}
}

func (t *idleTimes) note(job *core.Job, at time.Time) {
	for i := range job.Placements {
		t.ended[job.Placements[i].Node] = at.UnixMilli()
	}
}

func (t *idleTimes) of(node *core.Node) int64 {
	return max(millis(t.began), t.ended[node.Name], millis(node.Power.Since), millis(node.ChangedAt), millis(node.RegisteredAt))
}
