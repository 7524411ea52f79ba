package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

const (
	faultsEvery    = 250 * time.Millisecond // between two looks of a leader at its own faults
	handoverRetry  = time.Second            // after a failed transfer to a controller that is known to be better
	handoverSearch = 5 * time.Second        // between two searches for one
)

// handOverOnFaults transfers leadership while this controller has a fault that another one lacks, until ctx is done. It
// is no task of the leader, because those may be what is stuck.
func (c *Controller) handOverOnFaults(ctx context.Context) error {
	var searchedAt time.Time
	for retry.Tick(ctx, faultsEvery) {
		if !c.leading() {
			searchedAt = time.Time{}
			continue
		}
		reason, hang := c.leaderFault()
		pause := handoverSearch
		if reason != "" && c.member.CanMakeRoom() {
			pause = handoverRetry
		}
		if reason != "" && time.Since(searchedAt) >= pause {
			c.handOver(ctx, reason, hang)
			searchedAt = time.Now()
		}
	}
	return nil
}

// leaderFault returns the worst reason to hand over, or "". If something hangs, it also returns that.
func (c *Controller) leaderFault() (reason string, hang *incident) {
	for _, s := range c.loops.Stalls() {
		// The monitor hands over for the core's other loops.
		if !s.Slow && (s.Role == watchdog.Leading || s.Loop == "monitor") {
			return describeStall(s), &incident{At: time.Now(), Loop: s.Loop, Where: s.Where}
		}
	}
	lookup, _, namesHang := c.names.Hanging()
	switch {
	case c.space.low():
		return "the disk is nearly full", nil
	case namesHang:
		return "the name service does not answer", &incident{At: time.Now(), Loop: nameServiceLoop, Where: lookup}
	case c.historyFails():
		return "job history cannot be written", nil
	}
	return "", nil
}

func (c *Controller) historyFails() bool { return c.history.WriteErr() != nil || c.isStuck("history") }

func (c *Controller) handOver(ctx context.Context, reason string, hang *incident) {
	undo := func() {}
	if hang != nil {
		undo = c.incidents.beginHandover(*hang)
	}
	transfer, cancel := context.WithTimeout(ctx, c.handoverLimit())
	defer cancel()
	err := c.member.MakeRoom(transfer)
	if err == nil {
		c.log.Warn("leadership transferred to a controller that is better off", "reason", reason)
		return
	}
	undo()
	if core.KindOf(err) != core.Conflict && ctx.Err() == nil {
		c.log.Warn("cannot transfer leadership to a controller that is better off", "reason", reason, "error", err)
	}
}

// admit returns why no job can be submitted, or nil. Clients retry the error of a leader that is handing over.
func (c *Controller) admit() error {
	switch {
	case !c.space.low():
		return nil
	case !c.leading() || c.member.CanMakeRoom():
		return core.Errorf(core.Unavailable, "the disk of controller %s is nearly full, and it is transferring leadership: retry", c.config.Name)
	}
	return core.Errorf(core.Exhausted, "%s", c.space.warning())
}

// storageWarnings describes the storage faults that the other controllers report to the leader.
func storageWarnings(servers []consensus.Server) (warnings []string) {
	for _, s := range servers {
		if s.LowSpace && !s.Leader {
			warnings = append(warnings, "the disk of controller "+s.Name+" is nearly full (below raft.disk_reserve): free space under its data_dir")
		}
		if s.NoHistory && !s.Leader {
			warnings = append(warnings, "controller "+s.Name+` cannot write its job history: see its own "rowel status" and its log`)
		}
	}
	return warnings
}

func storageOK(s consensus.Server) float64 {
	if s.LowSpace || s.NoHistory {
		return 0
	}
	return 1
}
