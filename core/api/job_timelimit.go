package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// checkRunning decides whether an admitted update also changes the time limit of the started jobs of one reference.
// If it cannot, the update is refused, or limited to the pending elements of an array.
func (s *Server) checkRunning(view *state.View, c *core.UpdateJobs, preview *state.UpdatePreview) ([]string, error) {
	if !c.Running {
		return nil, nil
	}
	if len(preview.Started) == 0 {
		c.Running = false // a job that starts meanwhile is refused, since its node was not checked
		return nil, nil
	}
	notes, err := s.timeLimitNotes(view, *c.Changes.TimeLimit, preview.Started)
	if err != nil && preview.Pending {
		c.Running = false
		return []string{fmt.Sprintf("job %s: running elements keep their time limit: %v", preview.Ref, err)}, nil
	}
	if err != nil {
		return nil, core.Refuse(core.KindOf(err), "in_job", preview.Ref, err)
	}
	return notes, nil
}

func (s *Server) timeLimitNotes(view *state.View, limit time.Duration, jobs []*core.Job) (notes []string, err error) {
	for _, job := range jobs {
		note, err := s.config.Agents.CheckTimeLimitChange(job)
		if err != nil {
			return nil, err
		}
		if note != "" {
			notes = append(notes, note)
		}
		if crossesReservation(view.Rules(), job, limit, time.Now()) {
			notes = append(notes, fmt.Sprintf("job %s may now overlap a reservation, or be ended by its own", job.DisplayID()))
		}
	}
	return notes, nil
}

// crossesReservation reports whether reservations would keep a job from starting now for the rest of a new time limit.
func crossesReservation(rules *cluster.Rules, job *core.Job, limit time.Duration, now time.Time) bool {
	rest := *job.Spec
	if rest.TimeLimit = limit; limit != core.Unlimited {
		rest.TimeLimit = max(limit-job.Ran(now), time.Second)
	}
	ground, verdict := rules.Ground(&rest, now)
	return verdict != (cluster.Verdict{}) || rules.LimitInReservation(&rest, now) != rest.TimeLimit ||
		slices.ContainsFunc(job.Placements, func(on core.Placement) bool { return !rules.Open(ground, on.Node) })
}
