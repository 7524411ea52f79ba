package shim

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestFailureBeforeACleanUpCountsIfTheScriptExitsWithItsStatus(t *testing.T) {
	exited, killed := core.TaskFailure{Node: "n2", ExitCode: 3}, core.TaskFailure{Node: "n2", Signal: 9}
	for _, c := range []struct {
		task, want core.TaskFailure
		status     int32
	}{
		{task: exited, status: 3, want: exited},
		{task: exited, status: 1},
		{task: killed, status: 137, want: killed},
		{task: killed, status: 9},
	} {
		var notes failureNotes
		notes.noteTask(c.task, 0)
		notes.noteTask(core.TaskFailure{}, 0)
		if got := notes.final(core.JobReport{State: core.JobFailed, ExitCode: c.status}); got.First != c.want {
			t.Errorf("after %+v and the status %d, the first failure is %+v", c.task, c.status, got.First)
		}
	}
}
