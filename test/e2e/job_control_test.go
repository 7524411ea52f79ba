package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// TestSbcastCopiesToEveryNode uses nodes that share a file system.
func TestSbcastCopiesToEveryNode(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 2, 2, strings.ReplaceAll(`head -c 3000000 /dev/urandom >source
rowel sbcast -v source copy 2>&1 | grep -c wrote
cmp source copy && echo copied
rowel sbcast source copy 2>&1 | grep -q 'file exists' && echo refused
echo new >source; rowel sbcast -f -C source copy && cat copy`, "rowel", rowel))
	if _, lines := c.outputOf(job); !slices.Equal(lines, []string{"2", "copied", "new", "refused"}) {
		t.Errorf("output %q", lines)
	}
}

// TestRunningJobsTimeLimitIsChanged has a job extend its limit and then cut it below its run time.
func TestRunningJobsTimeLimitIsChanged(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 1, 1, "")
	job.Payload.Script = []byte(strings.ReplaceAll(`#!/bin/sh
export ROWEL_ADDR=unix:`+c.replicas[0].data+`/rowel.sock
for change in TimeLimit=20 TimeLimit+=10; do rowel scontrol update JobId=$SLURM_JOB_ID $change; done
rowel squeue -h -o %l
rowel update $SLURM_JOB_ID --time=-29:59
exec sleep 600
`, "rowel ", rowel+" "))
	ended, lines := c.outputOf(job)
	if ended.State != core.JobTimeout || len(lines) != 2 || lines[0] != "30:00" ||
		!strings.HasSuffix(lines[1], "DUE TO TIME LIMIT ***") {
		t.Errorf("the job ended %s with output %q", ended.State, lines)
	}
}
