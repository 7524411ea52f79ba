package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/network"
)

// chaosKind is one kind of fault. begin returns the function that ends it.
type chaosKind struct {
	name    string
	onAgent bool
	harm    harm
	begin   func(c *chaos, f chaosFault) (end func())
}

// harm says for how long a fault excuses its host from serving.
type harm int

const (
	harmless harm = iota
	whileItLasts
	untilRecovery
)

// transientFaults may overlap freely.
var transientFaults = []chaosKind{
	{"kill", false, whileItLasts, (*chaos).killDaemon},
	{"kill all controllers", false, whileItLasts, (*chaos).killControllers},
	{"pause", false, whileItLasts, (*chaos).pauseDaemon},
	{"isolate", false, whileItLasts, (*chaos).isolateHost},
	{"cut one link, one way", false, whileItLasts, (*chaos).cutLink},
	{"transfer leadership", false, harmless, (*chaos).transferLeadership},
	{"step the clock", false, whileItLasts, (*chaos).stepClock},
	{"kill a client", false, harmless, (*chaos).killClient},
	{"fail the exports", false, harmless, (*chaos).failExports},
	{"kill", true, whileItLasts, (*chaos).killDaemon},
	{"pause", true, whileItLasts, (*chaos).pauseDaemon},
	{"isolate", true, whileItLasts, (*chaos).isolateHost},
	{"reboot without a disk", true, whileItLasts, (*chaos).rebootDiskless},
	{"step the clock", true, harmless, (*chaos).stepClock},
	{"order a power-down or a reboot", true, harmless, (*chaos).orderPower},
	{"fill the spool", true, untilRecovery, (*chaos).fillSpool},
}

// seamFaults strike between the steps of one piece of work. Each round has one in addition to its others.
var seamFaults = []chaosKind{
	{"reboot", true, whileItLasts, (*chaos).rebootNode},
	{"reboot while all controllers are down", true, whileItLasts, (*chaos).rebootDuringOutage},
	{"revoke, and restart without a quorum", false, whileItLasts, (*chaos).restartWithoutQuorum},
	{"revoke", false, harmless, (*chaos).revokeCredential},
	{"lose a reply", false, harmless, (*chaos).loseReply},
	{"save and restore", false, harmless, (*chaos).restoreSnapshot},
}

// linkFaults leave a controller running and partly reachable.
var linkFaults = []chaosKind{
	{"block", false, whileItLasts, (*chaos).impairLinks},
	{"pass only small packets", false, whileItLasts, func(c *chaos, f chaosFault) func() {
		f.link.maxPacket = smallPackets
		return c.impairLinks(f)
	}},
}

// structuralFaults can cost the cluster a voter. A round has at most one: two could destroy the quorum for good.
var structuralFaults = []chaosKind{
	{"wipe", false, untilRecovery, (*chaos).wipeController},
	{"delete snapshots", false, untilRecovery, deleteOneOf("raft/snapshots", "raft/snapshots/*", "raft/snapshots/*/state.bin", "raft/snapshots/*/meta.json")},
	{"delete files", false, untilRecovery, deleteOneOf("raft", "raft/raft.db", "raft/*wal*", "history.db", "cache")},
	{"demote or remove", false, untilRecovery, (*chaos).changeMembership},
}

// chaosFault is one fault of a round. All of it is drawn beforehand, so that a seed always gives the same.
type chaosFault struct {
	chaosKind
	at, lasts time.Duration
	host      int
	onLeader  bool // replaces host, if there is a leader
	variant   int
	link      linkFault
	alone     bool // no other fault of its round does harm
}

