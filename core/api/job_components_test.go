package api

import (
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestHeterogeneousJobNeedsANodeForEachComponent(t *testing.T) {
	r := alone(t, false)
	r.store.Reach(wire.FeatureLevel)
	if _, err := r.Propose(t.Context(), core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 64}}); err != nil {
		t.Fatal(err)
	}
	jobs := []core.Submission{sleepJob(uint32(os.Getuid())), sleepJob(uint32(os.Getuid()))}
	core.JoinComponents(jobs)
	submitted, err := r.local().Submit(t.Context(), NewRequestKey(), jobs)
	if err != nil || !strings.Contains(strings.Join(submitted.Notes, "\n"), "needs its own nodes") {
		t.Fatalf("got the notes %q, %v", submitted.Notes, err)
	}
	listed, err := r.local().JobSummaries(t.Context(), JobFilter{IDs: submitted.Jobs[:1]})
	if err != nil || len(listed) != 2 || listed[1].DisplayID() != "1+1" {
		t.Errorf("the leader's ID lists %+v, %v", listed, err)
	}
}
