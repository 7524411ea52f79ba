package inventory

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/sdk/abi"
)

var now = time.Unix(1000, 0)

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}

// change replaces a node's record, as the state does.
func change(c *synthetic.Cluster, row int, edit func(*core.Node)) {
	c.NodeList[row] = new(*c.NodeList[row])
	edit(c.NodeList[row])
}

// run adds a job that starts now on a node.
func run(c *synthetic.Cluster, row int, cpus uint32, limit time.Duration) *core.Job {
	job := &core.Job{
		ID: core.JobID(100 + len(c.Running)), State: core.JobRunning, StartedAt: now,
		Spec:       &core.JobSpec{Partition: core.DefaultPartition, TimeLimit: limit},
		Placements: []core.Placement{{Node: c.NodeList[row].Name, Resources: core.Resources{CPUs: cpus}}},
	}
	c.Running = append(c.Running, job)
	change(c, row, func(n *core.Node) { n.Allocated.CPUs, n.Jobs = n.Allocated.CPUs+cpus, n.Jobs+1 })
	return job
}

func tableOf(source Source) *Table {
	table := &Table{}
	table.Update(source, nil, nil, Sharing{}, false)
	return table
}

func TestTableIsRebuiltOnlyIfNodesCanHoldOtherJobs(t *testing.T) {
	c := synthetic.New(now)
	table := tableOf(c)
	var hidden map[string]bool
	for _, step := range []struct {
		name             string
		do               func()
		changed, rebuilt bool
		free             []uint32
	}{
		{"nothing", func() {}, false, false, []uint32{4, 8, 8, 8}},
		{"a start", func() { run(c, 1, 3, time.Hour) }, true, false, []uint32{4, 5, 8, 8}},
		{"a drain", func() { change(c, 2, func(n *core.Node) { n.Drain = true }) }, true, true, []uint32{4, 5, 0, 8}},
		{"a label", func() { change(c, 0, func(n *core.Node) { n.Labels = map[string]string{"a": ""} }) }, true, true, []uint32{4, 5, 0, 8}},
		{"a removal", func() { c.NodeList = c.NodeList[1:] }, true, true, []uint32{5, 0, 8}},
		{"a hidden node", func() { hidden = map[string]bool{"drill-4": true} }, true, true, []uint32{5, 0, 0}},
	} {
		step.do()
		version := table.Version
		want(t, step.name+": rebuilt", table.Update(c, hidden, nil, Sharing{}, false), step.rebuilt)
		want(t, step.name+": new version", table.Version != version, step.rebuilt)
		want(t, step.name+": changed", table.Changed, step.changed)
		want(t, step.name+": rows", len(table.Rows), len(step.free))
		for row, cpus := range step.free {
			want(t, step.name+": free CPUs", table.Free[table.Rows[c.NodeList[row].Name]].CPUs, cpus)
		}
	}
	want(t, "the source's hidden node is down", c.NodeList[2].Down, false)
}

func TestResourcesBecomeFreeAtTheTimeLimits(t *testing.T) {
	c := synthetic.New(now)
	run(c, 1, 2, 2*time.Hour)
	run(c, 1, 3, time.Hour)
	run(c, 2, 1, core.Unlimited)
	table, first, second := tableOf(c), now.Add(time.Hour).UnixMilli(), now.Add(2*time.Hour).UnixMilli()
	for cpus, at := range map[uint32]int64{3: 0, 4: first, 6: first, 7: second} {
		want(t, "available", table.AvailableAt(1, core.Resources{CPUs: cpus}, false), at)
	}
	want(t, "idle", table.AvailableAt(1, core.Resources{CPUs: 1}, true), second)
	want(t, "behind an unlimited job", table.AvailableAt(2, core.Resources{CPUs: 8}, false), Never)
	want(t, "free", table.FreeAt(1, first, false).CPUs, 6)
	want(t, "free but not idle", table.FreeAt(1, first, true).CPUs, 0)
	want(t, "release times", slices.Equal(table.ReleaseTimes()[2:], []int64{first, second, Never}), true)
}

