package api

import (
	"cmp"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func TestNodeIsRemovedWithoutForceOnlyIfIdleAndGone(t *testing.T) {
	connected := &fakeStreams{since: time.Unix(1, 0)}
	connected.connected.Store(true)
	idle, busy := func(f *fixture) { f.register("n1") }, func(f *fixture) { f.running() }
	login := func(f *fixture) { f.recordAgent("n1", time.Hour, "") }
	for name, c := range map[string]struct {
		setUp   func(*fixture)
		streams AgentStreams
		want    core.Code
		evicted bool // by force
	}{
		"unknown":      {func(*fixture) {}, nil, "node_not_found", false},
		"a login node": {login, nil, "", false},
		"one that was removed": {
			func(f *fixture) { login(f); f.must(core.RemoveNodes{Names: []string{"n1"}}) }, nil, "node_not_found", false,
		},
		"idle":                     {idle, nil, "", false},
		"connected":                {idle, connected, "nodes_connected", true},
		"looking for a new leader": {idle, &fakeStreams{since: time.Now().Add(time.Hour)}, "nodes_connected", true},
		"busy":                     {busy, nil, "nodes_have_jobs", false},
		"busy and connected":       {busy, connected, "nodes_have_jobs", true},
	} {
		f := newFixture(t)
		c.setUp(f)
		f.config.Fleet.Streams = c.streams
		f.refuse = refusing[core.RemoveNodes]
		q := &wire.RemoveNodesRequest{Names: []string{"n1"}}
		coded(t, name, errOf(ask(asAdmin, nodeAdminService{f.server}.Remove, q)), cmp.Or(c.want, injected))
		f.refuse, q.Force = nil, true
		_, _ = ask(asAdmin, nodeAdminService{f.server}.Remove, q)
		same(t, name+" is evicted", f.view().Evicted("n1"), c.evicted)
	}
	coded(t, "no names", errOf(ask(asAdmin, nodeAdminService{newFixture(t).server}.Remove, &wire.RemoveNodesRequest{})), "node_missing")
}

func TestRemovalNotesOnlyTheBlocksThatListTheNode(t *testing.T) {
	spec := &core.ClusterSpec{Partitions: []core.Partition{{Name: "a", Nodes: "n[1-2]"}, {Name: "b", Nodes: "n3"}}}
	same(t, "notes", len(referencesTo(spec, []string{"n1"})), 1)
}

func TestForcedRemovalEndsManyJobsNodeByNode(t *testing.T) {
	f := newFixture(t)
	names := []string{"n1", "n2"}
	for _, name := range names {
		f.must(core.RegisterNode{Name: name, Capacity: core.Resources{CPUs: state.MaxWeight, MemoryMiB: 1 << 30}, Agent: "a"})
		var plan core.Plan
		for range state.MaxWeight {
			plan.Starts = append(plan.Starts, core.Start{Job: f.pending(), Nodes: []string{name}})
		}
		f.must(core.ApplyPlan{Plan: plan})
		same(t, "jobs", f.view().Node(name).Jobs, state.MaxWeight)
	}
	f.refuse = refusing[core.RemoveNodes]
	q := &wire.RemoveNodesRequest{Names: names, Force: true}
	coded(t, "the removal", errOf(ask(asAdmin, nodeAdminService{f.server}.Remove, q)), injected)
	same(t, "jobs that are left to it", f.view().Node("n1").Jobs+f.view().Node("n2").Jobs, 0)
}
