package runcmd_test

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestWaitExitsWithTheHighestCode(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Jobs = []*core.Job{clitest.EndedJob(core.JobCompleted, 0, 0), clitest.EndedJob(core.JobFailed, 3, 0), clitest.EndedJob(core.JobFailed, 0, 9)}
	f.Run(t, "wait", "7").Fails(t, 137, "job 7 was killed by signal 9 (SIGKILL)")
	rowel.Run(t, "wait").Fails(t, 64, "wait: missing argument JOB...")
}
