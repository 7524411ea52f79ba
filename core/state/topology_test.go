package state

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// addTopologyRecords adds a topology, a job that blocks a node, and a node with notes that is to be resumed.
func (r *replica) addTopologyRecords() {
	r.addNode("own1", 2, 0)
	r.addNode("own2", 2, 0)
	spec, seen := r.View().Spec()
	edit := core.SpecEdit{
		Keys:   []core.BlockKey{{Kind: core.BlockTopology, Name: "nvlink"}},
		Blocks: core.ClusterSpec{Topologies: []core.Topology{{Name: "nvlink", Default: true, Blocks: []core.Block{{Name: "b", Nodes: "own[1-2]"}}}}},
	}
	want(r.t, "topologies", len(spec.Topologies), 0)
	one[core.SpecReplaced](r, core.EditSpec{SpecEdit: edit, Seen: seen})
	id := r.submit(job(func(s *core.JobSpec) { s.Account, s.Terms = "again", &core.Terms{ExclusiveTopology: true} }))[0]
	want(r.t, "refusals", r.plan(core.Start{Job: id, Nodes: []string{"own1"}, Blocked: "own[1-2]"}).Refused, nil)
	text := []string{"x"}
	r.accepted(core.UpdateNodes{Names: []string{"own2"}, Comments: text, Extras: text, InstanceIDs: text, InstanceTypes: text, Topologies: []string{"nvlink:b"}})
	r.accepted(core.DrainNode{Name: "own2", Drain: true, Future: true, ResumeAfter: time.Hour})
}

func TestApplyKeepsOtherJobsOutOfBlockedNodes(t *testing.T) {
	r := withNodes(atLevel(feature.Topologies, newReplica(t)))
	ids := r.submit(job(), job(), job(), job())
	first := r.plan(
		core.Start{Job: ids[0], Nodes: []string{"n3"}},
		core.Start{Job: ids[1], Nodes: []string{"n1"}, Blocked: "n[1-3]"},
		core.Start{Job: ids[1], Nodes: []string{"n1"}, Blocked: "n[1"},
		core.Start{Job: ids[1], Nodes: []string{"n1"}, Blocked: "n[1-2],absent"},
		core.Start{Job: ids[2], Nodes: []string{"n2"}},
	)
	want(t, "started", first.Started, ids[:2])

	restored := newReplica(t)
	must(restored.Restore(strings.NewReader(string(snapshot(t, r.Store)))))
	restored.index, restored.now = r.index, r.now
	for _, r := range []*replica{r, restored} {
		r.report(ids[0], core.JobCompleted)
		second := r.plan(
			core.Start{Job: ids[2], Nodes: []string{"n1"}},
			core.Start{Job: ids[2], Nodes: []string{"n2"}},
			core.Start{Job: ids[2], Nodes: []string{"n3"}, Blocked: "n[2-3]"},
		)
		want(t, "started", second.Started, nil)
		r.report(ids[1], core.JobCompleted)
		r.mustStart(ids[3], "n2")
	}
}

func TestUpdateNodesChangesOnlyWhatItGives(t *testing.T) {
	r := withNodes(atLevel(feature.NodeNotes, newReplica(t)))
	both := []string{"n1", "n2"}
	r.accepted(core.UpdateNodes{Names: both, Comments: []string{"fan"}, Extras: []string{"{}"}, InstanceIDs: []string{"i-1", "i-2"}})
	r.accepted(core.UpdateNodes{Names: both, Extras: []string{""}, InstanceTypes: []string{"big"}})
	r.refused(core.NotFound, core.UpdateNodes{Names: []string{"n2", "n9"}, Comments: []string{"lost"}})
	r.refused(core.Invalid, core.UpdateNodes{Names: both, Comments: []string{"a", "b", "c"}})
	for _, text := range []string{"two\nlines", "\xff", strings.Repeat("x", core.MaxNodeNoteBytes+1)} {
		if err := (&core.UpdateNodes{Names: both, Extras: []string{text}}).Validate(); core.CodeOf(err) != "node_note_invalid" {
			t.Errorf("%.20q: got %v", text, err)
		}
	}
	r.addNode("n2", 4, 0)
	want(t, "notes", r.View().Node("n2").Notes, core.NodeNotes{Comment: "fan", InstanceID: "i-2", InstanceType: "big"})
}

func TestACloudNodeLosesItsInstanceAndPlaceWhenItIsPoweredDown(t *testing.T) {
	r := atLevel(feature.NodeNotes, newReplica(t))
	r.specify(func(s *core.ClusterSpec) {
		s.Nodes = []core.NodeSpec{{Nodes: "n1", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 1}}}
	})
	r.automate("power")
	r.addNode("n1", 2, 1)
	text := []string{"x"}
	r.accepted(core.UpdateNodes{Names: []string{"n1"}, Comments: text, Extras: text, InstanceIDs: text, Topologies: text})
	want(t, "order", r.act("power", powerStep(core.PowerState(core.PowerDown), "")), "")
	want(t, "request", r.power().Request, core.PowerDown)
	for _, step := range []core.PowerState{core.PoweringDown, core.PoweredDown} {
		want(t, "step", r.act("power", powerStep(step, "")), "")
	}
	want(t, "notes", r.View().Node("n1").Notes, core.NodeNotes{Comment: "x"})
}

func TestAFutureNodeIsResumedByItsRegistration(t *testing.T) {
	r := withNodes(atLevel(feature.NodeNotes, newReplica(t)))
	r.accepted(core.DrainNode{Name: "n1", Drain: true, Future: true})
	r.accepted(core.DrainNode{Name: "n2", Drain: true})
	r.accepted(core.DrainNode{Name: "n2", Drain: true, Future: true, Self: true}) // it cannot end an operator's drain this way
	want(t, "schedulable", r.View().Node("n1").Schedulable(), false)
	r.addNode("n1", 4, 0)
	r.addNode("n2", 4, 0)
	want(t, "n1", r.View().Node("n1").Schedulable() && !r.View().Node("n1").Future, true)
	want(t, "n2", r.View().Node("n2").Drain, true)
}

func TestADrainEndsAtItsTimeUnlessThatIsWithdrawn(t *testing.T) {
	r := withNodes(atLevel(feature.NodeNotes, newReplica(t)))
	var marks []core.NodeMark
	for _, name := range []string{"n1", "n2", "n3"} {
		r.accepted(core.DrainNode{Name: name, Drain: true, ResumeAfter: time.Hour})
		marks = append(marks, core.NodeMark{Name: name, Resume: true})
	}
	r.accepted(core.DrainNode{Name: "n1", Drain: true, Reason: "reworded"})
	r.accepted(core.DrainNode{Name: "n2", Drain: true, ResumeAfter: -1})
	r.accepted(core.DrainNode{Name: "n3", Drain: true, ResumeAfter: time.Nanosecond, Self: true})
	drained := func() []bool {
		return []bool{r.View().Node("n1").Drain, r.View().Node("n2").Drain, r.View().Node("n3").Drain}
	}
	r.now = r.now.Add(time.Minute)
	r.accepted(core.MarkNodes{Marks: marks})
	want(t, "early", drained(), []bool{true, true, true})
	r.now = r.now.Add(time.Hour)
	r.accepted(core.MarkNodes{Marks: marks})
	want(t, "due", drained(), []bool{false, true, false})
	want(t, "time", r.View().Node("n1").ResumeAt, time.Time{})
}
