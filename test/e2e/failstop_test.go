package e2e

import (
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// fileCheck is the interval at which a controller checks that its store's files exist.
const fileCheck = 250 * time.Millisecond

// TestTimedFailStop requires 503 and exit 70 promptly after each fault that a controller sees at once or at its next
// write. The faults of the store's files need no privileges.
func TestTimedFailStop(t *testing.T) {
	testenv.Timed(t)
	for _, test := range []struct {
		name, fault string
		disk        bool          // it needs a disk of its own, and so root
		detection   time.Duration // until the controller can know
	}{
		{"removed", "the store is removed", false, fileCheck},
		{"truncated", "the store is cut short", false, fileCheck},
		{"io-error", "the disk dies", true, 0},
		{"read-only", "the disk turns read-only", true, 0},
		{"snapshot", "no snapshot can be written", true, 2 * time.Second}, // snapshot_interval, at most doubled
		{"port", "the Raft port is gone", true, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			fault := deadly[slices.IndexFunc(deadly, func(a accident) bool { return a.name == test.fault })]
			var d *disk
			var disks []*disk
			if test.disk {
				d = newDisk(t, 64)
				disks = append(disks, d)
			}
			c := newTimedCluster(t, 1, fault.keys, "", disks...)
			r := c.replicas[0]
			seen := r.watchDeparture()
			fault.happens(r, d)
			if test.detection != fileCheck { // an idle controller must notice these two
				defer c.keepSubmitting()()
			}
			seen.wantUnready("dead", test.detection)
			seen.wantExit(core.ExitCoreDied, test.detection+exitTime)
			r.saysOnce(fault.says)
		})
	}
}

// TestTimedCrashExits70 has no 503 to wait for: the guard exits as soon as the process has.
func TestTimedCrashExits70(t *testing.T) {
	testenv.Timed(t)
	r := newTimedCluster(t, 1, "", "").replicas[0]
	seen := r.watchDeparture()
	r.signal(syscall.SIGABRT)
	seen.wantExit(core.ExitCoreDied, exitTime)
	r.saysOnce("kind=crash")
}

// TestTimedStalledDisk freezes the disk of the leader of three. It leaves service long before it exits, and does not
// exit before raft.stall_timeout.
func TestTimedStalledDisk(t *testing.T) {
	testenv.Timed(t)
	disks := []*disk{newDisk(t, 64), newDisk(t, 64), newDisk(t, 64)}
	c := newTimedCluster(t, 3, "", "", disks...)
	leader := c.leader()
	frozen := disks[c.indexOf(leader)]
	t.Cleanup(frozen.thaw) // before the process is waited for
	seen := leader.watchDeparture()
	frozen.freezes()
	defer c.keepSubmitting()()
	seen.wantUnready("stalled", stallNotice)
	seen.wantExit(core.ExitCoreDied, stallTimeout+exitTime+guardExit)
	if seen.exited < stallTimeout {
		t.Errorf("the controller exited after %v, before its stall timeout", seen.exited)
	}
	leader.saysOnce("kind=stalled-store")
}

func TestTimedPausedControllerIsNotReady(t *testing.T) {
	testenv.Timed(t)
	r := newTimedCluster(t, 1, "", "").replicas[0]
	seen := r.watchDeparture()
	r.signal(syscall.SIGSTOP)
	seen.wantUnready("stalled", guardSilence)
	r.signal(syscall.SIGCONT)
	eventually(t, hangTimeout, "the controller is ready again", r.ready)
}

// TestTimedLostQuorum kills two of three: the survivor lives, and takes no traffic.
func TestTimedLostQuorum(t *testing.T) {
	testenv.Timed(t)
	c := newTimedCluster(t, 3, "", "")
	at := c.indexOf(c.leader())
	leader, other, survivor := c.replicas[at], c.replicas[(at+1)%3], c.replicas[(at+2)%3]
	seen := survivor.watchDeparture()
	other.kill()
	leader.kill()
	seen.wantUnready("no-leader", leaderLoss+leaderGrace)
	if code := probe("http://" + survivor.probes + "/livez"); code != http.StatusOK {
		t.Errorf("/livez of the survivor answered %d, want 200: restarting it would not help", code)
	}
	leader.start()
	eventually(t, hangTimeout, "the survivor is ready again", survivor.ready)
}
