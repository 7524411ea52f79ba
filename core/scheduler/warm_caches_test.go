package scheduler_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

func TestNewLeaderUsesStandbyCachesAndSeesLaterChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(2, 0))
		var queue []core.JobID
		for range 20 {
			queue = append(queue, c.submit(1, nice(5)))
		}
		honest := newPolicy("honest@1.0.0", firstFit)
		s := scheduler.New(scheduler.Config{MaxJobs: 8}, c.store.View, c, newSeat(honest), honest, time.Now, hclog.NewNullLogger())
		go func() { _ = s.Standby(t.Context()) }()
		time.Sleep(150 * time.Second)
		synctest.Wait()
		if s.Surveys(honest) != 2 || honest.called() != 0 || len(c.commands) != 0 {
			t.Fatalf("a follower made %d surveys, %d policy calls and %d proposals", s.Surveys(honest), honest.called(), len(c.commands))
		}

		c.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: queue[0]}}}, By: "ada"})
		c.register("n2", size(1, 0))
		urgent := c.submit(1)
		leading, stepDown := context.WithCancel(t.Context())
		defer stepDown()
		go func() { _ = s.Run(leading) }()
		time.Sleep(150 * time.Second)
		synctest.Wait()
		var running []core.JobID
		for job := range c.store.View().Allocated() {
			running = append(running, job.ID)
		}
		if want := []core.JobID{queue[1], queue[2], urgent}; !slices.Equal(running, want) {
			t.Errorf("jobs %v run, want %v", running, want)
		}
	})
}

func TestStandbyCachesReachTheFirstCycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for jobs, want := range map[int]uint64{8: 1, 9: 2} { // a short queue needs none
			c := newCluster(t, size(1, 0))
			for range jobs {
				c.submit(1)
			}
			honest := newPolicy("honest@1.0.0", firstFit)
			s := c.scheduler(scheduler.Config{MaxJobs: 8}, honest, honest)
			following, cancel := context.WithTimeout(t.Context(), 90*time.Second)
			_ = s.Standby(following)
			cancel()
			if _, err := s.Cycle(t.Context()); err != nil || s.Surveys(honest) != want {
				t.Errorf("with %d jobs: %d surveys, want %d (%v)", jobs, s.Surveys(honest), want, err)
			}
		}
	})
}
