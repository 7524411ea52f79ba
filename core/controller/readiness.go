package controller

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/supervisor"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// checks are what /readyz stands on.
type checks struct {
	process *probe.Check // stopping
	raft    *probe.Check // the member's own word
	network *probe.Check // see watchReachability
}

func newChecks(p *probe.Probe) checks {
	c := checks{process: p.Check("process", probe.Joining), raft: p.Check("raft", probe.Joining)}
	c.process.Set(probe.OK)
	c.network = p.Check("network", probe.OK)
	return c
}

func (c checks) stopping() { c.process.Set(probe.Stopping) }

// raftWord returns the member's readiness of this moment, which expires unless its monitor renews it.
func (c *Controller) raftWord() probe.Word {
	word, _ := c.member.Ready()
	return probe.Word(word)
}

// followReadiness carries the member's word to the probe.
func (c *Controller) followReadiness(ctx context.Context) error {
	for {
		c.checks.raft.Set(c.raftWord())
		if !chans.Await(ctx, c.member.ReadyChanged()) {
			return nil
		}
	}
}

// watchDeath ends the process when the core dies: probes and API say so, one line is
// logged, exit 70.
func (c *Controller) watchDeath(ctx context.Context) {
	died := make(chan supervisor.Death, 1)
	go func() {
		defer close(died)
		select {
		case death, ok := <-c.member.Died():
			if ok {
				died <- supervisor.Death{Kind: death.Kind, Cause: c.recordStall(death), Since: death.Since}
			}
		case <-ctx.Done():
		}
	}()
	supervisor.DeathWatch{
		Logger:         c.log,
		FailProbes:     func(supervisor.Death) { c.checks.raft.Set(probe.Dead) },
		RefuseRequests: c.refuseBecause,
		Facts:          c.facts,
		Code:           core.ExitCoreDied,
		Exit:           c.Exit,
	}.Run(ctx, died)
}

// recordStall returns the cause of a death. For a stall it adds the loop and its place, and saves them for the next process.
func (c *Controller) recordStall(death consensus.Death) (cause error) {
	if !strings.HasPrefix(death.Kind, "stalled-") {
		return death.Cause
	}
	exit := incident{At: time.Now(), Loop: "commits"} // unless one of the core's loops is known to be the reason
	for _, s := range c.loops.Stalls() {
		if s.Role == watchdog.Core {
			exit = incident{At: exit.At, Loop: s.Loop, Where: s.Where}
		}
	}
	go saveExit(filepath.Join(c.config.DataDir, lastStallFile), exit) // it has answersTime
	if exit.Where == "" {
		return death.Cause
	}
	return fmt.Errorf("%w; loop %q waits in %s", death.Cause, exit.Loop, exit.Where)
}

func (c *Controller) facts() []any {
	status := c.member.Status()
	return []any{
		"applied_index", status.AppliedIndex, "commit_index", status.CommitIndex,
		"last_index", status.LastIndex, "term", status.Term, "state", status.State,
	}
}

// answersTime lets the responses to requests in progress leave the process. The member has failed them all by then, and
// their clients need not wait for a timeout.
const answersTime = 50 * time.Millisecond

// refuseBecause makes the API answer nothing but why.
func (c *Controller) refuseBecause(death supervisor.Death) {
	err := core.Errorf(core.Unavailable, "controller %s has failed (%s: %w): use another controller", c.config.Name, death.Kind, death.Cause)
	c.refusal.Store(&err)
	time.Sleep(answersTime)
}

// refuse returns why a call is not served. A removed controller's state grows stale, so it serves only its status.
func (c *Controller) refuse(call string) error {
	if err := c.refusal.Load(); err != nil {
		return *err
	}
	if call == wireconnect.ClusterServiceStatusProcedure {
		return nil
	}
	if c.isRemoved() {
		return core.Errorf(core.Unavailable, "controller %s was removed from the cluster: use another controller", c.config.Name)
	}
	if err := c.member.Fenced(); err != nil {
		return err
	}
	return c.member.CheckLevel()
}
