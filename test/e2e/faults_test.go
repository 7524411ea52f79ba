package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// smallDisk lets a controller live on a small disk to the last byte, and makes a stall a
// death soon enough to wait for.
const smallDisk = "  stall_timeout = \"2s\"\n  disk_reserve = \"0B\"\n"

// accident is what can happen to one replica.
type accident struct {
	name    string
	keys    string // of the raft block that the fault needs
	happens func(r *replica, d *disk)
	says    string                    // in the one error line
	repair  func(r *replica, d *disk) // after which the replica can start again with its data; nil: there is no way
}

// deadly are the faults that must end the process with 70.
var deadly = []accident{
	{
		name: "the disk dies", says: "core has failed",
		happens: func(_ *replica, d *disk) { d.dies() },
	},
	{
		name: "the disk stalls", says: "stalled",
		happens: func(_ *replica, d *disk) { d.freezes() },
		repair:  func(_ *replica, d *disk) { d.thaw() },
	},
	{
		name: "the disk is full", says: "no space left",
		happens: func(_ *replica, d *disk) { d.fills() },
		repair:  func(_ *replica, d *disk) { _ = os.Remove(filepath.Join(d.path, "filler")) },
	},
	{
		name: "the disk turns read-only", says: "read-only file system",
		happens: func(_ *replica, d *disk) { d.turnsReadOnly() },
		repair:  func(_ *replica, d *disk) { d.mountAgain() },
	},
	{
		name: "the store is removed", says: "store-gone",
		happens: func(r *replica, _ *disk) { _ = os.Remove(r.store()) },
	},
	{
		name: "the store is cut short", says: "core has failed",
		happens: func(r *replica, _ *disk) { _ = os.Truncate(r.store(), 4096) },
	},
	{
		name: "no snapshot can be written", says: "snapshot-store",
		keys:    "  snapshot_threshold = 10\n  snapshot_interval = \"1s\"\n",
		happens: func(r *replica, _ *disk) { r.freezeSnapshots(true) },
		repair:  func(r *replica, _ *disk) { r.freezeSnapshots(false) },
	},
	{
		name: "the Raft port is gone", says: "transport",
		happens: func(r *replica, _ *disk) { r.stopListening(r.raft) },
		repair:  func(*replica, *disk) {},
	},
	{
		name: "the process aborts", says: "core has failed",
		happens: func(r *replica, _ *disk) { _ = syscall.Kill(r.daemon(), syscall.SIGABRT) },
		repair:  func(*replica, *disk) {},
	},
}

func (r *replica) store() string { return filepath.Join(r.data, "raft", "raft.db") }

// TestFaultsEndTheLeaderAndNotTheCluster lets each fault happen to the leader of three
// while clients submit: its process says why in one line and exits 70, the other two go
// on, and nothing acknowledged is lost. The timed tests assert how soon.
func TestFaultsEndTheLeaderAndNotTheCluster(t *testing.T) {
	t.Parallel()
	for _, fault := range deadly {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			disks := []*disk{newDisk(t, 64), newDisk(t, 64), newDisk(t, 64)}
			c := newClusterWith(t, 3, smallDisk+fault.keys, "", disks...)
			for _, d := range disks {
				t.Cleanup(d.thaw) // before the processes are waited for
			}
			leader := c.leader()
			acknowledged := c.submitSome("before", 20)

			seen := leader.watchDeparture()
			fault.happens(leader, disks[c.indexOf(leader)])
			acknowledged = append(acknowledged, c.submitSome("after", 20)...)
			resumed := time.Since(seen.began)
			stop := c.keepSubmittingOf(fault.scriptBytes())
			code := leader.wait(hangTimeout)
			acknowledged = append(acknowledged, stop()...)
			if code != core.ExitCoreDied {
				t.Errorf("the process exited %d, want %d", code, core.ExitCoreDied)
			}
			outcomes.record(t, outcomes.leading, fault.name, seen.outcome(resumed, leader.saysOnce(fault.says)))
			c.checkQueued(acknowledged)
		})
	}
}

