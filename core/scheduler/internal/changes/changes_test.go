package changes

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

func TestTrackerListsChangesAndNoticesForgottenJobs(t *testing.T) {
	s, now := state.NewScratch(), time.Unix(1000, 0)
	submit := func(key int) core.Command {
		spec := core.JobSpec{Name: "job", User: "ada", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1}
		return core.SubmitJobs{RequestKey: fmt.Sprint(key), Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}}
	}
	cancel := func(id core.JobID) core.Command {
		return core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ada"}
	}
	forget := core.Forget{EndedBefore: now.Add(time.Hour), HistoryIndex: 100}
	var tracker Tracker
	for i, step := range []struct {
		commands []core.Command
		want     []core.JobID
		ok       bool
	}{
		{[]core.Command{submit(1)}, nil, false},
		{[]core.Command{submit(2), submit(3), cancel(1)}, []core.JobID{1, 2, 3}, true},
		{[]core.Command{forget}, nil, true},
		{[]core.Command{submit(4), cancel(2), forget}, nil, false},
		{[]core.Command{cancel(4)}, []core.JobID{4}, true},
	} {
		for _, command := range step.commands {
			if _, err := s.Apply(now, command); err != nil {
				t.Fatal(err)
			}
		}
		jobs, ok := tracker.Next(s.View())
		var got []core.JobID
		for _, job := range jobs {
			got = append(got, job.ID)
		}
		if ok != step.ok || !slices.Equal(got, step.want) {
			t.Errorf("step %d: jobs %v, %v; want %v, %v", i, got, ok, step.want, step.ok)
		}
	}
}
