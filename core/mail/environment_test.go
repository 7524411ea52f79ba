package mail

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

type fixedSteps []core.Step

func (s fixedSteps) Steps(context.Context, []core.JobID, core.StepKey, int) ([]core.Step, bool, error) {
	return s, false, nil
}

func TestProgramGetsRowelsCommandsAndSlurmsVariables(t *testing.T) {
	job := &core.Job{
		ID: 7, State: core.JobFailed, ExitCode: 3, StartedAt: time.Unix(10, 0), EndedAt: time.Unix(70, 0),
		Placements: []core.Placement{{Node: "n1"}}, Spec: &core.JobSpec{User: "ann", WorkDir: "/w", Output: "out", Comment: "c"},
	}
	l, err := write(news{event: failed, job: job}, "prod", core.SlurmSettings{}, job.EndedAt)
	if err != nil {
		t.Fatal(err)
	}
	office := New(Config{Commands: "/commands", Socket: "/socket"}, state.New().View, hclog.NewNullLogger())
	office.Steps = fixedSteps{{ExitCode: 5}, {Signal: 9}}
	got := office.environment(t.Context(), l)
	for want := range strings.FieldsSeq("PATH=/commands:" + systemPath + ` ROWEL_DAEMON_SOCKET=/socket SLURM_CLUSTER_NAME=prod
		SLURM_JOB_EXIT_CODE=768 SLURM_JOB_EXIT_CODE2=3:0 SLURM_JOB_EXIT_CODE_MAX=3 SLURM_JOB_DERIVED_EC=1280 SLURM_JOB_END_TIME=70
		SLURM_JOB_RUN_TIME=00:01:00 SLURM_JOB_STDOUT=/w/out SLURM_JOB_COMMENT=c SLURM_JOB_GROUP=root SLURM_JOB_STATE=FAILED`) {
		if !slices.Contains(got, want) {
			t.Errorf("%s is missing from %q", want, got)
		}
	}
}
