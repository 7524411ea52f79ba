package scheduler

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/call"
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
	hasWithheld bool // its last plan had a job of Config.Withholds

	queue      eligible.Queue
	window     window.Window
	gates      gate.Stage
	faultyJobs faultyJobs
	input      input.Builder
	validator  validate.Validator
	stranded   strandedJobs
	idle       idleWaits
	gatedIdle  idleWaits
	claims     []eligible.Claim     // its reservations, as other policies must respect them
	blocked    map[core.JobID]bool  // of the substitute: see prober.placeComponents
	shared     map[string]*pipeline // by partition: for the jobs that share CPUs
	postponed  []core.JobID         // would have preempted in its last pass, but try to share CPUs first

	turn     int // of the window's rotating share
	turned   time.Time
	built    builtInput
	answered *uint64 // the fingerprint of the last input whose plan was applied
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

// reservations returns the backfill reservations of the last plan, after the carried ones.
func (p *pipeline) reservations() []core.ExpectedStart {
	return append(p.carriedReservations(), p.validator.Expected...)
}

// carriedReservations returns those of the jobs that the policy does not see, because they lack licenses or a rule
// keeps them off their nodes for now.
func (p *pipeline) carriedReservations() (starts []core.ExpectedStart) {
	for _, claim := range p.queue.Carried {
		starts = append(starts, claim.ExpectedStart)
	}
	return starts
}

func (p *pipeline) loadReservations(starts []core.ExpectedStart) { p.queue.Backfill.Load(starts) }

func (p *pipeline) licenseWaits() []eligible.LicenseWait { return p.queue.Claimants() }

// claimsOf returns those of the reservations whose jobs are still eligible, or lack only licenses.
func (p *pipeline) claimsOf(starts []core.ExpectedStart) []eligible.Claim {
	claims, byJob := slices.Concat(p.queue.Carried, p.queue.Kept), make(map[core.JobID][]core.ExpectedStart, len(starts))
	for _, start := range starts {
		byJob[start.Job] = append(byJob[start.Job], start)
	}
	for _, c := range p.window.Jobs {
		for _, start := range slices.Backward(byJob[c.ID]) {
			if c.Alternative == 0 || start.Partition == c.OtherPartition() {
				claims = append(claims, eligible.Claim{ExpectedStart: start, Rank: c.Rank()})
				break
			}
		}
	}
	return claims
}

// build runs the stages before the call, in a cluster without gates. With reuse, it keeps the last input if only the
// passage of time has changed it, which the safety cycle shows. The policy must then not be called.
func (p *pipeline) build(scope eligible.Scope, maxJobs int, cycle uint64, reuse bool) {
	p.queue.Update(scope)
	q, built := &p.queue, &p.built
	if reuse && p.hasSameSources() && p.input.Keep(q) {
		built.update++
		return
	}
	p.window.Select(q, p.windowOptions(maxJobs))
	p.input.Build(&p.window, cycle)
	*built = builtInput{
		update:      q.Updates,
		fingerprint: p.input.Fingerprint(),
		turn:        p.turn,
		names:       p.input.Optional.Names,
		reserved:    q.Backfill.Starts,
	}
}

// hasSameSources reports whether the last input was built from the same queue, window, inputs and reservations.
func (p *pipeline) hasSameSources() bool {
	q, built := &p.queue, &p.built
	sameQueue := q.Unchanged && built.update+1 == q.Updates
	sameOptions := built.turn == p.turn && slices.Equal(built.names, p.input.Optional.Names)
	return sameQueue && sameOptions && slices.EqualFunc(built.reserved, q.Backfill.Starts, sameStart)
}

// declareInputs selects a policy's optional inputs. view supplies its state and feeds.
func declareInputs(optional *input.Optional, policy Policy, loads Loads, view *state.View) {
	if reader, ok := policy.(InputReader); ok {
		optional.Names, optional.Loads = reader.Inputs(), loads
		optional.Plugin, optional.View = pluginName(policy), view
	}
}

// outcome returns the size of the input.
func (p *pipeline) outcome() Outcome {
	return Outcome{Nodes: len(p.queue.Nodes.List), Jobs: len(p.window.Jobs), Running: p.input.Picture.Running.Len()}
}

// hasWork reports whether the input has pending jobs, or finished ones that the policy has not seen.
func (p *pipeline) hasWork() bool { return len(p.window.Jobs)+p.input.Optional.Finished.Unseen > 0 }

func (p *pipeline) isAnswered() bool { return p.answered != nil && *p.answered == p.built.fingerprint }

// setAnswered ends a pass that succeeded. seen says that the policy itself has answered, not the fallback.
func (p *pipeline) setAnswered(seen bool) {
	p.answered = new(p.built.fingerprint)
	if seen {
		p.input.Optional.Finished.Unseen = 0
	}
}

func (p *pipeline) call(ctx context.Context, caller call.Caller, policy Policy) (call.Result, error) {
	return caller.Call(ctx, policy, &p.input.Picture, p.check)
}

// planOf returns the starts and preemptions of a call's valid plan, and sets the reasons of the window's other jobs.
func (p *pipeline) planOf(result call.Result, config *Config, consent validate.Consent) core.Plan {
	p.validator.Adjust(consent)
	if config.WatchStranded {
		p.stranded.update(&p.input.Picture, result.Plan, result.Policy, p.queue.Now)
		p.idle.update(plannedBesideIdle(&p.input.Picture, result.Plan), p.queue.Now)
	}
	if !config.SkipReasons {
		p.validator.SetReasons(result.Policy, p.stranded.rows)
	}
	return core.Plan{Starts: p.validator.Starts, Preempts: p.validator.Preempts}
}

// setBacklogReasons sets the reasons of the jobs outside the window. started says that the last plan has starts.
func (p *pipeline) setBacklogReasons(started bool) {
	usage := p.queue.Limits.Usage
	if started {
		usage = p.validator.Usage
	}
	if p.window.SetBacklogReasons(usage) {
		p.queue.PollAt(p.queue.Now.Add(backlogInterval))
	}
}

// pluginName returns the name under which a policy's state is kept: all its versions share it.
func pluginName(policy Policy) string {
	name, _, _ := strings.Cut(policy.Name(), "@")
	return name
}
