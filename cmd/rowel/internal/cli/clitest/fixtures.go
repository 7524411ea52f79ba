package clitest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Populated is a controller with a job of each kind, two nodes and a status.
func (p Program) Populated(t *testing.T) *FakeAPI {
	t.Helper()
	f := p.NewFakeAPI(t)
	f.Jobs = []*core.Job{RunningJob(), PendingArray(), FailedElement()}
	f.Nodes = []*core.Node{MixedNode(), DrainedNode()}
	f.ClusterStatus = LeaderStatus()
	f.Members = fourMembers()
	return f
}

// WithNodeStates returns a controller with a node in each of the states mixed (n1), drained (n2), idle (n3 and the
// smaller n10), down (n4), reserved (n5), under maintenance (n6) and completing (n7).
func (p Program) WithNodeStates(t *testing.T) *FakeAPI {
	f := p.Populated(t)
	f.Nodes[0].Capacity.Gres, f.Nodes[0].Allocated.Gres = "gpu:a100:4,nic:1", "gpu:a100:1"
	f.Nodes[1].DrainReason = "fan|disk\n"
	for _, name := range strings.Fields("n10 n3 n4 n5 n6 n7") {
		f.Nodes = append(f.Nodes, &core.Node{Name: name, Capacity: core.Resources{CPUs: 64, MemoryMiB: 1000}})
	}
	f.Nodes[2].Capacity.CPUs, f.Nodes[4].Down, f.Nodes[7].Jobs = 8, true, 1
	f.Jobs[0].State, f.Jobs[0].Placements = core.JobCompleting, []core.Placement{{Node: "n7"}}
	f.loads = map[string]*wire.NodeLoad{"n3": {LoadAverage: 0.5, FreeMemoryMib: 700}, "n10": {LoadAverage: 12}}
	period := fmt.Sprintf(`"start": %q, "end": %q`,
		Now.Format(time.RFC3339), Now.Add(time.Hour).Format(time.RFC3339))
	f.Spec = fmt.Appendf(nil, `{
		"partitions": [{"name": "long_running", "nodes": "n1", "max_time": "48h"}, {"name": "main", "default": true}],
		"reservations": [
			{"name": "class", "nodes": "n5", "users": ["ann"], %s}, {"name": "repair", "nodes": "n6", "maintenance": true, %[1]s}
		]
	}`, period)
	return f
}

// Accounted returns a controller with a running job 7, an array 12 and job 20, which its owner cancelled.
func (p Program) Accounted(t *testing.T) *FakeAPI {
	f := p.Populated(t)
	running, cancelled := f.Jobs[0], EndedJob(core.JobCancelled, 0, 15)
	running.Placements[0].Gres, running.Placements[1].Gres = "gpu:a100:1", "gpu:a100:2"
	running.Spec.Terms = &core.Terms{Constraint: "[ib|eth]&nvme", WCKey: "key"}
	cancelled.ID, cancelled.CancelledBy, cancelled.Spec.UID = 20, "alice", 1234567
	cancelled.Spec.Name, cancelled.Spec.Comment = "a|b\nc", "x,y\x1b"
	cancelled.Usage = core.Usage{CPUTime: 2 * time.Hour, MaxRSS: 1 << 30}
	f.Jobs = append(f.Jobs, cancelled)
	f.Payload = &core.Payload{Script: []byte("#!/bin/sh\n"), Environment: []string{"A=1", "B=2"}}
	return f
}

// RunningJob returns job 7, which runs on n1 and n2.
func RunningJob() *core.Job {
	return &core.Job{
		ID: 7, Spec: &core.JobSpec{
			Name: "train", User: "alice", UID: 1000, GID: 100, Partition: "main", Comment: "fold 1",
			Nodes: 2, Tasks: 4, CPUsPerTask: 2, MemoryMiB: 2048, TimeLimit: 90 * time.Minute,
			WorkDir: "/home/alice", Output: "slurm-%j.out",
		},
		State: core.JobRunning, Priority: core.BasePriority, Attempt: 1,
		Placements: []core.Placement{
			{Node: "n1", Resources: core.Resources{CPUs: 4, MemoryMiB: 2048}},
			{Node: "n2", Resources: core.Resources{CPUs: 4, MemoryMiB: 2048}},
		},
		Placed:      &core.Placer{Policy: "backfill@1.0.0", Cycle: 42},
		SubmittedAt: Now.Add(-2 * time.Hour), StartedAt: Now.Add(-time.Hour - 5*time.Second),
	}
}

// PendingArray returns the pending elements of array 12.
func PendingArray() *core.Job {
	array, err := core.ParseArray("4-7%2")
	if err != nil {
		panic(err)
	}
	return &core.Job{
		ID: 12, Spec: &core.JobSpec{
			Name: "sweep", User: "bob", UID: 1001, GID: 100, Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 64, Nice: 100,
			WorkDir: "/home/bob", Output: "slurm-%A_%a.out", Array: array,
		},
		State: core.JobPending, Reason: core.ReasonResources, Message: "64 CPUs are not free on one node", Priority: core.BasePriority - 100,
		ArrayID: 12, ArrayPending: array.Indices, SubmittedAt: Now.Add(-time.Minute),
	}
}

