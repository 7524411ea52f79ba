package automation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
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

func jobInfo(rules *cluster.Rules, job *core.Job, now time.Time) *abi.JobInfo {
	spec := job.Spec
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
		Shards:      uint64(size.Gres.Count(core.GresShard)),
		TimeSeconds: uint64(spec.TimeLimit / time.Second), RunSeconds: uint64(max(job.Ran(now), 0) / time.Second),
		Submitted: millis(job.SubmittedAt), Start: millis(job.StartedAt), End: millis(job.EndedAt),
	}
	if path := slices.Collect(rules.AccountPath(spec.Account)); len(path) > 1 {
		info.Parents = path[1:]
	}
	for i := range job.Placements {
		info.Nodes = append(info.Nodes, job.Placements[i].Node)
	}
	if job.State.Terminal() && job.Usage != (core.Usage{}) {
		info.Measured, info.CPUMilliseconds = info.End, uint64(job.Usage.CPUTime.Milliseconds())
		info.MemoryBytes = job.Usage.MaxRSS
	}
	return info
}

func (r *Runner) measuredInfo(view *state.View, job *core.Job, now time.Time) *abi.JobInfo {
	info := jobInfo(view.Rules(), job, now)
	if r.Measurements != nil {
		at, cpu, memory, values := r.Measurements.MeasureJob(job)
		info.Measured, info.CPUMilliseconds, info.MemoryBytes, info.Values = millis(at), uint64(cpu.Milliseconds()), memory, values
	}
	return info
}

func (r *Runner) nodeInfo(view *state.View, node *core.Node) *abi.NodeInfo {
	info := &abi.NodeInfo{
		Name: node.Name, CPUs: node.Capacity.CPUs, GPUs: node.Capacity.Gres.Count("gpu"), Down: node.Down, Reason: node.Why(),
		Power: string(node.Power.State), PowerSince: millis(node.Power.Since), Wanted: node.Power.Wanted,
		RebootDue: node.Power.Reboot.By != "" && node.Power.State == "",
	}
	if state := node.Power.State; state != "" && state != core.PoweredDown { // only a leader can complete these
		info.PowerSince = max(info.PowerSince, millis(r.idle.began))
	}
	rules := view.Rules()
	for i := range rules.Spec().Partitions {
		name := rules.Spec().Partitions[i].Name
		if partition, err := rules.Partition(name); err == nil && rules.Has(partition, node) {
			info.Partitions = append(info.Partitions, name)
		}
	}
	if node.Drain {
		info.DrainedBy = cmp.Or(node.DrainedBy, "unknown")
	}
	for _, objection := range node.Objections {
		info.Unhealthy = append(info.Unhealthy, objection.Check)
	}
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
