package trial

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// streamStep is one call of the synthetic stream. Its request has all inputs, and can refer to the tagged actions of
// earlier calls.
type streamStep struct {
	name    string
	request func(tagged []abi.Action) abi.AutomationRequest
}

// streamSteps returns two days of a cluster, with every kind of event. The last step has the given size.
func streamSteps(nodeCount, jobCount int) (steps []streamStep) {
	now := synthetic.Now
	add := func(name string, after time.Duration, r abi.AutomationRequest, outcomes func([]abi.Action) []abi.Event) {
		now += after.Milliseconds()
		r.Now, r.Allowances = now, []abi.Allowance{{Account: "lab", Resource: abi.ResourceCPU, Left: 3600}}
		steps = append(steps, streamStep{name, func(tagged []abi.Action) abi.AutomationRequest {
			if outcomes != nil {
				r.Events = outcomes(tagged)
			}
			for i := range r.Events {
				r.Events[i].At = r.Now
			}
			return r
		}})
	}
	send := func(name string, events ...abi.Event) {
		add(name, time.Minute, abi.AutomationRequest{Events: events}, nil)
	}
	timer := func(name string, after time.Duration) {
		nodes, running := syntheticCluster(4, 1, now+after.Milliseconds())
		pending := []abi.JobInfo{*syntheticJob(20, "PENDING", "", now)}
		add(name, after, abi.AutomationRequest{Timer: true, Nodes: nodes, Running: running, Pending: pending}, nil)
	}
	job := func(kind string, id uint64, state string) abi.Event {
		return abi.Event{Kind: kind, Job: syntheticJob(id, state, "n1", now+time.Minute.Milliseconds())}
	}
	node := func(kind string, n abi.NodeInfo) abi.Event {
		n.CPUs, n.GPUs, n.Partitions = 64, 4, []string{"default"}
		e := abi.Event{Kind: kind, Node: &n, Reason: n.Reason}
		if synthetic.EventInput(kind) == abi.InputHealth {
			e.Check = "gpu"
		}
		return e
	}

	add("an empty cluster", 0, abi.AutomationRequest{Timer: true}, nil)
	send("a node registers", node(abi.EventNodeUp, abi.NodeInfo{Name: "n1", IdleSince: now}))
	send("jobs start", job(abi.EventSubmitted, 1, "PENDING"), job(abi.EventStarted, 1, "RUNNING"),
		job(abi.EventStarted, 2, "RUNNING"))
	send("jobs end", job(abi.EventEnded, 2, "COMPLETED"), job(abi.EventEnded, 3, "CANCELLED"))
	timer("an hour later", time.Hour)
	send("jobs fail on one node", job(abi.EventEnded, 4, "FAILED"), job(abi.EventEnded, 5, "FAILED"),
		job(abi.EventEnded, 6, "FAILED"))
	send("ends are held open", job(abi.EventEnding, 7, "COMPLETED"), job(abi.EventEnding, 8, "OUT_OF_MEMORY"))
	send("a health check fails", node(abi.EventUnhealthy,
		abi.NodeInfo{Name: "n1", Jobs: []uint64{1}, Unhealthy: []string{"gpu"}, Reason: "3 of 4 GPUs found"}))
	send("a node goes down", node(abi.EventNodeDown, abi.NodeInfo{Name: "n1", Down: true, Reason: "not responding"}),
		job(abi.EventRequeued, 1, "NODE_FAIL"))
	send("the node returns", node(abi.EventNodeUp, abi.NodeInfo{Name: "n1", IdleSince: now}),
		node(abi.EventHealthy, abi.NodeInfo{Name: "n1", IdleSince: now}))
	send("an operator drains a node", node(abi.EventDrained, abi.NodeInfo{Name: "n2", DrainedBy: "root", Reason: "repair"}),
		node(abi.EventResumed, abi.NodeInfo{Name: "n3", IdleSince: now}))
	send("a job waits for a node", node(abi.EventPower, abi.NodeInfo{Name: "n4", Power: abi.PoweredDown, PowerSince: now}),
		node(abi.EventWanted, abi.NodeInfo{Name: "n4", Power: abi.PoweredDown, PowerSince: now, Wanted: true}))
	add("commands fail", time.Minute, abi.AutomationRequest{},
		outcomes(abi.Event{Kind: abi.EventResult, ExitCode: -1, Reason: "timed out"}))
	add("commands succeed", time.Minute, abi.AutomationRequest{}, outcomes(abi.Event{Kind: abi.EventResult, Output: "ok\n"}))
	add("actions are refused", time.Minute, abi.AutomationRequest{},
		outcomes(abi.Event{Kind: abi.EventRefused, Reason: "it no longer applies"}))
	timer("a day later", 24*time.Hour)

	const gap = 24 * time.Hour
	large := abi.AutomationRequest{Timer: true, Behind: true, More: true}
	large.Nodes, large.Running = syntheticCluster(nodeCount, jobCount, now+gap.Milliseconds())
	for i := range min(jobCount, abi.MaxPending) {
		large.Pending = append(large.Pending, *syntheticJob(uint64(2*jobCount+1000+i), "PENDING", "", now))
	}
	for i := range abi.MaxEvents {
		ended := syntheticJob(uint64(jobCount+100+i), "COMPLETED", "n1", now+gap.Milliseconds())
		large.Events = append(large.Events, abi.Event{Kind: abi.EventEnded, Job: ended})
	}
	add("a large cluster, after lost events", gap, large, nil)
	return steps
}