// FailedElement returns element 3 of array 12, which a signal killed.
func FailedElement() *core.Job {
	return &core.Job{
		ID: 13, Spec: PendingArray().Spec, State: core.JobFailed, Reason: core.ReasonRaisedSignal, Priority: core.BasePriority - 100, Attempt: 1,
		ArrayID: 12, ArrayIndex: 3, Signal: 9,
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 64}}}, Placed: &core.Placer{Policy: "backfill@1.0.0", Cycle: 41},
		SubmittedAt: Now.Add(-time.Minute), StartedAt: Now.Add(-50 * time.Second), EndedAt: Now.Add(-8 * time.Second),
	}
}

// EndedJob returns job 7 after its end.
func EndedJob(state core.JobState, exitCode, signal int32) *core.Job {
	j := RunningJob()
	j.State, j.ExitCode, j.Signal, j.EndedAt = state, exitCode, signal, Now
	return j
}

// MixedNode returns node n1, which is partly allocated.
func MixedNode() *core.Node {
	return &core.Node{
		Name: "n1", Address: "10.0.0.1", Labels: map[string]string{"rack": "r1", "disk": "nvme"},
		Capacity: core.Resources{CPUs: 64, MemoryMiB: 262144}, Allocated: core.Resources{CPUs: 4, MemoryMiB: 2048}, Jobs: 1,
		Agent: "a1", Version: "v1.0.0", OS: "linux 6.18.0 amd64", RegisteredAt: Now.Add(-notation.Day), ChangedAt: Now.Add(-notation.Day),
	}
}

// DrainedNode returns node n2, which is drained.
func DrainedNode() *core.Node {
	return &core.Node{
		Name: "n2", Address: "10.0.0.2", Capacity: core.Resources{CPUs: 64, MemoryMiB: 262144}, Agent: "a2", Version: "v1.0.0",
		Drain: true, DrainReason: "replacing the fan", DrainedBy: "root", RegisteredAt: Now.Add(-notation.Day), ChangedAt: Now.Add(-time.Hour),
	}
}

// LeaderStatus returns the status that a leader reports.
func LeaderStatus() *wire.StatusResponse {
	return &wire.StatusResponse{
		Cluster: "prod", ClusterId: "c0ffee", Name: "ctl-1", Version: "v1.0.0", Live: "ok", Ready: "ok", Role: "leader",
		Term: 3, LastIndex: 120, CommitIndex: 120, AppliedIndex: 119, SnapshotIndex: 100, Leader: "ctl-1",
		Members: fourMembers(),
		Jobs:    map[string]uint32{"COMPLETED": 5, "PENDING": 2, "RUNNING": 1},
		Nodes:   map[string]uint32{"IDLE": 1, "DOWN": 1},
		Policy: &wire.PolicyStatus{
			Name: "backfill", Version: "1.0.0", Sha256: "0123456789abcdef0123456789abcdef", Cycles: 42, Fallbacks: 1, Strikes: 1,
			LastFault: "missed its deadline of 5s", LastCycleSeconds: 0.00123,
		},
		Warnings:  []string{"insecure = true: nothing is encrypted"},
		StartedAt: timestamppb.New(Now.Add(-notation.Day)),
	}
}

// fourMembers is a cluster with one server in each role, as its leader knows it.
func fourMembers() []*wire.MemberStatus {
	ago := func(d time.Duration) *timestamppb.Timestamp { return timestamppb.New(Now.Add(-d)) }
	return []*wire.MemberStatus{
		{
			ServerId: "ctl-1#aaaa", Name: "ctl-1", RaftAddress: "10.0.0.1:6821", ApiAddress: "10.0.0.1:6817", Voter: true, Leader: true,
			Role: "leader", Version: "v1.0.0", Health: "ok", LastContact: ago(0), MatchIndex: 1200,
		},
		{
			ServerId: "ctl-2#bbbb", Name: "ctl-2", RaftAddress: "10.0.0.2:6821", ApiAddress: "10.0.0.2:6817", Voter: true,
			Role: "voter", Version: "v1.0.0", Health: "unreachable", LastContact: ago(75 * time.Second), MatchIndex: 880, Lag: 320,
		},
		{
			ServerId: "ctl-3#cccc", Name: "ctl-3", RaftAddress: "10.0.0.3:6821", ApiAddress: "10.0.0.3:6817",
			Role: "standby", Version: "v0.9.0", Health: "ok", LastContact: ago(42 * time.Millisecond), MatchIndex: 1200,
		},
		{
			ServerId: "ctl-4#dddd", Name: "ctl-4", RaftAddress: "10.0.0.4:6821",
			Role: "non-voter", Health: "unreachable", Lag: 1200,
		},
	}
}
