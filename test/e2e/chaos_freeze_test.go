package e2e

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// freezeAgent stops an agent, and then cancels a job, an array element and a component on its node. The fault lasts
// until the node is down. Unless overlapsScenario is set, the round's other faults begin only then.
func (c *chaos) freezeAgent(f chaosFault) func() {
	frozen, other := c.hosts[f.host], c.hosts[lanControllers+(f.host-lanControllers+1)%lanAgents]
	staged, began := c.stageJobs(), time.Now()
	ordinary, array, het := staged.submitKinds("frozen", frozen.name, other.name)
	daemon, thaw := frozen.daemon(), c.pauseDaemon(f)
	for _, ref := range []core.JobRef{{ID: ordinary}, {ID: array, Index: new(uint32(0))}, {ID: het, Offset: new(uint32(1))}} {
		c.logf("cancel %s: error %v", ref, c.cancelAndNote(c.t.Context(), ref))
	}
	cancelled := time.Now()
	c.finalChecks = append(c.finalChecks, func(records jobRecords) {
		excused := c.rollbacks.touch(period{began, cancelled}) || other.lostJobsSince(began)
		noted := slices.ContainsFunc(c.cancellations.list, func(of cancellation) bool { return of.job.ID == het+1 })
		if leader := records.last(core.JobRef{ID: het}); noted && !excused && (leader.State != core.JobCompleted || core.RestartCount(leader.Attempt) > 0) {
			c.t.Errorf("a cancelled component did not end alone: %s", describeComponent(leader))
		}
	})
	down := !c.overlapsScenario && c.awaitDown(frozen, daemon)
	return func() {
		c.logf("%s continues; its node went down: %v", frozen.name, down || c.awaitDown(frozen, daemon))
		thaw()
		staged.letExit()
	}
}

// awaitDown reports whether the node of a stopped agent has gone down. It gives up if the faults in effect leave no
// majority, or if one of them has restarted or continued the agent.
func (c *chaos) awaitDown(m *chaosHost, daemon int) bool {
	for deadline := time.Now().Add(3 * lanDownAfter); ; waitFor(c.t.Context(), 300*time.Millisecond) {
		c.supervise()
		ctx, cancel := timeout(c.t, time.Second)
		detail, err := c.client.Node(ctx, m.name, false)
		cancel()
		down := err == nil && detail.Node.Down
		if down || !c.hasMajority() || !isStopped(daemon) || time.Now().After(deadline) {
			return down
		}
	}
}