// outcomes returns a function that gives each tagged action an event like e. The first event has a tag that the
// automation has not used, as after an upgrade.
func outcomes(e abi.Event) func([]abi.Action) []abi.Event {
	return func(tagged []abi.Action) []abi.Event {
		events := []abi.Event{e}
		events[0].Tag = "unknown"
		for _, action := range tagged {
			if len(events) < abi.MaxEvents && (e.Kind == abi.EventRefused || action.Command != "") {
				next := e
				next.Tag, next.Nodes = action.Tag, action.Nodes
				events = append(events, next)
			}
		}
		return events
	}
}

// syntheticCluster returns nodes of which the first half run the jobs. The others have always been idle, and every
// tenth job, from the first, uses no CPU.
func syntheticCluster(nodeCount, jobCount int, now int64) (nodes []abi.NodeInfo, running []abi.JobInfo) {
	for i := range max(nodeCount, 1) {
		nodes = append(nodes, abi.NodeInfo{
			Name: fmt.Sprint("n", i+1), Partitions: []string{"default"}, CPUs: 64, GPUs: 4,
			IdleSince: synthetic.Now,
		})
	}
	for i := range jobCount {
		node := &nodes[i%max(nodeCount/2, 1)]
		job := syntheticJob(uint64(i+1), "RUNNING", node.Name, now)
		if job.Measured = now; i%10 != 0 {
			job.CPUMilliseconds = job.CPUs * uint64(now-job.Start)
		}
		node.Jobs, node.IdleSince, running = append(node.Jobs, job.ID), 0, append(running, *job)
	}
	return nodes, running
}

// syntheticJob returns a job in a state. A cancelled one has never started.
func syntheticJob(id uint64, state, node string, now int64) *abi.JobInfo {
	job := &abi.JobInfo{
		ID: id, Name: "sim", User: "ada", UID: 1000, Account: "lab", Partition: "default", WorkDir: "/home/ada",
		State: state, CPUs: 4, MemoryMiB: 8000, GPUs: 1, Billing: 4, TimeSeconds: 3 * 86_400, Submitted: synthetic.Now,
		Request: &abi.Submission{JobName: "sim", Partition: "default", Nodes: 1, Tasks: 1, CPUsPerTask: 4, MemoryMiB: 8000},
	}
	if state == "PENDING" {
		job.Reason = "Resources"
	}
	if state != "PENDING" && state != "CANCELLED" {
		job.Attempt, job.Nodes, job.Start = 1, []string{node}, synthetic.Now+time.Minute.Milliseconds()
		job.RunSeconds = uint64(now-job.Start) / 1000
	}
	if state != "PENDING" && state != "RUNNING" {
		job.End, job.Measured, job.CPUMilliseconds = now, now, job.CPUs*job.RunSeconds*1000
	}
	if state == "FAILED" {
		job.ExitCode = 1
	}
	return job
}
