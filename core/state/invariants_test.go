package state

import (
	"maps"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// seen is what both the model and a view say of an element.
type seen struct {
	State  core.JobState
	Record core.JobID
	Starts int
	Held   core.Hold
	Waits  bool // for others
}

// compareWithModel makes sure that the view has every element of the model once, in the
// same state, started as often, and every node with what its jobs hold.
func compareWithModel(t *testing.T, m *model, v *View) {
	t.Helper()
	expected := map[elementName]seen{}
	for name, e := range m.elements {
		expected[name] = seen{e.state, e.record, e.starts, e.held, e.state == core.JobPending && len(e.awaits) > 0}
	}
	actual := map[elementName]seen{}
	add := func(name elementName, s seen) {
		if _, twice := actual[name]; twice {
			t.Errorf("element %v is there twice", name)
		}
		actual[name] = s
	}
	for j := range v.Jobs() {
		s := seen{j.State, j.ID, int(j.Attempt), j.Held, j.Awaits != nil}
		if !j.ArrayMaster() {
			add(elementName{j.PayloadID(), j.ArrayIndex}, s)
		}
		for _, index := range indicesOf(j.ArrayPending) {
			add(elementName{j.ID, index}, s)
		}
	}
	if !maps.Equal(actual, expected) { // much faster than a diff
		want(t, "elements", actual, expected)
	}
	for node := range v.Nodes() {
		used, jobs := m.used(node.Name)
		want(t, "allocated on "+node.Name, node.Allocated, used)
		want(t, "jobs on "+node.Name, node.Jobs, jobs)
		want(t, "down of "+node.Name, node.Down, m.nodes[node.Name].down)
	}
	want(t, "next job", v.NextJob(), m.next)
}

// checkInvariants makes sure that a view agrees with itself: every index, every count
// and every sum with a plain walk over all records.
func checkInvariants(t *testing.T, v *View) {
	t.Helper()
	jobs := slices.Collect(v.Jobs())
	checkQueueIndexes(t, v, jobs)
	var counts Counts
	held := map[string]core.Resources{}
	unfinished := map[core.JobID]uint32{}
	for _, j := range jobs {
		db.AddCount(&counts, j)
		if !j.State.Terminal() {
			unfinished[j.PayloadID()] += db.Elements(j)
		}
		for _, p := range j.Placements {
			if j.State.Allocated() {
				held[p.Node] = held[p.Node].Plus(j.Holds(p))
			}
		}
	}
	for _, j := range jobs {
		if by := v.Job(j.Paused().PreemptedBy); by != nil && by.State == core.JobPending {
			continue // its CPUs may be that job's
		}
		if j.State == core.JobSuspended && j.Held == core.NotHeld && !slices.ContainsFunc(j.Placements, func(p core.Placement) bool {
			return v.Node(p.Node).Free().CPUs < p.CPUs
		}) {
			t.Errorf("job %d is suspended, and its CPUs are free", j.ID)
		}
	}
	want(t, "counts", v.Counts(), counts)
	for node := range v.Nodes() {
		want(t, "held on "+node.Name, node.Allocated, held[node.Name])
	}
	checkClaims(t, v)
	stored := map[core.JobID]uint32{}
	retired, retiredBytes, queuedBytes := 0, 0, 0
	for payload := range db.Records(v.state.Tables.Payloads) {
		if payload.Retired == 0 {
			stored[payload.Job] = payload.Unfinished
			queuedBytes += payload.Unpack().Size()
			continue
		}
		retired, retiredBytes = retired+1, retiredBytes+payload.Size()
		if !slices.ContainsFunc(jobs, func(j *core.Job) bool { return j.PayloadID() == payload.Job }) {
			t.Errorf("payload %d outlives its jobs", payload.Job)
		}
	}
	want(t, "retired payloads", len(slices.Collect(db.Records(v.state.Tables.Retired))), retired)
	want(t, "retired bytes", v.state.RetiredBytes, retiredBytes)
	want(t, "queued bytes", v.state.QueuedBytes, uint64(queuedBytes))
	want(t, "payloads", stored, unfinished)
	rates := map[cluster.Payer]uint64{}
	for payer, b := range v.Bills() {
		if b.Rate > 0 {
			rates[payer] = b.Rate
		}
	}
	running := map[cluster.Payer]uint64{}
	for job := range v.Allocated() {
		if v.state.Billing {
			held := cluster.Held(job.Spec, job.Placements)
			if job.Paused().Unbilled {
				held = cluster.Demand{}
			} else if !job.Paused().Since.IsZero() {
				held.CPUs = 0 // a suspended job does not pay for CPUs
			}
			if rate := v.state.Rules.Rate(job.Spec, &held); rate > 0 {
				running[v.state.Rules.Payer(job.Spec)] += rate
			}
		}
	}
	want(t, "rates of bills", rates, running)
	checkIndexes(t, v, jobs)
	checkArrays(t, v, jobs)
}

// checkClaims makes sure that only active checks hold something against nodes, and that none
// has more nodes to itself than it may.
func checkClaims(t *testing.T, v *View) {
	t.Helper()
	claims := map[string]uint32{}
	for node := range v.Nodes() {
		for _, o := range node.Objections {
			if slot := v.PluginSlot(core.PluginCheck, o.Check); slot == nil || slot.Active == nil {
				t.Errorf("check %s is not active and objects to node %s", o.Check, node.Name)
			}
		}
		if node.Claim.Check != "" {
			claims[node.Claim.Check]++
		}
	}
	for check, n := range claims {
		slot := v.PluginSlot(core.PluginCheck, check)
		if slot == nil || slot.Active == nil || slot.Active.Routine.When != core.CheckIdle {
			t.Errorf("check %s has %d nodes to itself, and is not one for idle nodes", check, n)
		} else if most := slot.Active.Routine.WithDefaults().MaxUnavailable; n > most {
			t.Errorf("check %s has %d nodes to itself, and may have %d", check, n, most)
		}
	}
}

func checkIndexes(t *testing.T, v *View, jobs []*core.Job) {
	t.Helper()
	only := func(keep func(*core.Job) bool) []core.JobID {
		return ids(slices.DeleteFunc(slices.Clone(jobs), func(j *core.Job) bool { return !keep(j) }))
	}
	want(t, "pending", ids(slices.Collect(v.Pending())), only(func(j *core.Job) bool { return j.State == core.JobPending }))
	want(t, "allocated", ids(slices.Collect(v.Allocated())), only(func(j *core.Job) bool { return j.State.Allocated() }))
	named := 0
	for range db.Records(v.state.Tables.Jobs.Names) {
		named++
	}
	want(t, "by name", named, len(only(func(j *core.Job) bool { return !j.State.Terminal() })))
	want(t, "terminal", ids(slices.Collect(v.Terminal())), only(func(j *core.Job) bool { return j.State.Terminal() }))
	for node := range v.Nodes() {
		want(t, "on "+node.Name, ids(slices.Collect(v.JobsOn(node.Name))), only(func(j *core.Job) bool {
			return j.State.Allocated() && slices.ContainsFunc(j.Placements, func(p core.Placement) bool { return p.Node == node.Name })
		}))
	}
	modified := ids(slices.Collect(v.JobsModifiedSince(0)))
	if !slices.IsSortedFunc(modified, func(a, b core.JobID) int {
		return int(v.Job(a).ModifyIndex) - int(v.Job(b).ModifyIndex)
	}) {
		t.Error("modified jobs are out of order")
	}
	slices.Sort(modified)
	want(t, "modified", modified, ids(jobs))
}

func checkArrays(t *testing.T, v *View, jobs []*core.Job) {
	t.Helper()
	for _, j := range jobs {
		if j.ArrayID == 0 {
			continue
		}
		records := slices.Collect(v.ArrayJobs(j.ArrayID))
		if !slices.ContainsFunc(records, func(r *core.Job) bool { return r.ID == j.ID }) {
			t.Errorf("job %d is missing from its array %d", j.ID, j.ArrayID)
		}
		if !j.ArrayMaster() || j.State.Terminal() {
			want(t, "running of "+j.DisplayID(), j.ArrayRunning, 0)
			continue
		}
		running := uint32(0)
		for _, r := range records {
			if r.State.Allocated() {
				running++
			}
		}
		want(t, "running of "+j.DisplayID(), j.ArrayRunning, running)
		if limit := j.Spec.Array.MaxAtOnce; limit > 0 && running > limit {
			t.Errorf("array %d runs %d elements, its limit is %d", j.ArrayID, running, limit)
		}
	}
}
