package e2e

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	chaosRounds   = 3
	chaosRecovery = 90 * time.Second // for the cluster to be complete again after a round
)

// TestChaos runs three controllers, two agents and a stream of jobs through rounds of overlapping faults. The seed
// decides the configuration, the faults and their timing; the operating system's scheduling is not reproduced.
// ROWEL_SEEDS=7 or ROWEL_SEEDS=1-50 chooses seeds. ROWEL_TORTURE runs 200. ROWEL_TEST_BINARY tests another binary.
//
// Its rules include deadlines, and a cluster uses over half a core. So it runs beside no other test, with a core for each seed.
func TestChaos(t *testing.T) {
	cores := make(chan struct{}, runtime.GOMAXPROCS(0))
	for _, seed := range chaosSeeds(t) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			cores <- struct{}{}
			t.Cleanup(func() { <-cores })
			c := newChaos(t, seed)
			load := c.startLoad(seed)
			defer load.stop()
			scenarios, scenarioRound := scenariosOf(seed)
			for round := range chaosRounds {
				if round == scenarioRound {
					c.round(scenarios...)
				} else {
					c.round()
				}
				c.awaitRecovery()
			}
			load.stop()
			load.check()
			c.checkUsage()
			c.checkEdits()
			c.checkExports()
			c.supervise()
		})
	}
}