func (c *chaos) drawFaults(scenarios []chaosKind) []chaosFault {
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(c.random.Int64N(int64(d))).Round(time.Millisecond)
	}
	drawn := make([]chaosFault, 2+c.random.IntN(4))
	longOneIn := 12
	if hasKind(scenarios, frozenAgent) && c.overlapsScenario { // that round is long anyway
		longOneIn = 2
	}
	long := c.random.IntN(longOneIn) == 0 // outlasts the readiness bound and health.down_after
	for i := range drawn {
		kinds := transientFaults
		if i == 0 {
			kinds = [][]chaosKind{structuralFaults, structuralFaults, linkFaults, linkFaults, transientFaults}[c.random.IntN(5)]
		} else if i == 1 {
			kinds = seamFaults
		} else if c.random.IntN(6) == 0 {
			kinds = linkFaults
		}
		f := chaosFault{
			chaosKind: kinds[c.random.IntN(len(kinds))], at: upTo(3 * time.Second), lasts: upTo(3 * time.Second),
			host: c.random.IntN(lanControllers), onLeader: c.random.IntN(3) > 0, variant: c.random.IntN(60),
		}
		if i == 1 {
			f.lasts += 2 * recordingTime // for jobs to finish, and for a controller to start
			drawn[0].alone = len(drawn) == 2 && f.harm == harmless && len(scenarios) == 0
		}
		f.link = linkFault{
			others:   [][]int{toAll, toAll, toControllers, toAgents, {c.random.IntN(lanClient)}}[c.random.IntN(5)],
			port:     []uint16{0, apiPort, apiPort, raftPort}[c.random.IntN(4)],
			outgoing: c.random.IntN(4) == 0, replies: c.random.IntN(2) == 0,
		}
		if f.onAgent {
			f.host, f.onLeader = lanControllers+c.random.IntN(lanAgents), false
		}
		if long {
			f.lasts += lanDownAfter
		}
		drawn[i] = f
	}
	var first []chaosFault
	for _, kind := range scenarios {
		f := chaosFault{chaosKind: kind, lasts: 2*recordingTime + upTo(3*time.Second)}
		if kind.onAgent {
			f.host = lanControllers + c.random.IntN(lanAgents)
		}
		if kind.name == frozenAgent.name && c.overlapsScenario {
			f.lasts = lanDownAfter + time.Millisecond
		}
		first = append(first, f)
	}
	return slices.Concat(first, drawn, c.nextHang(drawn[0].alone))
}

func (c *chaos) inject(f chaosFault) (end func()) {
	if f.onLeader {
		ctx, cancel := timeout(c.t, 300*time.Millisecond)
		defer cancel()
		status, _ := c.client.Status(ctx)
		for i, r := range c.replicas {
			if r.name == status.GetLeader() {
				f.host = i
			}
		}
	}
	m, began := c.hosts[f.host], time.Now()
	c.logf("%s: %s (%s)", m.name, f.name, f.lasts)
	undo := f.begin(c, f)
	if f.harm == harmless {
		return undo
	}
	m.faults++
	m.unsound = m.unsound || f.harm == untilRecovery
	return func() {
		undo()
		if f.onAgent && time.Since(began) > lanDownAfter/3 { // the last heartbeat may be 5 s older than the fault
			m.outages = append(m.outages, time.Now())
		}
		// Without a majority, there may be no controller that can lead and that the nodes reach.
		if !c.hasMajority() && slices.ContainsFunc(c.hosts, func(h *chaosHost) bool { return h.agentLinks > 0 }) {
			for _, agent := range c.hosts[lanControllers:] {
				agent.outages = append(agent.outages, time.Now())
			}
		}
		m.faults--
		if m.faults == 0 {
			m.agentLinks = 0
		}
	}
}

func (c *chaos) impairLinks(f chaosFault) func() {
	c.logf("%s: %s", c.hosts[f.host].name, f.link)
	if slices.Max(f.link.others) >= lanControllers {
		c.hosts[f.host].agentLinks++
	}
	return c.impair(f.host, f.link)
}

// stepClock sets a daemon's clock wrong. An agent's stays within the validity of its certificate.
func (c *chaos) stepClock(f chaosFault) func() {
	steps := []time.Duration{90 * time.Second, -90 * time.Second, 2 * time.Hour, -2 * time.Hour, 245 * 24 * time.Hour}
	if f.onAgent {
		steps = steps[:3]
	}
	m, step := c.hosts[f.host], steps[f.variant%len(steps)]
	c.logf("%s: by %s", m.name, step)
	if !f.onAgent {
		c.clockStepped.Store(true)
	}
	shift := func(by time.Duration) {
		if m.skew += by; canShiftClock && !m.exited() {
			_ = shiftClock(m.daemon(), m.skew) // fails for a daemon that is starting or exiting
		}
	}
	if step < -time.Hour {
		m.setBack = m.cmd
	}
	shift(step)
	return func() { shift(-step) }
}

// killClient kills a client whose job is pending or running. The job has no time limit, and must end nevertheless.
func (c *chaos) killClient(f chaosFault) func() {
	args := [][]string{{"alloc"}, {"run", "-N2"}, {"alloc", "--begin=now+5"}, {"run", "-N2", "--begin=now+5"}}[f.variant%4]
	c.logf("rowel %s", strings.Join(args, " "))
	client, _, _ := c.startOnClient(c.t.Context(), "", append(args, "--mem=64", "--", "sleep", "300")...)
	return func() {
		for _, pid := range append(childrenOf(c.t, client.Process.Pid), client.Process.Pid) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		_ = client.Wait()
	}
}

