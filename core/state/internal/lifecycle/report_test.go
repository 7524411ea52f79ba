package lifecycle

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestStartsAreCountedAsEachLevelHasIt(t *testing.T) {
	j, job := Jobs{Tx: dbtest.Begin()}, &core.Job{Attempt: core.AttemptsBetweenRestores + 2, FailedStarts: 1}
	for level, starts := range map[uint32]uint32{feature.StartCounts - 1: job.Attempt, feature.StartCounts: 2, feature.FailedStarts: 1} {
		j.SetLevel(level)
		dbtest.Want(t, "starts", j.startsOf(job), starts)
	}
}

func TestJobWithoutSuccessGetsAnExitStatus(t *testing.T) {
	j := Jobs{Tx: dbtest.Begin()}
	for name, c := range map[string]struct {
		job    core.Job
		state  core.JobState
		status string
	}{
		"a success":                  {core.Job{StartedAt: j.At}, core.JobCompleted, "0:0"},
		"a timeout":                  {core.Job{StartedAt: j.At}, core.JobTimeout, "0:15"},
		"a node failure":             {core.Job{StartedAt: j.At}, core.JobNodeFail, "1:0"},
		"cancelled by a user":        {core.Job{CancelledBy: "ann"}, core.JobCancelled, "0:0"},
		"cancelled for a dependency": {core.Job{}, core.JobCancelled, "1:0"},
	} {
		j.SetResult(&c.job, Decided(c.state, core.ReasonNone, core.Message{}))
		dbtest.Want(t, name, fmt.Sprintf("%d:%d", c.job.ExitCode, c.job.Signal), c.status)
	}
}
