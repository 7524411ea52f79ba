package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/network"
)

// chaosKind is one kind of fault. begin returns the function that ends it.
type chaosKind struct {
	name    string
	onAgent bool
	begin   func(c *chaos, f chaosFault) (end func())
}

// transientFaults may overlap freely.
var transientFaults = []chaosKind{
	{"kill", false, (*chaos).killDaemon},
	{"kill all controllers", false, (*chaos).killControllers},
	{"pause", false, (*chaos).pauseDaemon},
	{"isolate", false, (*chaos).isolateHost},
	{"cut one link, one way", false, (*chaos).cutLink},
	{"transfer leadership", false, (*chaos).transferLeadership},
	{"kill", true, (*chaos).killDaemon},
	{"pause", true, (*chaos).pauseDaemon},
	{"isolate", true, (*chaos).isolateHost},
	{"reboot without a disk", true, (*chaos).rebootDiskless},
}

// structuralFaults can cost the cluster a voter. A round has at most one: two could destroy the quorum for good.
var structuralFaults = []chaosKind{
	{"wipe", false, (*chaos).wipeController},
	{"delete snapshots", false, deleteOneOf("raft/snapshots", "raft/snapshots/*", "raft/snapshots/*/state.bin", "raft/snapshots/*/meta.json")},
	{"delete files", false, deleteOneOf("raft", "raft/raft.db", "raft/*wal*", "history.db", "cache")},
	{"demote or remove", false, (*chaos).changeMembership},
}

// chaosFault is one fault of a round. All of it is drawn beforehand, so that a seed always gives the same.
type chaosFault struct {
	chaosKind
	at, lasts time.Duration
	host      int
	onLeader  bool // replaces host, if there is a leader
	variant   int
	alone     bool // the only fault of its round
}

func (c *chaos) drawFaults() []chaosFault {
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(c.random.Int64N(int64(d))).Round(time.Millisecond)
	}
	drawn := make([]chaosFault, 1+c.random.IntN(4))
	long := c.random.IntN(5) == 0 // outlasts the readiness bound and health.down_after
	for i := range drawn {
		kinds := transientFaults
		if i == 0 && c.random.IntN(4) > 0 {
			kinds = structuralFaults
		}
		f := chaosFault{
			chaosKind: kinds[c.random.IntN(len(kinds))], at: upTo(3 * time.Second), lasts: upTo(3 * time.Second),
			host: c.random.IntN(chaosControllers), onLeader: c.random.IntN(2) == 0, variant: c.random.IntN(60), alone: len(drawn) == 1,
		}
		if f.onAgent {
			f.host, f.onLeader = chaosControllers+c.random.IntN(chaosAgents), false
		}
		if long {
			f.lasts += chaosDownAfter
		}
		drawn[i] = f
	}
	return drawn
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
	m, began := c.machines[f.host], time.Now()
	c.logf("%s: %s (%s)", m.name, f.name, f.lasts)
	undo := f.begin(c, f)
	return func() {
		undo()
		if f.onAgent && time.Since(began) > chaosDownAfter/3 { // the last heartbeat may be 5 s older than the fault
			m.outages = append(m.outages, time.Now())
		}
	}
}

func (c *chaos) killDaemon(f chaosFault) func() {
	m := c.machines[f.host]
	m.down++
	m.kill()
	return func() {
		if m.down--; m.down == 0 {
			c.onHost(f.host, m.start)
		}
	}
}

func (c *chaos) killControllers(f chaosFault) func() {
	var restarts []func()
	for f.host = range chaosControllers {
		restarts = append(restarts, c.killDaemon(f))
	}
	return func() {
		for _, restart := range restarts {
			restart()
		}
	}
}

func (c *chaos) pauseDaemon(f chaosFault) func() {
	m := c.machines[f.host]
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
	to := (f.host + 1 + f.variant%2) % chaosControllers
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
	to := c.replicas[(f.host+1+f.variant%2)%chaosControllers].name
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
	m, restart := c.machines[f.host], c.killDaemon(f)
	m.delete("raft")
	m.delete("history.db")
	if f.alone {
		m.delete("known-peers")
	}
	return restart
}

func deleteOneOf(patterns ...string) func(*chaos, chaosFault) func() {
	return func(c *chaos, f chaosFault) func() {
		m, pattern := c.machines[f.host], patterns[f.variant%len(patterns)]
		c.logf("%s: rm -rf %s", m.name, pattern)
		m.damaged = true
		m.delete(pattern)
		noticed := time.After(time.Second)
		return func() { <-noticed }
	}
}

func (c *chaos) rebootDiskless(f chaosFault) func() {
	m, restart := c.machines[f.host], c.killDaemon(f)
	c.killJobs(m)
	m.delete("*")
	return func() {
		restart()
		m.outages = append(m.outages, time.Now())
	}
}

// killJobs ends the shims and jobs that a machine's agent has started.
func (c *chaos) killJobs(m *chaosMachine) {
	for _, process := range processesOf(c.t.(*testing.T), m.data) {
		var pid int
		if _, err := fmt.Sscanf(process, "/proc/%d", &pid); err == nil {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// delete removes what matches in the data directory. A running daemon may add files meanwhile.
func (m *chaosMachine) delete(pattern string) {
	paths, _ := filepath.Glob(filepath.Join(m.data, pattern))
	for _, path := range paths {
		_ = os.RemoveAll(path)
	}
}
