package api

import (
	"context"
	"slices"
	"strings"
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
			ctx := context.WithValue(t.Context(), callerKey{}, userWithUID(uid))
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

// stepManagers has one live step for each job that it is asked about.
type stepManagers struct {
	plotter
	err    error
	signal map[core.JobID]error
}

func (m stepManagers) LiveSteps(_ context.Context, jobs []*core.Job, _, _ bool) (steps []core.Step, _ []string, _ error) {
	for _, job := range jobs {
		steps = append(steps, stepsOf(job, 0, 1)...)
	}
	return steps, nil, m.err
}

func (m stepManagers) SignalStep(_ context.Context, job *core.Job, _ core.StepID, _ int32, _ string) error {
	return m.signal[job.ID]
}

func (stepManagers) Assignments(_ context.Context, jobs []*core.Job) ([]*wire.NodeAssignment, error) {
	return make([]*wire.NodeAssignment, len(jobs)), nil
}

type brokenSteps struct{}

func (brokenSteps) Steps(context.Context, []core.JobID, core.StepKey, int) ([]core.Step, bool, error) {
	return nil, false, errInjected
}

func TestNodesAreAskedOnlyAboutVisibleRunningJobs(t *testing.T) {
	type request = wire.ListStepsRequest
	f := newFixture(t)
	f.showOthers(core.OthersHidden)
	ids := []uint64{uint64(f.running()), uint64(f.running(ofBob)), uint64(f.pending()), 99}
	count := func(q *request) ([3]int, error) { // steps, assignments and series
		a, err := ask(asAlice, stepService{f.server}.List, q)
		return [3]int{len(a.GetSteps()), len(a.GetAssignments()), len(a.GetUsageSeries())}, err
	}
	queries := map[*request][3]int{
		{Jobs: ids}: {1, 0, 0}, {Jobs: ids, Assignments: true}: {0, 1, 0},
		{Jobs: ids, UsageSeries: true}: {0, 0, 1},
	}
	for q := range queries {
		same(t, "without managers "+q.String(), valueOf(count(q)), [3]int{})
	}
	f.config.Steps.Managers = stepManagers{}
	for q, want := range queries {
		same(t, q.String(), valueOf(count(q)), want)
	}
	same(t, "a stale list", valueOf(count(&request{Jobs: ids, Stale: true})), [3]int{})
	same(t, "the series of no job", valueOf(count(&request{UsageSeries: true})), [3]int{})
	f.config.Steps.Managers = stepManagers{err: errInjected}
	coded(t, "managers that fail", errOf(count(&request{Jobs: ids})), injected)
	f.useUpStepQueries(asAlice)
	for q := range queries {
		coded(t, "one query too many "+q.String(), errOf(count(q)), "step_queries_too_many")
	}
}

func TestFinishedStepsComeFromTheHistoryOrTheArchive(t *testing.T) {
	f := newFixture(t)
	list := func(jobs int, archive bool) (*wire.ListStepsResponse, error) {
		return ask(asAlice, stepService{f.server}.List, &wire.ListStepsRequest{Jobs: slices.Repeat([]uint64{5}, jobs), Archive: archive})
	}
	coded(t, "as many jobs as allowed", errOf(list(maxStepJobs, false)), "")
	coded(t, "one more", errOf(list(maxStepJobs+1, false)), "step_jobs_too_many")
	coded(t, "no archive", errOf(list(1, true)), "archive_missing")
	f.config.Archive, f.config.Steps.History = f.config.History, brokenSteps{}
	f.config.Steps.Archive = storedSteps(stepsOf(pastJob(5), 0, maxStepPage+1))
	coded(t, "a history that fails", errOf(list(1, false)), injected)
	same(t, "the archive's next page", valueOf(list(1, true)).GetNext().GetStep(), maxStepPage-1)
}

func TestPageOfStepsKeepsImportedTwinsAndEndsAtItsSize(t *testing.T) {
	twins := append(stepsOf(pastJob(5), 0, 1), stepsOf(pastJob(5), 0, 1)...)
	twins[1].Imported = "\x00State=COMPLETED"
	page, _ := stepPage(twins, core.StepKey{}, nil)
	same(t, "twins", len(page), 2)
	steps := stepsOf(pastJob(5), 0, 2)
	steps[0].Message = strings.Repeat("x", maxStepBytes-steps[0].Size())
	page, next := stepPage(steps, core.StepKey{}, nil)
	same(t, "steps in a full page", len(page), 1)
	same(t, "the next page", next, &core.StepKey{Job: 5, Attempt: 1, ID: 1})
}

func TestStepBelongsToTheJobWithItsIDAndSubmissionTime(t *testing.T) {
	f := newFixture(t)
	f.showOthers(core.OthersHidden)
	own := f.job(f.pending())
	former, element := pastJob(own.ID, ofBob), pastJob(51)
	element.ArrayID, element.SubmittedAt = 50, pastJob(50).SubmittedAt
	twin := pastJob(61, ofBob)
	twin.SubmittedAt = pastJob(60).SubmittedAt
	f.past = []*core.Job{former, element, pastJob(60), twin}
	visible := func(caller identity, archive bool) (jobs []core.JobID, _ error) {
		var steps []core.Step
		for _, job := range []*core.Job{own, former, pastJob(50), pastJob(60), twin} {
			steps = append(steps, stepsOf(job, 0, 1)...)
		}
		steps, err := stepService{f.server}.visibleSteps(t.Context(), f.server.jobAccessOf(caller.context()), steps, archive)
		for _, step := range steps {
			jobs = append(jobs, step.Job)
		}
		return jobs, err
	}
	sameList(t, "alice sees", valueOf(visible(asAlice, false)), own.ID, 60)
	sameList(t, "an operator sees", valueOf(visible(asOperator, false)), own.ID, own.ID, 50, 60, 61)
	coded(t, "no archive", errOf(visible(asAlice, true)), "archive_missing")
}
