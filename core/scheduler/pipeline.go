package scheduler

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/validate"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// backlogInterval is how soon the next cycle follows if one had too many pending reasons to write.
const backlogInterval = 50 * time.Millisecond

// pipeline is the stages of one policy, with the caches that make its next cycle cheap.
type pipeline struct {
	queue     eligible.Queue
	window    window.Window
	gates     gate.Stage
	input     input.Builder
	validator validate.Validator
	stranded  strandedJobs
	idle      idleWaits
	gatedIdle idleWaits
	claims    []eligible.Claim           // its reservations, as other policies must respect them
	shared    map[string]*sharedPipeline // by partition

	turn   int // of the window's rotating share
	turned time.Time
	built  builtInput
}

// builtInput describes a pipeline's window and input, and their sources other than the queue.
type builtInput struct {
	update      uint64 // the last of the queue's for which they are right; 0 behind gates
	fingerprint uint64
	turn        int
	names       []string
	reserved    []core.ExpectedStart
}

// selectJobs runs the first two stages.
func (p *pipeline) selectJobs(scope eligible.Scope, maxJobs int) {
	p.queue.Update(scope)
	p.window.Select(&p.queue, p.windowOptions(maxJobs))
}

func (p *pipeline) windowOptions(maxJobs int) window.Options {
	return window.Options{Size: maxJobs, Turn: p.turn, Peers: p.input.Optional.Has(abi.InputPeers)}
}

func (p *pipeline) check(plan *abi.Plan) error {
	return p.validator.Check(&p.window, &p.input, plan)
}

// reservations returns the backfill reservations of the last plan, and those that jobs keep while they lack licenses.
func (p *pipeline) reservations() (starts []core.ExpectedStart) {
	for _, claim := range p.queue.Carried {
		starts = append(starts, claim.ExpectedStart)
	}
	return append(starts, p.validator.Expected...)
}

// claimsOf returns those of the reservations whose jobs are still eligible, or lack only licenses.
func (p *pipeline) claimsOf(starts []core.ExpectedStart) []eligible.Claim {
	claims, byJob := slices.Concat(p.queue.Carried, p.queue.Kept), make(map[core.JobID]core.ExpectedStart, len(starts))
	for _, start := range starts {
		byJob[start.Job] = start
	}
	for _, c := range p.window.Jobs {
		if start, reserved := byJob[c.ID]; reserved {
			claims = append(claims, eligible.Claim{ExpectedStart: start, Rank: c.Rank()})
		}
	}
	return claims
}

// prepare runs the stages before the call. view supplies the policy's state and feeds. With reuse, it keeps the last
// input if only the passage of time has changed it, which the safety cycle shows. The policy must then not be called.
func (s *Scheduler) prepare(p *pipeline, policy Policy, scope eligible.Scope, view *state.View, cycle uint64, reuse bool) {
	s.declareInputs(p, policy, view)
	p.queue.Update(scope)
	q, built := &p.queue, &p.built
	if reuse && q.Unchanged && built.update+1 == q.Updates && built.turn == p.turn &&
		slices.Equal(built.names, p.input.Optional.Names) && slices.EqualFunc(built.reserved, q.Backfill.Starts, sameStart) &&
		p.input.Keep(q) {
		built.update++
		return
	}
	p.window.Select(q, p.windowOptions(s.config.MaxJobs))
	p.input.Build(&p.window, cycle)
	*built = builtInput{q.Updates, p.input.Fingerprint(), p.turn, p.input.Optional.Names, q.Backfill.Starts}
}

func (s *Scheduler) declareInputs(p *pipeline, policy Policy, view *state.View) {
	if reader, ok := policy.(InputReader); ok {
		optional := &p.input.Optional
		optional.Names, optional.Loads = reader.Inputs(), s.config.Loads
		optional.Plugin, optional.View = pluginName(policy), view
	}
}

// pluginName returns the name under which a policy's state is kept: all its versions share it.
func pluginName(policy Policy) string {
	name, _, _ := strings.Cut(policy.Name(), "@")
	return name
}
