package api

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/internal/admit"
)

func TestHeterogeneousJobNeedsANodeForEachComponent(t *testing.T) {
	r := alone(t, false)
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{RefuseInfeasible: new(false)}}})
	if _, err := r.Propose(t.Context(), core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 64}}); err != nil {
		t.Fatal(err)
	}
	jobs := []core.Submission{sleepJob(uint32(os.Getuid())), sleepJob(uint32(os.Getuid()))}
	core.JoinComponents(jobs)
	submitted, err := r.local().Submit(t.Context(), apiclient.NewRequestKey(), jobs)
	if err != nil || !strings.Contains(strings.Join(submitted.Notes, "\n"), "needs its own nodes") {
		t.Fatalf("got the notes %q, %v", submitted.Notes, err)
	}
	listed, err := r.local().JobSummaries(t.Context(), apiclient.JobFilter{IDs: submitted.Jobs[:1]})
	if err != nil || len(listed) != 2 || listed[1].DisplayID() != "1+1" {
		t.Errorf("the leader's ID lists %+v, %v", listed, err)
	}
}

func TestComponentsAreCountedTogetherOnlyOnTheSameNodes(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) { s.Jobs.RefuseInfeasible = new(false) })
	f.register("n1")
	finish := func(jobs []core.Submission) ([]string, error) {
		return admit.FinishComponents(f.drafterAs(asAlice).view, jobs, nil)
	}
	same(t, "notes for two components on one node", len(valueOf(finish(twoComponents()))), 1)
	same(t, "with partition lists", len(valueOf(finish(twoComponents(withTerms(core.Terms{Partitions: "a,b"}))))), 0)
	alone := twoComponents()
	alone[0].Spec.Nodes, alone[1].Spec.Partition = 2, "other"
	same(t, "for one that is checked by itself", len(valueOf(finish(alone))), 0)
	f.respecify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "first", Nodes: "n1"}, core.Partition{Name: "same", Nodes: "n1"},
			core.Partition{Name: "later", Nodes: "n9"})
	})
	for partitions, notes := range map[[2]string]int{
		{"first", core.DefaultPartition}: 1, {core.DefaultPartition, "first"}: 1, {"first", "same"}: 1, {"first", "later"}: 0,
	} {
		jobs := twoComponents()
		jobs[0].Spec.Partition, jobs[1].Spec.Partition = partitions[0], partitions[1]
		same(t, fmt.Sprint("in ", partitions), len(valueOf(finish(jobs))), notes)
	}
	f.respecify(func(s *core.ClusterSpec) { s.Jobs.RefuseInfeasible = new(true) })
	ofKind(t, "where such jobs are refused", errOf(f.drafterAs(asAlice).admit(t.Context(), twoComponents())), core.Invalid)
	f.register("n2")
	same(t, "on two nodes", len(valueOf(finish(twoComponents()))), 0)
	three := append(twoComponents(), jobWith())
	core.JoinComponents(three)
	ofKind(t, "three there", errOf(finish(three)), core.Invalid)
}
