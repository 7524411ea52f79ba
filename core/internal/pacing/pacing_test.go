package pacing

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// site follows one node, on which the jobs from first to before next await their verdicts.
type site struct {
	Pacer
	now         time.Time
	first, next core.JobID
}

func (s *site) isPaused() bool {
	open := map[string]map[core.JobID]bool{}
	for job := s.first; job < s.next; job++ {
		if open["n1"] == nil {
			open["n1"] = map[core.JobID]bool{}
		}
		open["n1"][job] = true
	}
	return s.pausedBy(open, s.now)["n1"]
}

// failUntilPaused returns how many jobs the node has started and failed.
func (s *site) failUntilPaused() (failed int) {
	for ; !s.isPaused() && failed <= maxLimit; failed++ {
		s.next++
	}
	return failed
}

func (s *site) pass() {
	s.first = s.next
	s.isPaused()
}

func TestLimitDoublesWithEachPassUpToItsMaximum(t *testing.T) {
	var s site
	for _, want := range []int{1, 2, 4, 8, 16, 32, 64, 64} {
		if got := s.failUntilPaused(); got != want {
			t.Fatalf("%d jobs have failed before the pause, want %d", got, want)
		}
		s.pass()
	}
}

func TestLimitThatWasNotReachedStays(t *testing.T) {
	var s site
	s.failUntilPaused()
	s.pass()
	for range 5 {
		s.next++
		s.isPaused()
		s.pass()
	}
	if got := s.failUntilPaused(); got != 2 {
		t.Errorf("%d jobs have failed before the pause", got)
	}
}

func TestBrokenNodeRestsAfterEachFailedJob(t *testing.T) {
	isBroken := true
	s := site{Pacer: Pacer{IsBroken: func(string) bool { return isBroken }}, now: time.Unix(1000, 0)}
	lost := 0
	for range 150 {
		lost += s.failUntilPaused()
		s.pass()
		s.now = s.now.Add(time.Second)
	}
	if lost != 3 {
		t.Errorf("%d jobs are lost in 150 s", lost)
	}
	isBroken = false
	if s.isPaused() {
		t.Error("the node rests after its check has passed")
	}
}

func TestQuietNodeForgetsItsLimit(t *testing.T) {
	for quiet, want := range map[time.Duration]int{memory - time.Millisecond: 2, memory: 1} {
		var s site
		s.failUntilPaused()
		s.now = s.now.Add(time.Minute)
		s.pass()
		s.now = s.now.Add(quiet)
		if got := s.failUntilPaused(); got != want {
			t.Errorf("after %s, %d jobs have failed before the pause, want %d", quiet, got, want)
		}
	}
}

func TestCheckThatNeverAnswersCostsFiveJobsUntilItsDeadline(t *testing.T) {
	s := site{now: time.Unix(1000, 0)}
	var failedAt []int
	for second := range 120 {
		for range s.failUntilPaused() {
			failedAt = append(failedAt, second)
		}
		s.now = s.now.Add(time.Second)
	}
	if len(failedAt) != 5 || [5]int(failedAt) != [5]int{0, 10, 20, 40, 80} {
		t.Errorf("jobs have failed in the seconds %v", failedAt)
	}
}
