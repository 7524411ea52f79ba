package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	storageEvery         = 250 * time.Millisecond // between two looks of a leader at its own storage
	handoverRetry        = time.Second            // after a failed transfer to a controller that is known to be better
	storageTransferEvery = 5 * time.Second        // between two searches for one
)

// transferOnStorageFault hands leadership over while this controller lacks disk space or cannot write its history, and another
// controller does better.
func (c *Controller) transferOnStorageFault(ctx context.Context) error {
	for pause := time.Duration(0); retry.Sleep(ctx, pause); {
		pause = retry.UntilTick(storageEvery)
		if !c.space.low() && c.history.WriteErr() == nil {
			continue
		}
		transfer, cancel := context.WithTimeout(ctx, c.handoverLimit())
		err := c.member.MakeRoom(transfer)
		cancel()
		if err == nil {
			c.log.Info("leadership transferred to a controller with healthy storage")
		} else if core.KindOf(err) != core.Conflict && ctx.Err() == nil {
			c.log.Warn("cannot transfer leadership to a controller with healthy storage", "error", err)
		}
		pause = storageTransferEvery
		if c.member.CanMakeRoom() {
			pause = handoverRetry
		}
	}
	return nil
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
