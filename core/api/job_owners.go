package api

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

const (
	ownersInterval = 10 * time.Second // between two passes of WatchOwners
	maxHeldAtOnce  = 1000             // records in one command
)

// WatchOwners holds the pending jobs whose UID or name has become another account's, before a node has to refuse them.
// It also keeps the groups of the users with recurring jobs current for dispatch. It is a leader-only task.
func (s *Server) WatchOwners(ctx context.Context) error {
	for {
		watchdog.Busy(ctx)
		if err := s.holdJobsOfFormerUsers(ctx, s.config.View()); err != nil && ctx.Err() == nil {
			s.log.Warn("holding the jobs of former users failed, retrying", "error", err)
		}
		watchdog.Idle(ctx)
		if !retry.Sleep(ctx, ownersInterval) {
			return nil
		}
	}
}

func (s *Server) holdJobsOfFormerUsers(ctx context.Context, view *state.View) error {
	for why, refs := range s.jobsOfFormerUsers(ctx, view) {
		for part := range slices.Chunk(refs, maxHeldAtOnce) {
			hold := func(jobs core.JobSelection) core.Command { return owner.Hold(jobs, why) }
			if _, err := s.proposeInParts(ctx, core.JobSelection{Refs: part}, hold); err != nil {
				return err
			}
			watchdog.Advance(ctx)
		}
		s.log.Warn("jobs of a former user held", "jobs", len(refs), "error", why)
	}
	return nil
}

// jobsOfFormerUsers returns the pending jobs to hold, by the reason. It stops at a lookup that hangs.
func (s *Server) jobsOfFormerUsers(ctx context.Context, view *state.View) map[string][]core.JobRef {
	type user struct {
		name   string
		uid    uint32
		recurs bool
	}
	var verdicts map[user]error
	former := map[string][]core.JobRef{}
	for job := range view.Pending() {
		spec := job.Spec
		if job.Held == core.HeldByOperator || s.privileged(spec.UID) {
			continue
		}
		key := user{name: spec.User, uid: spec.UID, recurs: owner.Recurs(spec)}
		err := lazymap.Get(&verdicts, key, func() error {
			watchdog.Advance(ctx)
			if key.recurs {
				_, _ = s.config.Names.GroupIDs(spec.UID) // after a failure, the last list serves
			}
			return owner.Check(spec, view.Rules().Spec().UserAliases, s.config.Names)
		})
		if err == nil {
			continue
		}
		if changed, hasChanged := errors.AsType[*owner.ChangedError](err); hasChanged {
			why := changed.Error()
			former[why] = append(former[why], core.JobRef{ID: job.ID})
		}
		if errors.Is(err, nameservice.ErrNoAnswer) || ctx.Err() != nil {
			break
		}
	}
	return former
}
