package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/supervisor"
)

// runLeaderTasks starts the leader's tasks after each election of this replica, and stops them when it loses
// leadership.
func (c *Controller) runLeaderTasks(ctx context.Context) error {
	forget := &purger{
		retention: c.config.Jobs.Retention,
		view:      c.store.View,
		history:   func() uint64 { return min(c.history.Index(), c.store.View().ConsumedIndex(), c.mail.KeepFrom()) },
		paused:    c.api.Restoring,
		proposer:  c.proposer(),
		clock:     c.clocks.strict.Now,
		log:       c.log.Named("forget"),
	}
	tasks := supervisor.NewLeaderTasks(c.log.Named("leader"))
	tasks.Loops = c.loops
	tasks.Add("memory for takeover", c.memory.TakeOver)
	tasks.Add("announce", c.announce)
	tasks.Add("scheduler", c.scheduler.Run)
	tasks.Add("shadow", c.observers.shadow.Run)
	tasks.Add("seeds", c.seeder.run)
	tasks.Add("mail", c.mail.Run)
	tasks.Add("dispatch", c.dispatch.Run)
	tasks.Add("health", c.health.Run)
	tasks.Add("checks", c.health.RunChecks)
	tasks.Add("automations", c.automations.supervisor.Run)
	tasks.Add("commands", c.automations.executor.Run)
	tasks.Add("reservations", c.replaceReservedNodes)
	tasks.Add("topologies", c.migrateTopologies)
	tasks.Add("groups", c.api.WatchGroups)
	tasks.Add("owners", c.api.WatchOwners)
	tasks.Add("user names", c.api.WatchUserNames)
	tasks.Add("import lease", c.api.ExpireImportLease)
	tasks.Add("backlog", c.continueBacklog)
	tasks.Add("forget", forget.run)
	if c.credentials != nil {
		tasks.Add("certificate warnings", c.logCertificateWarnings)
	}
	if c.archive != nil {
		tasks.Add("postgres", c.exportToArchive)
	}
	return tasks.Run(ctx, c.leads(ctx))
}

// leads delivers every change of whether this replica leads, until ctx is done.
func (c *Controller) leads(ctx context.Context) <-chan bool {
	changes := make(chan bool)
	go func() {
		defer close(changes)
		last := false
		for {
			now, changed := c.member.Leadership()
			if now.Leading != last {
				if now.Leading {
					c.awaitSettings(ctx)
				}
				if !chans.Send(ctx, changes, now.Leading) {
					return
				}
				last = now.Leading
			}
			if !chans.Await(ctx, changed) {
				return
			}
		}
	}()
	return changes
}

// leading reports whether this replica leads.
func (c *Controller) leading() bool {
	leadership, _ := c.member.Leadership()
	return leadership.Leading
}

// announce replicates this leader's API address, so that followers can forward requests. It is also the first entry of
// a new leader, after everything that the old one committed.
func (c *Controller) announce(ctx context.Context) error {
	leadership, _ := c.member.Leadership()
	member := core.Member{
		ServerID:   leadership.LeaderID,
		Name:       c.config.Name,
		APIAddress: advertised(c.config.AdvertiseAPI(), c.listeners.API),
		Version:    c.version,
	}
	if known, ok := c.store.View().Member(member.ServerID); ok && known == member {
		return nil
	}
	_, err := c.proposer().Propose(ctx, core.AnnounceMember{Member: member})
	return err
}

// handover is the part that is stopped first: it refuses new traffic and transfers leadership.
type handover struct{ *Controller }

// handoverLimit bounds a transfer: a cluster that cannot take over elects. It stays below the supervisor's stop timeout.
func (c *Controller) handoverLimit() time.Duration {
	return min(max(3*time.Second, 2*c.config.Raft.ElectionTimeout), 9*time.Second)
}

// Start does nothing.
func (h handover) Start(context.Context) error { return nil }

// Stop makes the replica unready and gives leadership away if it can.
func (h handover) Stop(ctx context.Context) error {
	h.checks.stopping()
	if !h.leading() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, h.handoverLimit())
	defer cancel()
	if err := h.member.TransferLeadership(ctx, ""); err != nil {
		if kind := core.KindOf(err); kind != core.Conflict && kind != core.NotLeader { // there is no other voter, or this one no longer leads
			h.log.Warn("leadership transfer failed", "error", err)
		}
		return nil
	}
	// The election of the successor needs votes, perhaps this one's, and clients that ask
	// here meanwhile are passed on.
	_, _ = h.awaitSuccessor(ctx) // this one stops either way
	return nil
}
