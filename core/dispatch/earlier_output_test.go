package dispatch

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOutputIsSharedWithAnotherUsersJob(t *testing.T) {
	store := state.New()
	apply := func(command core.Command) {
		t.Helper()
		data, err := wire.EncodeCommand(command)
		if err == nil {
			_, err = store.Apply(store.View().Index()+1, time.Unix(1e9, 0), [][]byte{data})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	apply(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 2}})
	for id := range core.JobID(2) {
		spec := core.JobSpec{
			Name: "job", User: fmt.Sprint("user", id), UID: 1000 + uint32(id), Partition: core.DefaultPartition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1, Output: "/lab/nightly.log",
		}
		apply(core.SubmitJobs{RequestKey: spec.User, Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}})
		apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id + 1, Nodes: []string{"n1"}}}}})
		view := store.View()
		if got := isShared(view, view.Job(1), spec.Output, spec.Output); got != (id == 1) {
			t.Errorf("with %d jobs, shared is %t", id+1, got)
		}
	}
}

func TestOutputIsSharedWithinAnArray(t *testing.T) {
	for _, test := range []struct {
		indices, name, path string
		want                bool
	}{{"1-20", "/b-%b", "/b-1", true}, {"1-20", "/%a", "/1", false}, {"1-20", "/x", "/x", true}, {"1", "/x", "/x", false}} {
		array, err := core.ParseArray(test.indices)
		if err != nil {
			t.Fatal(err)
		}
		job := &core.Job{ID: 2, ArrayID: 1, ArrayIndex: 1, Spec: &core.JobSpec{Array: array}}
		if got := isShared(nil, job, test.name, test.path); got != test.want {
			t.Errorf("%+v: shared is %t", test, got)
		}
	}
}
