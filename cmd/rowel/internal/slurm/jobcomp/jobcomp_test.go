package jobcomp

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

func TestScriptGetsSlurmsVariables(t *testing.T) {
	record := &core.Job{
		ID: 7, State: core.JobFailed, ExitCode: 2, Attempt: 1, Placements: []core.Placement{{Node: "n1"}, {Node: "n2"}},
		SubmittedAt: time.Unix(10, 0), StartedAt: time.Unix(20, 0), EndedAt: time.Unix(30, 0),
		Spec: &core.JobSpec{Name: "$(id)", Output: "o", Error: "e", TimeLimit: time.Hour, Nodes: 2, Tasks: 2, CPUsPerTask: 1},
	}
	got := variables(slurmjob.Wrap([]*core.Job{record}, "alps")[0])
	for want := range strings.FieldsSeq(`JOBID=7 EXITCODE=2:0 DERIVED_EC=0:0 ARRAYJOBID=0 ARRAYTASKID=4294967294 UID=0 GID=0 START=20
		END=30 SUBMIT=10 ELIGIBLE=10 PROCS NODECNT=2 DB_FLAGS BATCH=yes CLUSTER=alps CONSTRAINTS NODES=n[1-2] ACCOUNT JOBNAME=$(id)
		JOBSTATE=FAILED PARTITION QOS DEPENDENCY WORK_DIR RESERVATION USERNAME GROUPNAME STATEREASONPREV STDIN=/dev/null STDOUT=o
		STDERR=e LIMIT=01:00:00`) {
		if !slices.ContainsFunc(got, func(v string) bool { return v == want || strings.HasPrefix(v, want+"=") }) {
			t.Errorf("%s is missing from %q", want, got)
		}
	}
}
