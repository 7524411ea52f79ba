package test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/network"
)

const (
	chaosControllers = 3
	chaosAgents      = 2
	chaosRounds      = 3
	chaosDownAfter   = 12 * time.Second
	chaosRecovery    = 90 * time.Second // for the cluster to be complete again after a round
)

// TestChaos runs three controllers, two agents and a stream of jobs through rounds of overlapping faults. The seed
// decides the configuration, the faults and their timing; the operating system's scheduling is not reproduced.
// ROWEL_SEEDS=7 or ROWEL_SEEDS=1-50 chooses seeds. ROWEL_TORTURE runs 200.
func TestChaos(t *testing.T) {
	t.Parallel()
	var first, last uint64 = 1, 4
	if os.Getenv(torture) != "" {
		last = 200
	}
	if seeds := os.Getenv("ROWEL_SEEDS"); seeds != "" {
		if _, err := fmt.Sscanf(seeds+"-"+seeds, "%d-%d", &first, &last); err != nil || last < first {
			t.Fatalf("ROWEL_SEEDS=%s: want a number or a range such as 1-50", seeds)
		}
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			c := newChaos(t, seed)
			load := c.startLoad(seed)
			defer load.stop()
			for range chaosRounds {
				c.round()
				c.awaitRecovery()
			}
			load.stop()
			load.check()
			c.supervise()
		})
	}
}

// chaos is a cluster under faults. Hosts are numbered controllers first, then agents. Only the test's own
// goroutine starts and stops processes.
type chaos struct {
	*wired
	random    *rand.Rand
	clusterID string
	grown     bool // the first controller founded the cluster and still has no peers

	machines []*chaosMachine
	operator sync.WaitGroup // membership requests in flight
}

// chaosMachine is one host and its daemon.
type chaosMachine struct {
	*process
	name, data string
	down       int         // faults that keep it from running
	damaged    bool        // files of its Raft store were deleted in this round
	outages    []time.Time // ends of the faults that may cost an agent's node its jobs
}

func newChaos(t *testing.T, seed uint64) *chaos {
	net := network.New(t, chaosControllers+chaosAgents)
	c := &chaos{wired: newWiredOn(t, net, chaosControllers), random: rand.New(rand.NewPCG(seed, 0))}
	c.grown = c.random.IntN(2) == 0
	store := []string{config.LogStoreBolt, config.LogStoreBolt, config.LogStoreRaftWAL}[c.random.IntN(3)]
	c.raft = fmt.Sprintf("log_store = %q\nsnapshot_threshold = 16\nsnapshot_interval = \"1s\"\ntrailing_logs = 8\non_removed = \"wait\"\n", store)
	c.logf("log store %s, founder without peers %v", store, c.grown)
	t.Cleanup(c.cleanUp)
	var controllers []string
	for i, r := range c.replicas {
		if c.grown {
			c.configure(i, c.all()[:min(i, 1)]...)
		} else {
			c.configure(i, c.all()...)
		}
		edit(t, r.config, "raft {", fmt.Sprintf("health { down_after = %q }\nraft {", chaosDownAfter))
		c.start(i)
		c.machines = append(c.machines, &chaosMachine{process: r.process, name: r.name, data: r.data})
		controllers = append(controllers, c.net.Hosts[i].At(6817))
	}
	for i := range chaosAgents {
		m := &chaosMachine{name: fmt.Sprint("n", i+1)}
		m.data = filepath.Join(c.dir, m.name)
		file := writeFile(t, c.dir, m.name+".hcl", fmt.Sprintf("name = %q\ndata_dir = %q\ninsecure = true\n"+
			"agent {\ncontrollers = %s\ncpus = 6\nmemory = \"8GiB\"\nkill_wait = \"1s\"\ncontrol_groups = \"off\"\nsocket = \"none\"\n}\n",
			m.name, m.data, hclList(controllers)), 0o644)
		c.onHost(chaosControllers+i, func() { m.process = start(t, m.name, "agent", "-config", file) })
		c.machines = append(c.machines, m)
	}
	c.awaitRecovery()
	c.clusterID = c.status(0).GetClusterId()
	return c
}

