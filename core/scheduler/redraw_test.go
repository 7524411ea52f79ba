package scheduler

import (
	"maps"
	"slices"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Redraw draws the picture that a policy is being shown from scratch, and returns how the two differ.
func (s *Scheduler) Redraw(view *state.View) string {
	drawn, anew := s.picture, &picture{}
	var of scene = view
	if drawn.section != nil {
		of = section{view, drawn.section}
	}
	anew.promises, anew.window.turn = drawn.promises, drawn.window.turn
	anew.promises.tried = maps.Clone(drawn.promises.tried)
	anew.draw(of, drawn.Cycle, drawn.now, s.config.MaxJobs)
	type rest struct {
		Waits   []core.Wait
		Timed   bool
		Next    any
		Expired []core.JobID
		Needs   []core.Resources
		Instead []bool
	}
	restOf := func(p *picture) (r rest) {
		noted := len(p.waits)
		defer func() { p.waits = p.waits[:noted] }()
		p.backlogWaits(p.gate.taken)
		r = rest{Waits: slices.Clone(p.waits), Timed: p.timed, Next: p.next, Expired: p.expired}
		slices.SortFunc(r.Waits, func(a, b core.Wait) int { return int(a.Job) - int(b.Job) })
		for _, c := range p.jobs {
			r.Needs, r.Instead = append(r.Needs, c.need), append(r.Instead, c.instead != nil)
		}
		return r
	}
	return cmp.Diff(anew.Picture, drawn.Picture, cmpopts.EquateEmpty()) + cmp.Diff(restOf(anew), restOf(drawn), cmpopts.EquateEmpty())
}
