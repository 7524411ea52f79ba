package automation

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// picky fails for each request with an event of a job named odd, or of any job if it is broken.
type picky struct {
	isBroken bool
	skipped  []uint64
}

func (p *picky) Probe(_ context.Context, r *abi.AutomationRequest) error {
	if slices.ContainsFunc(r.Events, func(e abi.Event) bool { return p.isBroken || e.Job.Name == "odd" }) {
		return errors.New("trap")
	}
	return nil
}

func (p *picky) Skipping(job uint64, _ error) { p.skipped = append(p.skipped, job) }

func TestOneUsersJobDoesNotStopAnAutomation(t *testing.T) {
	for name, test := range map[string]struct {
		jobs          [][2]string // name and user
		seen, skipped []uint64
		isBroken      bool
	}{
		"alone":      {jobs: [][2]string{{"odd", "ann"}}, skipped: []uint64{1}},
		"broken":     {jobs: [][2]string{{"plain", "ann"}}, isBroken: true},
		"four users": {jobs: [][2]string{{"odd", "ann"}, {"odd", "bob"}, {"odd", "cy"}, {"odd", "di"}}},
		"one user":   {jobs: [][2]string{{"odd", "ann"}, {"plain", "bob"}, {"odd", "ann"}}, seen: []uint64{2}, skipped: []uint64{1, 3}},
		"two users":  {jobs: [][2]string{{"odd", "ann"}, {"plain", "bob"}, {"odd", "cy"}}, seen: []uint64{2}, skipped: []uint64{1, 3}},
	} {
		s, plugin := newSite(t, 0), &picky{isBroken: test.isBroken}
		var seen []uint64
		r := s.native("test", []string{abi.InputJobStarts}, nil, nil)
		r.Isolation = plugin
		r.React = func(ctx context.Context, request *abi.AutomationRequest) (_ abi.AutomationAnswer, fault, _ error) {
			fault = plugin.Probe(ctx, request)
			for i := 0; fault == nil && i < len(request.Events); i++ {
				seen = append(seen, request.Events[i].Job.ID)
			}
			return abi.AutomationAnswer{}, fault, nil
		}
		for _, job := range test.jobs {
			s.submit(1, func(spec *core.JobSpec) { spec.Name, spec.User = job[0], job[1] })
		}
		for range 6 {
			s.pass(time.Minute)
		}
		if !slices.Equal(seen, test.seen) || !slices.Equal(plugin.skipped, test.skipped) {
			t.Errorf("%s: it has seen %v and skipped %v", name, seen, plugin.skipped)
		}
	}
}