func TestOwnedNodeIsShownAsFull(t *testing.T) {
	c := synthetic.New(now)
	short, long := run(c, 1, 1, time.Minute), run(c, 1, 2, time.Hour)
	for _, job := range []*core.Job{short, long} {
		job.Spec.UID, job.Spec.Terms = 7, &core.Terms{ExclusiveUser: true}
	}
	table := tableOf(c)
	owner := table.Owners["drill-2"]
	want(t, "owner", [3]int64{int64(owner.UID), int64(owner.Free.CPUs), owner.Until}, [3]int64{7, 5, now.Add(time.Hour).UnixMilli()})
	want(t, "free", table.Free[1], core.Resources{})
	want(t, "held by the last to end", table.Held(long, long.Placements[0]).CPUs, 7)
	want(t, "held by the other", table.Held(short, short.Placements[0]).CPUs, 1)
}

func TestSuspendedJobClaimsFreeCPUsUnlessItsPreemptorWaits(t *testing.T) {
	c := synthetic.New(now)
	job := run(c, 0, 6, time.Hour)
	job.State = core.JobSuspended
	job.SetPause(core.Pause{Since: now, PreemptedBy: 2})
	change(c, 0, func(n *core.Node) { n.Allocated.CPUs -= 6 })
	table := tableOf(c)
	want(t, "free and held", [2]uint32{table.Free[0].CPUs, table.Held(job, job.Placements[0]).CPUs}, [2]uint32{0, 4})
	table.Update(c, nil, map[core.JobID]bool{2: true}, Sharing{}, false)
	want(t, "beside the preemptor", [2]uint32{table.Free[0].CPUs, table.Held(job, job.Placements[0]).CPUs}, [2]uint32{4, 0})
}

func TestSharedCPUsAreHeldByTheJobThatEndsLast(t *testing.T) {
	c := synthetic.New(now)
	long, short := run(c, 1, 8, time.Hour), run(c, 1, 3, time.Minute)
	long.Placed, short.Placed = &core.Placer{JobsPerCPU: 2}, &core.Placer{JobsPerCPU: 2}
	table := tableOf(c)
	want(t, "held", [2]uint32{table.Held(long, long.Placements[0]).CPUs, table.Held(short, short.Placements[0]).CPUs}, [2]uint32{8, 0})
	want(t, "hidden", [2]bool{table.HidesCPUs(long.ID, 1), table.HidesCPUs(short.ID, 1)}, [2]bool{false, true})
	want(t, "free", table.Free[1].CPUs, 0)
	table.Update(c, nil, nil, Sharing{Partition: core.DefaultPartition, JobsPerCPU: 2}, false)
	want(t, "free for a sharing job", table.Free[1].CPUs, 5)
}

// powered is a cluster with an automation that may power nodes up.
type powered struct{ *synthetic.Cluster }

func (powered) Granted(action string) bool { return action == core.ActionPower }
func (powered) HasOwnedNodes() bool        { return false }
func (powered) HasSuspendedJobs() bool     { return false }

func TestPoweredDownNodeIsOfferedLastIfItCanBeWoken(t *testing.T) {
	c := synthetic.New(now)
	change(c, 1, func(n *core.Node) { n.Power.State = core.PoweredDown })
	change(c, 2, func(n *core.Node) { n.Power.State = core.PoweringUp })
	want(t, "free without an automation", tableOf(c).Free[1].CPUs, 0)
	table := tableOf(powered{c})
	want(t, "free", table.Free[1].CPUs, 8)
	want(t, "actual record", table.Asleep("drill-2"), c.NodeList[1])
	want(t, "weights", [4]uint32(table.Weights), [4]uint32{1, 1 + 3*abi.PowerWeight, 1 + abi.PowerWeight, 1})
	change(c, 2, func(n *core.Node) { n.Power = core.Power{} })
	want(t, "rebuilt once it is up", table.Update(powered{c}, nil, nil, Sharing{}, false), true)
	want(t, "its weight", table.Weights[2], 1)
}

func TestSetSpansWords(t *testing.T) {
	table := Table{List: make([]*core.Node, 130)}
	a, b, rest := table.NewSet(), table.NewSet(), table.NewSet()
	for _, row := range []int{0, 63, 64, 129} {
		a.Insert(row)
	}
	b.Insert(64)
	rest.AddExcept(a, b)
	want(t, "rows", slices.Equal(slices.Collect(rest.All()), []int{0, 63, 129}), true)
	want(t, "overlaps", [2]bool{a.Overlaps(b), rest.Overlaps(b)}, [2]bool{true, false})
	want(t, "grew", [2]bool{a.Add(b), rest.Add(b)}, [2]bool{false, true})
	want(t, "length", rest.Len(), 4)
}