// TestFaultsEndASingleController does the same to a controller that is alone, and starts
// it again where its disk allows: everything acknowledged is there.
func TestFaultsEndASingleController(t *testing.T) {
	t.Parallel()
	for _, fault := range deadly {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			d := newDisk(t, 64)
			c := newClusterWith(t, 1, smallDisk+fault.keys, "", d)
			t.Cleanup(d.thaw) // before the process is waited for
			r := c.replicas[0]
			acknowledged := c.submitSome("before", 20)
			seen := r.watchDeparture()
			fault.happens(r, d)
			stop := c.keepSubmittingOf(fault.scriptBytes())
			code := r.wait(hangTimeout)
			acknowledged = append(acknowledged, stop()...)
			if code != core.ExitCoreDied {
				t.Errorf("the process exited %d, want %d", code, core.ExitCoreDied)
			}
			outcomes.record(t, outcomes.alone, fault.name, seen.outcome(0, r.saysOnce(fault.says)))
			if fault.repair == nil {
				return
			}
			fault.repair(r, d)
			r.start()
			eventually(t, hangTimeout, "the controller is ready again", r.ready)
			c.checkQueued(acknowledged)
		})
	}
}

// TestFollowerThatCannotVoteDiesOfIt takes the writes away from a follower to which nothing
// is written, and then its leader: the first that it has to write is its term and vote.
func TestFollowerThatCannotVoteDiesOfIt(t *testing.T) {
	t.Parallel()
	const roomy = 256 // MiB
	disks := []*disk{newDisk(t, roomy), newDisk(t, roomy), newDisk(t, roomy)}
	c := newCluster(t, 3, "", disks...)
	leader := c.leader()
	acknowledged := c.submitSome("before", 5)
	at := (c.indexOf(leader) + 1) % 3
	victim := c.replicas[at]
	other := c.replicas[(at+1)%3]
	// While both others are paused, the victim gets no entry and can win no pre-vote.
	for _, r := range []*replica{leader, other} {
		_ = syscall.Kill(r.daemon(), syscall.SIGSTOP)
	}
	time.Sleep(500 * time.Millisecond) // for entries in transit
	disks[at].turnsReadOnly()
	leader.kill()
	_ = syscall.Kill(other.daemon(), syscall.SIGCONT)
	if code := victim.wait(hangTimeout); code != core.ExitCoreDied {
		t.Errorf("the process exited %d, want %d", code, core.ExitCoreDied)
	}
	if lines := errorLines(victim); len(lines) != 1 || !strings.Contains(lines[0], "stable-store") {
		t.Errorf("want one line about the stable store:\n%s", strings.Join(lines, "\n"))
	}
	leader.start()
	acknowledged = append(acknowledged, c.submitSome("after", 5)...)
	disks[at].mountAgain()
	victim.start()
	eventually(t, hangTimeout, "the follower is ready again", victim.ready)
	c.checkQueued(acknowledged)
}

// TestReplicaThatCannotApplyAnEntryDiesOfIt gives a follower an entry that its state machine
// cannot read. It dies at every start, and the others go on.
func TestReplicaThatCannotApplyAnEntryDiesOfIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	acknowledged := c.submitSome("honest", 5)
	victim := c.replicas[(c.indexOf(c.leader())+1)%3]
	victim.stop()
	victim.falsify("honest-3", "honest-\xff") // no name is like that
	for range 2 {
		victim.log.reset()
		victim.start()
		if code := victim.wait(hangTimeout); code != core.ExitCoreDied {
			t.Errorf("the process exited %d, want %d", code, core.ExitCoreDied)
		}
		if lines := errorLines(victim); len(lines) != 1 || !strings.Contains(lines[0], "kind=state-machine") {
			t.Errorf("want one line about the state machine:\n%s", strings.Join(lines, "\n"))
		}
	}
	acknowledged = append(acknowledged, c.submitSome("after", 5)...)
	c.checkQueued(acknowledged)
}

