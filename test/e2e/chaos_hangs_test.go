package e2e

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"time"
)

var (
	hungHistory = chaosKind{name: "hang history.db", harm: whileItLasts, begin: (*chaos).hangHistory}
	frozenLoop  = chaosKind{name: "freeze a loop", harm: whileItLasts, begin: (*chaos).freezeSomeLoop}
)

// hangFaults leave their daemon running. The rounds take them in turn, so seeds 3 and 4 have each kind. Their number is
// odd, so that each meets every scenario.
var hangFaults = []chaosKind{
	{name: "block the log", onAgent: true, harm: harmless, begin: (*chaos).blockDaemonLog},
	frozenLoop,
	{name: "block the log", harm: harmless, begin: (*chaos).blockDaemonLog},
	{name: "hang the name service", harm: harmless, begin: (*chaos).hangNames},
	hungHistory,
	frozenLoop,
	{name: "hang the name service of all controllers", harm: harmless, begin: (*chaos).hangAllNames},
}

// chaosHangTime is the shortest hang: longer than raft.stall_timeout, so that it is noticed.
const chaosHangTime = 7 * time.Second

// prepareHangs draws a hang for each round, and gives the hosts what those need. It has its own random numbers, so the
// seed's other faults do not depend on it.
func (c *chaos) prepareHangs(seed uint64) {
	random := rand.New(rand.NewPCG(seed, lanControllers+2))
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(random.Int64N(int64(d))).Round(time.Millisecond)
	}
	for host, m := range c.hosts {
		m.mounts = newMountNamespace(c.t, c.net.Hosts[host])
	}
	c.prepare = func(host int) error { return c.hosts[host].mounts.enter() }
	var kinds []chaosKind
	for round := range chaosRounds {
		f := chaosFault{
			chaosKind: hangFaults[(int(seed)*chaosRounds+round)%len(hangFaults)],

			at: upTo(time.Second), lasts: chaosHangTime + upTo(2*time.Second),
			host: random.IntN(lanControllers), onLeader: random.IntN(3) > 0, variant: random.IntN(1000),
		}
		if f.onAgent {
			f.host, f.onLeader = lanControllers+random.IntN(lanAgents), false
		}
		c.hangs, kinds = append(c.hangs, f), append(kinds, f.chaosKind)
	}
	if hasKind(kinds, frozenLoop) {
		c.binary, c.withMetrics = freezableBinary(c.t), true
	}
	if hasKind(kinds, hungHistory) {
		for _, m := range c.hosts[:lanControllers] {
			m.history = m.mounts.mountRemote("")
			m.history.link("history.db", filepath.Join(m.data, "history.db"))
		}
	}
}

// nextHang returns the hang of the round that begins, unless it would do harm beside a fault that must be alone.
func (c *chaos) nextHang(alone bool) []chaosFault {
	next := c.hangs[:1]
	c.hangs = c.hangs[1:]
	if alone && next[0].harm != harmless {
		return nil
	}
	return next
}

func (c *chaos) blockDaemonLog(f chaosFault) func() {
	if c.hosts[f.host].exited() {
		return func() {}
	}
	return c.hosts[f.host].blockLog()
}

func (c *chaos) hangNames(f chaosFault) func() { return c.hosts[f.host].mounts.hangNameService() }

func (c *chaos) hangAllNames(chaosFault) func() {
	return onEach(func(i int) func() { return c.hosts[i].mounts.hangNameService() })(c.all()...)
}

// hangHistory has no effect on a controller that has lost the link to its file. A kill ends the hang, as a reboot would.
func (c *chaos) hangHistory(f chaosFault) func() {
	m := c.hosts[f.host]
	if m.exited() {
		return func() {}
	}
	m.endFileHang = m.history.hang()
	return m.endFileHang
}

// freezeSomeLoop chooses among the loops in the controller's metrics, except those that would make it exit.
func (c *chaos) freezeSomeLoop(f chaosFault) func() {
	r := c.replicas[f.host]
	loops := r.loops(&http.Transport{DialContext: c.net.Hosts[f.host].Dial, DisableKeepAlives: true})
	maps.DeleteFunc(loops, func(name string, _ bool) bool { return isCoreLoop(name) })
	if len(loops) == 0 { // the controller is down or paused
		return func() {}
	}
	name := slices.Sorted(maps.Keys(loops))[f.variant%len(loops)]
	frozen, thaw := r.freezeLoop(name)
	return func() {
		c.logf("%s: loop %q was frozen: %v", r.name, name, frozen())
		thaw()
	}
}