// mountSpool puts an agent's data directory on a small file system.
func mountSpool(t *testing.T, dir string) {
	if err := errors.Join(os.Mkdir(dir, 0o755), unix.Mount("tmpfs", dir, "tmpfs", 0, "size=32m,mode=755")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
}

func (c *chaos) fillSpool(f chaosFault) func() {
	m := c.hosts[f.host]
	c.fillers.Add(1)
	filler, err := os.CreateTemp(m.data, "filler")
	if err != nil {
		c.t.Fatal(err)
	}
	for block := make([]byte, 1<<20); err == nil; {
		_, err = filler.Write(block)
	}
	_ = filler.Close()
	return func() {
		_ = os.Remove(filler.Name()) // a reboot may have done so
		c.fillers.Add(-1)
		m.outages, m.spoolLosses = append(m.outages, time.Now()), append(m.spoolLosses, time.Now())
	}
}

func (c *chaos) killDaemon(f chaosFault) func() {
	m := c.hosts[f.host]
	m.down++
	if m.endFileHang != nil { // or the kernel might keep the process
		m.endFileHang()
	}
	m.kill()
	return func() {
		if m.down--; m.down == 0 {
			c.restart(f.host)
		}
	}
}

func (c *chaos) killControllers(f chaosFault) func() { return c.killControllersExcept(f, -1) }

func (c *chaos) killControllersExcept(f chaosFault, spared int) func() {
	var restarts []func()
	for f.host = range lanControllers {
		if f.host == spared {
			continue
		}
		m, restart := c.hosts[f.host], c.killDaemon(f)
		m.faults++
		restarts = append(restarts, func() { restart(); m.faults-- })
	}
	return func() {
		for _, restart := range restarts {
			restart()
		}
	}
}

func (c *chaos) pauseDaemon(f chaosFault) func() {
	m := c.hosts[f.host]
	if m.exited() {
		return func() {}
	}
	daemon, _ := os.FindProcess(m.daemon()) // a pidfd: it signals no other process if this one is killed meanwhile
	_ = daemon.Signal(syscall.SIGSTOP)
	return func() { _ = daemon.Signal(syscall.SIGCONT) }
}

func (c *chaos) isolateHost(f chaosFault) func() {
	c.net.Isolate(f.host)
	return func() { c.net.Around(f.host, network.Quality{}) }
}

func (c *chaos) cutLink(f chaosFault) func() {
	to := (f.host + 1 + f.variant%2) % lanControllers
	c.net.Set(f.host, to, network.Quality{Cut: true})
	return func() { c.net.Set(f.host, to, network.Quality{}) }
}

// request sends an operator's request in the background. A refusal is no defect.
func (c *chaos) request(what string, send func(context.Context) error) func() {
	c.operator.Go(func() {
		ctx, cancel := timeout(c.t, 3*time.Second)
		defer cancel()
		c.logf("%s: error %v", what, send(ctx))
	})
	return func() {}
}

func (c *chaos) transferLeadership(f chaosFault) func() {
	to := c.replicas[(f.host+1+f.variant%2)%lanControllers].name
	return c.request("transfer to "+to, func(ctx context.Context) error {
		_, err := c.client.TransferLeadership(ctx, to)
		return err
	})
}

func (c *chaos) changeMembership(f chaosFault) func() {
	name := c.replicas[f.host].name
	if f.variant%2 == 0 {
		return c.request("demote "+name, func(ctx context.Context) error { return c.client.DemoteMember(ctx, name) })
	}
	return c.request("remove "+name, func(ctx context.Context) error { return c.client.RemoveMember(ctx, name) })
}

// wipeController empties a data directory. A founder without peers keeps its known-peers file if other faults may
// hide the cluster from it: with neither, it cannot be told from a new installation.
func (c *chaos) wipeController(f chaosFault) func() {
	m, restart := c.hosts[f.host], c.killDaemon(f)
	m.delete("raft")
	m.delete("history.db")
	if f.alone {
		m.delete("known-peers")
	}
	return restart
}

func deleteOneOf(patterns ...string) func(*chaos, chaosFault) func() {
	return func(c *chaos, f chaosFault) func() {
		m, pattern := c.hosts[f.host], patterns[f.variant%len(patterns)]
		c.logf("%s: rm -rf %s", m.name, pattern)
		m.damaged = true
		m.delete(pattern)
		noticed := time.After(time.Second)
		return func() { <-noticed }
	}
}

func (c *chaos) rebootDiskless(f chaosFault) func() {
	m, restart := c.hosts[f.host], c.killDaemon(f)
	c.killJobs(m.machine)
	m.delete("*")
	return func() {
		restart()
		m.outages, m.spoolLosses = append(m.outages, time.Now()), append(m.spoolLosses, time.Now())
	}
}

// delete removes what matches in the data directory. A running daemon may add files meanwhile.
func (m *chaosHost) delete(pattern string) {
	paths, _ := filepath.Glob(filepath.Join(m.data, pattern))
	for _, path := range paths {
		_ = os.RemoveAll(path)
	}
}
