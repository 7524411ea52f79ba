package api

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// storedSteps is a history with these sorted steps.
type storedSteps []core.Step

func (s storedSteps) Steps(_ context.Context, _ []core.JobID, from core.StepKey, limit int) ([]core.Step, bool, error) {
	rest := slices.DeleteFunc(slices.Clone(s), func(step core.Step) bool { return step.Compare(from) < 0 })
	return rest[:min(limit, len(rest))], len(rest) > limit, nil
}

func stepsOf(job *core.Job, first, n int) (steps []core.Step) {
	for id := first; id < first+n; id++ {
		steps = append(steps, core.Step{
			StepKey: core.StepKey{Job: job.ID, Attempt: 1, ID: core.StepID(id)}, JobSubmittedAt: job.SubmittedAt,
			Name: "secret", State: core.JobCompleted,
		})
	}
	return steps
}

func TestStepsOfHistoryAndStateComeOnceAcrossPages(t *testing.T) {
	r := alone(t, false)
	id := r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{sleepJob(0)}}).(core.Submitted).Jobs[0]
	job := r.store.View().Job(id)
	r.server.config.Steps.History = storedSteps(stepsOf(job, 0, maxStepPage+5))
	r.must(core.RecordSteps{Steps: stepsOf(job, maxStepPage-5, 20)})
	list, err := r.local().Steps(t.Context(), client.StepFilter{Jobs: []core.JobID{id}})
	if err != nil || !slices.Equal(list.Steps, stepsOf(job, 0, maxStepPage+15)) {
		t.Errorf("%d steps, want %d in order (%v)", len(list.Steps), maxStepPage+15, err)
	}
}

func TestStepsAreAsPrivateAsTheirJob(t *testing.T) {
	for privacy, ofOther := range map[string]string{
		core.OthersFull: "[secret]", core.OthersRedacted: "[]", core.OthersHidden: "none",
	} {
		r, id := populated(t, privacy)
		r.must(core.RecordSteps{Steps: stepsOf(r.store.View().Job(id), 0, 1)})
		for uid, want := range map[uint32]string{ownerUID: "[secret]", otherUID: ofOther} {
			ctx := context.WithValue(t.Context(), callerKey{}, identity{User: fmt.Sprint(uid), UID: uid, Role: core.RoleUser})
			answer, err := stepService{r.server}.list(ctx, &wire.ListStepsRequest{Jobs: []uint64{uint64(id)}})
			got := "none"
			for _, step := range answer.GetSteps() {
				got = "[" + step.GetName() + "]"
			}
			if err != nil || got != want {
				t.Errorf("others_jobs = %s: user %d sees %s, want %s (%v)", privacy, uid, got, want, err)
			}
		}
	}
}