// logf logs with the time, for comparison with the daemons' logs.
func (c *chaos) logf(format string, args ...any) {
	c.t.Helper()
	c.t.Log(time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// cleanUp ends leftover jobs and saves the logs of a failed run, which go test -artifacts keeps.
func (c *chaos) cleanUp() {
	for _, m := range c.machines {
		c.killJobs(m)
		if c.t.Failed() {
			writeFile(c.t, c.t.ArtifactDir(), m.name+".log", m.log.String(), 0o644)
		}
	}
}

func (c *chaos) onHost(host int, run func()) {
	if err := c.net.Hosts[host].Run(func() error { run(); return nil }); err != nil {
		c.t.Fatal(err)
	}
}

func (m *chaosMachine) exited() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}

// supervise restarts daemons that exit, as a service manager would, and replaces a store that does not open, as
// the manual says. Only deleted files justify an exit.
func (c *chaos) supervise() {
	for host, m := range c.machines {
		if m.down > 0 || !m.exited() {
			continue
		}
		code := m.cmd.ProcessState.ExitCode()
		c.logf("%s exited %d: %s", m.name, code, m.log.tail(1))
		if !m.damaged || (code != core.ExitCoreDied && code != core.ExitCannotOpen) {
			c.t.Fatalf("%s had no reason to exit %d", m.name, code)
		}
		if code == core.ExitCannotOpen {
			m.delete("raft")
		}
		c.onHost(host, m.start)
	}
}

// round injects up to four faults that overlap at random, and returns when all have ended.
func (c *chaos) round() {
	type event struct {
		at time.Duration
		do func()
	}
	var events []event
	for _, f := range c.drawFaults() {
		var undo func()
		events = append(events, event{f.at, func() { undo = c.inject(f) }}, event{f.at + f.lasts, func() { undo() }})
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	began := time.Now()
	for _, e := range events {
		for c.supervise(); time.Since(began) < e.at; c.supervise() {
			waitFor(c.t.Context(), min(100*time.Millisecond, e.at-time.Since(began)))
		}
		e.do()
	}
	c.operator.Wait()
}

// awaitRecovery waits until all controllers are ready voters and all nodes are up.
func (c *chaos) awaitRecovery() {
	for deadline := time.Now().Add(chaosRecovery); ; waitFor(c.t.Context(), 300*time.Millisecond) {
		c.supervise()
		err := c.recovered()
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%s after the last fault: %v", chaosRecovery, err)
		}
	}
	c.logf("the cluster is complete")
	for _, m := range c.machines {
		m.damaged = false
	}
}

// recovered returns what is still missing, and takes back the operator's membership changes.
func (c *chaos) recovered() error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
	defer cancel()
	members, _, err := c.client.Members(ctx, false)
	if err != nil {
		return err
	}
	for i, r := range c.replicas {
		at, word := slices.IndexFunc(members, func(m *wire.MemberStatus) bool { return m.GetName() == r.name }), c.readyz(i)
		switch {
		case at < 0 && word == "removed":
			_, err := c.client.AddMember(ctx, r.raft)
			return fmt.Errorf("%s is removed; adding it: %v", r.name, err)
		case at < 0 || word != "ok":
			return fmt.Errorf("%s is %q; members: %v", r.name, word, members)
		case members[at].GetRole() == "standby":
			return fmt.Errorf("%s is demoted; promoting it: %v", r.name, c.client.PromoteMember(ctx, r.name))
		case !members[at].GetVoter() || members[at].GetHealth() != "ok":
			return fmt.Errorf("not a healthy voter: %v", members[at])
		}
	}
	if known, _ := os.ReadFile(filepath.Join(c.replicas[0].data, "known-peers")); c.grown && len(strings.Fields(string(known))) != 2 {
		return fmt.Errorf("the founder knows the peers %q", known)
	}
	nodes, err := c.client.Nodes(ctx, false)
	if err != nil || len(nodes) != chaosAgents {
		return fmt.Errorf("%d nodes: %v", len(nodes), err)
	}
	for _, node := range nodes {
		if node.Down || node.Drain {
			return fmt.Errorf("node %s is %s: %s%s", node.Name, node.State(), node.DownReason, node.DrainReason)
		}
	}
	return nil
}