func chaosSeeds(t *testing.T) (seeds []uint64) {
	ranges := "1-4"
	if os.Getenv(torture) != "" {
		ranges = "1-200"
	}
	for text := range strings.FieldsSeq(cmp.Or(os.Getenv("ROWEL_SEEDS"), ranges)) {
		var first, last uint64
		if _, err := fmt.Sscanf(text+"-"+text, "%d-%d", &first, &last); err != nil || last < first {
			t.Fatalf("invalid %q in ROWEL_SEEDS: want numbers or ranges such as 1-50, separated by spaces", text)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// chaos is a cluster under faults.
type chaos struct {
	*lan
	random    *rand.Rand
	hangs     []chaosFault // one for each round that is left
	clusterID string
	grown     bool // the first controller founded the cluster and still has no peers

	hosts    []*chaosHost
	operator sync.WaitGroup // requests in flight
	fillers  atomic.Int32   // spools that are full now

	clockStepped atomic.Bool // that of a controller, in any round so far
	rollbacks    rollbacks
	credentials  credentials
	edits        chaosEdits

	shortRetention   bool // finished jobs leave the state after chaosRetention
	overlapsScenario bool // other faults begin before a frozen agent's node is down, or a backup's jobs have finished
	cancellations    cancellations
	finalChecks      []func(jobRecords) // of the scenarios, for when the queue is empty; only the test's goroutine
}

// chaosHost is what the faults have done to a machine.
type chaosHost struct {
	*machine
	down    int           // faults that keep its daemon from running
	faults  int           // faults in effect that excuse it from serving
	damaged bool          // files of its Raft store were deleted in this round
	unsound bool          // a fault of this round excuses it until the cluster has recovered
	skew    time.Duration // of its daemon's clock
	setBack *exec.Cmd     // the last process whose clock was set to before its certificate
	outages []time.Time   // ends of the faults that may cost an agent's node its jobs

	powerCuts   []period                  // that left the spool intact
	spoolLosses []time.Time               // ends of the faults that may have cost the spool a result
	started     atomic.Pointer[time.Time] // its last restart; nil: none

	agentLinks int // faults in effect between this controller and agents

	mounts      *mountNamespace
	history     *remoteDir // has its history.db; nil: that is an ordinary file
	endFileHang func()     // of its last hung file system; may be nil
}

func newChaos(t *testing.T, seed uint64) *chaos {
	random := rand.New(rand.NewPCG(seed, 0))
	c := &chaos{lan: newLAN(t, seed%3 != 0), random: random, grown: random.IntN(2) == 0}
	c.random.IntN(3) // unused; without it, each seed would stand for other faults
	c.raft = "snapshot_threshold = 16\nsnapshot_interval = \"1s\"\ntrailing_logs = 8\non_removed = \"wait\"\n"
	c.logf("founder without peers %v, TLS %v", c.grown, c.secure != nil)
	for host, m := range c.machines {
		if c.hosts = append(c.hosts, &chaosHost{machine: m}); host >= lanControllers {
			mountSpool(t, m.data)
		}
	}
	c.blocks = c.exportCommand() + c.powerCommands()
	c.prepareHangs(seed)
	scenarios, _ := scenariosOf(seed)
	c.overlapsScenario = seed/4%2 == 1
	if hasKind(scenarios, oldBackup) {
		c.shortRetention = true
		c.blocks += fmt.Sprintf("jobs { retention = %q }\n", chaosRetention)
	}
	if hasKind(scenarios, nameOutage) {
		c.serveNames(true, slices.Concat(toControllers, toAgents)...)
		for host, m := range c.hosts {
			m.mounts.bind(c.passwdFile(host), "/etc/passwd")
		}
		if err := os.Chmod(c.dir, 0o755); err != nil { // the user's script is in a spool below it
			t.Fatal(err)
		}
	}
	c.startAll(func(i int) []int {
		if c.grown {
			return c.all()[:min(i, 1)]
		}
		return c.all()
	})
	c.awaitRecovery()
	c.clusterID = c.status(0).GetClusterId()
	if c.secure != nil {
		c.issueCredentials()
	}
	c.addReservations()
	c.addAccounts()
	c.activateAutomation("export", "")
	if seed%2 == 0 {
		c.activateAutomation("power", `{"idle_seconds": 0, "suspend_seconds": 0}`)
	}
	if c.random.IntN(4) == 0 {
		c.activateAutomation("heal", `{"keep_seconds": 1, "max_job_failures": 0}`)
	}
	return c
}

// restart starts the daemon of a host again. A controller gets the shared machine code back, to save the time.
func (c *chaos) restart(host int) {
	m := c.hosts[host]
	if host < lanControllers {
		m.delete("cache")
		lendMachineCode(c.t, m.data)
	}
	m.started.Store(new(time.Now()))
	c.launch(host, m.start)
}

// supervise restarts daemons that exit, as a service manager would, and replaces a store that does not open, as
// the manual says. Only deleted files, a full disk or a start before its certificate is valid justify an exit.
func (c *chaos) supervise() {
	for host, m := range c.hosts {
		if m.down > 0 || !m.exited() {
			continue
		}
		code := m.cmd.ProcessState.ExitCode()
		c.logf("%s exited %d: %s", m.name, code, m.log.tail(1))
		if host >= lanControllers && m.unsound && code == core.ExitCannotOpen { // a new spool on a full disk
			c.restart(host)
			continue
		}
		if m.setBack == m.cmd && code == core.ExitBadConfig {
			c.restart(host)
			continue
		}
		if !m.damaged || (code != core.ExitCoreDied && code != core.ExitCannotOpen) {
			c.t.Fatalf("%s had no reason to exit %d", m.name, code)
		}
		if code == core.ExitCannotOpen {
			m.delete("raft")
		}
		c.restart(host)
	}
}

// round injects the scenarios and up to five faults that overlap at random, and returns when all have ended. The schedule pauses while the
// service is checked, so the faults last until a client has been served despite them.
func (c *chaos) round(scenarios ...chaosKind) {
	type event struct {
		at time.Duration
		do func()
	}
	var events []event
	var lastStart, firstEnd time.Duration = 0, time.Hour
	for _, f := range c.drawFaults(scenarios) {
		var undo func()
		events = append(events, event{f.at, func() { undo = c.inject(f) }}, event{f.at + f.lasts, func() { undo() }})
		lastStart, firstEnd = max(lastStart, f.at), min(firstEnd, f.at+f.lasts)
	}
	events = append(events, event{lastStart + 1, c.checkService})
	if firstEnd > lanDownAfter {
		events = append(events, event{firstEnd - 1, c.checkService})
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	var previous time.Duration
	for _, e := range events {
		due := time.Now().Add(e.at - previous)
		for c.supervise(); time.Now().Before(due); c.supervise() {
			waitFor(c.t.Context(), min(100*time.Millisecond, time.Until(due)))
		}
		e.do()
		previous = e.at
	}
	c.checkService()
	done := make(chan struct{})
	go func() { c.operator.Wait(); close(done) }()
	for c.supervise(); ; c.supervise() { // a restore needs a quorum
		select {
		case <-done:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (h *chaosHost) healthy() bool { return h.faults == 0 && !h.unsound }

// hasMajority reports whether a majority of the controllers reach each other and the nodes.
func (c *chaos) hasMajority() bool {
	return len(slices.DeleteFunc(slices.Clone(c.hosts[:lanControllers]), (*chaosHost).healthy)) <= lanControllers/2
}

// checkService has a client run a job on the healthy nodes, if the faults in effect leave a majority.
func (c *chaos) checkService() {
	var nodes []string
	for _, h := range c.hosts[lanControllers:] {
		if h.healthy() {
			nodes = append(nodes, h.name)
		}
	}
	if c.hasMajority() && len(nodes) > 0 && !c.rollbacks.inProgress() { // a restore would remove the job
		c.awaitService(nodes, c.supervise)
	}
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
	for _, m := range c.hosts {
		m.damaged, m.unsound = false, false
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
	if err != nil || len(nodes) != lanAgents {
		return fmt.Errorf("%d nodes: %v", len(nodes), err)
	}
	for _, node := range nodes {
		if node.Down || node.Drain {
			return fmt.Errorf("node %s is %s: %s%s", node.Name, node.State(), node.DownReason, node.DrainReason)
		}
	}
	return nil
}