// TestPowerCutsLoseNothingAcknowledged cuts the power of a machine at random moments of
// a stream of submissions and starts from what its disk then holds.
func TestPowerCutsLoseNothingAcknowledged(t *testing.T) {
	t.Parallel()
	cuts := 4
	if os.Getenv("ROWEL_TORTURE") != "" {
		cuts = 200
	}
	random := seeded(t)
	d := newDisk(t, 128)
	c := newClusterWith(t, 1, smallDisk, "", d)
	r := c.replicas[0]
	command(t, "sync", "--file-system", d.path) // the machine code of the policy survives: to compile it at each start takes longest
	var acknowledged []core.JobID
	for range cuts {
		stop := c.keepSubmitting()
		<-time.After(time.Duration(100+random.IntN(400)) * time.Millisecond)
		d.dies()
		r.kill()
		acknowledged = append(acknowledged, stop()...)
		after := d.afterPowerCut()
		d.remove()
		text, err := os.ReadFile(r.config)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, c.dir, r.name+".hcl", strings.ReplaceAll(string(text), d.path, after.path), 0o644)
		r.data, d = filepath.Join(after.path, r.name), after
		if _, damage, code := cli(t, c, "", "raft", "verify", r.data); code != 0 {
			t.Errorf("rowel raft verify exits %d after the power cut:\n%s", code, damage)
		}
		r.start()
		eventually(t, hangTimeout, "the controller is ready again", r.ready)
		c.checkQueued(acknowledged)
	}
	if len(acknowledged) < cuts {
		t.Errorf("only %d jobs were acknowledged between %d power cuts", len(acknowledged), cuts)
	}
	t.Logf("%d jobs survived %d power cuts", len(acknowledged), cuts)
}

// TestDamagedStoreIsRefusedAndKept starts a controller on a log that was cut short: it
// says which file, exits 73, and leaves the file as it is.
func TestDamagedStoreIsRefusedAndKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	r := c.replicas[0]
	c.submitSome("before", 5)
	r.kill()
	text, err := os.ReadFile(r.store())
	if err != nil {
		t.Fatal(err)
	}
	damaged := text[:2*4096] // more may be all that it needs, as the newest entries are elsewhere
	if err := os.WriteFile(r.store(), damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	r.start()
	if code := r.wait(hangTimeout); code != core.ExitCannotOpen {
		t.Errorf("exit %d, want %d", code, core.ExitCannotOpen)
	}
	if said := r.log.tail(3); !strings.Contains(said, filepath.Dir(r.store())) || !strings.Contains(said, filepath.Base(r.store())) {
		t.Errorf("the file is not named:\n%s", r.log.tail(3))
	}
	if now, err := os.ReadFile(r.store()); err != nil || string(now) != string(damaged) {
		t.Errorf("the file was changed (%v)", err)
	}
}

// scriptBytes is the size of the jobs that make a fault show. A full disk does so only once the 4 MiB that the log has
// allocated in advance are used up, which must not take long on a loaded machine.
func (a accident) scriptBytes() int {
	if a.says == "no space left" {
		return 16 << 10
	}
	return 1 << 10
}

// saysOnce makes sure that there is one line at error level, with a text, and returns it.
func (r *replica) saysOnce(text string) string {
	r.t.Helper()
	lines := errorLines(r)
	if len(lines) != 1 || !strings.Contains(lines[0], text) {
		r.t.Errorf("want one line about the death with %q:\n%s", text, strings.Join(lines, "\n"))
	}
	return strings.Join(lines, "\n")
}

// errorLines returns what the process said at error level.
func errorLines(r *replica) []string {
	var lines []string
	for line := range strings.SplitSeq(r.log.String(), "\n") {
		if strings.Contains(line, "[ERROR]") {
			lines = append(lines, line)
		}
	}
	return lines
}
