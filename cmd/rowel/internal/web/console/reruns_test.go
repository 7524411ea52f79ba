package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func jobAfter(id core.JobID, state core.JobState, earlier *core.Job) *core.Job {
	job := &core.Job{ID: id, State: state, Spec: &core.JobSpec{}, SubmittedAt: time.Unix(int64(id), 0)}
	if earlier != nil {
		markRerun(job.Spec, earlier)
	}
	return job
}

func asElement(job *core.Job, array core.JobID, index uint32) *core.Job {
	job.ArrayID, job.ArrayIndex = array, index
	return job
}

func TestAFailureIsSettledByARerunThatCompletes(t *testing.T) {
	first := jobAfter(1, core.JobFailed, nil)
	second := jobAfter(2, core.JobFailed, first)
	other := jobAfter(3, core.JobFailed, nil)
	running := jobAfter(5, core.JobRunning, other)
	all := newReruns([]*core.Job{first, second, other, jobAfter(4, core.JobFailed, other), running, jobAfter(6, core.JobCompleted, second)})
	if !all.succeeded(first) || !all.succeeded(second) || all.succeeded(other) {
		t.Errorf("succeeded: %v, %v and %v", all.succeeded(first), all.succeeded(second), all.succeeded(other))
	}
	if all.Latest(other) != running || all.Latest(running) != nil {
		t.Errorf("the latest reruns are %v and %v", all.Latest(other), all.Latest(running))
	}
}

func TestARerunSettlesOnlyTheElementWithItsIndex(t *testing.T) {
	one := asElement(jobAfter(2, core.JobFailed, nil), 1, 1)
	two := asElement(jobAfter(3, core.JobFailed, nil), 1, 2)
	all := newReruns([]*core.Job{asElement(jobAfter(5, core.JobCompleted, one), 4, 2)})
	if all.succeeded(one) || !all.succeeded(two) {
		t.Errorf("succeeded: %v and %v", all.succeeded(one), all.succeeded(two))
	}
}

func TestAJobThatNamesItselfIsNoRerun(t *testing.T) {
	job := jobAfter(1, core.JobFailed, nil)
	markRerun(job.Spec, job)
	if all := newReruns([]*core.Job{job}); all.succeeded(job) || all.Latest(job) != nil {
		t.Error("it is its own rerun")
	}
}

func TestARerunWithAllHintsInUseStaysValid(t *testing.T) {
	spec := &core.JobSpec{Terms: &core.Terms{}}
	for i := range 16 {
		spec.Terms.Hints = spec.Terms.Hints.With(fmt.Sprint("k", i), "v")
	}
	markRerun(spec, jobAfter(1, core.JobFailed, nil))
	if err := spec.On().Hints.Validate(); err != nil {
		t.Error(err)
	}
}

func TestListsSayInWordsWhyAJobWaits(t *testing.T) {
	for reason, want := range map[core.Reason]waiting{
		"Resources":                     {Words: "nodes are busy"},
		"BadConstraints":                {Words: "no node fits", Stuck: true},
		"QOSMaxGRESPerUser":             {Words: "a limit of its QOS"},
		"MaxCpuPerAccount":              {Words: "a limit of its QOS"},
		"AssocGrpCPURunMinutesLimit":    {Words: "a limit of its account"},
		"AssocGrpCPUMinutesLimit":       {Words: "its account’s budget"},
		"QOSGrpWallLimit":               {Words: "its QOS’s budget"},
		"QOSMaxWallDurationPerJobLimit": {Words: "too large for its QOS", Stuck: true},
		"AssocMaxMemPerNode":            {Words: "too large for its account", Stuck: true},
		"QOSMinGRES":                    {Words: "too small for its QOS", Stuck: true},
		"InSlurm":                       {Words: "InSlurm"},
	} {
		if got := waitingFor(reason); got != want {
			t.Errorf("%s: got %+v, want %+v", reason, got, want)
		}
	}
}

func TestAPendingJobShowsItsGPUsHoweverItAsksForThem(t *testing.T) {
	for want, terms := range map[float64]*core.Terms{2: {GresPerJob: "gpu:2"}, 6: {GresPerTask: "gpu:2"}} {
		job := &core.Job{Spec: &core.JobSpec{Nodes: 1, Tasks: 3, CPUsPerTask: 1, Terms: terms}}
		if got := gpusOf(job); got != want {
			t.Errorf("%+v: got %v GPUs", terms, got)
		}
	}
}
