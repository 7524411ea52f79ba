package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// slowTimeout is hangTimeout for work that gets a twentieth of a CPU.
const slowTimeout = 5 * hangTimeout

// throttledCluster is three controllers with TLS, default timeouts and a tenth of a CPU each. Other load does not reach
// them: their cgroups go first, and their files are in memory.
type throttledCluster struct {
	*cluster
	watchers []func() []time.Time // one for each controller; see watchPauses
}

// newThrottledCluster forms the cluster at full speed, and restarts it within its quotas after calling stopped for each
// controller.
func newThrottledCluster(t *testing.T, extra string, stopped func(*replica)) *throttledCluster {
	quotas := []string{testenv.CPUQuota(t, 10), testenv.CPUQuota(t, 10), testenv.CPUQuota(t, 10)}
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"); err != nil {
		testenv.Missing(t, "permission to mount a tmpfs (%v)", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	c := &throttledCluster{cluster: (&cluster{t: t, dir: dir, secure: newAuthority(t)}).form(3, "", extra)}
	for _, r := range c.replicas {
		r.kill()
	}
	for i, r := range c.replicas {
		c.watchers = append(c.watchers, watchPauses(t, quotas[i]))
		stopped(r)
		r.log.reset()
		r.binary, r.args = "/bin/sh", append([]string{"-c", `echo $$ >"$0" && exec "$@"`, quotas[i], r.binary}, r.args...)
		r.start()
	}
	return c
}

// pauseWatcher joins a cgroup, and prints the Unix time in microseconds whenever it has not run for a quarter second.
const pauseWatcher = `echo $$ >"$0" || exit
while last=${EPOCHREALTIME/[.,]}; read -t 0.05; (($? > 128)); do
	now=${EPOCHREALTIME/[.,]}
	((now - last < 300000)) || echo $now
done`

// watchPauses notes when a cgroup does not run at all for several periods of its quota. The returned function stops
// that, and returns the ends of those pauses. Busy threads cannot cause one, and no controller could prevent its election:
// when the host holds up a virtual CPU for 0.1 s, the kernel charges that to the cgroup and stops it for a second.
func watchPauses(t *testing.T, cgroup string) (stop func() []time.Time) {
	var output strings.Builder
	watcher := exec.Command(testenv.Program(t, "bash", "bash"), "-c", pauseWatcher, cgroup)
	watcher.Stdout = &output
	input, err := watcher.StdinPipe()
	if err == nil {
		err = watcher.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceValue(func() (pauses []time.Time) {
		if err := errors.Join(input.Close(), watcher.Wait()); err != nil {
			t.Errorf("pause watcher: %v", err)
		}
		for field := range strings.FieldsSeq(output.String()) {
			microseconds, _ := strconv.ParseInt(field, 10, 64)
			pauses = append(pauses, time.UnixMicro(microseconds))
		}
		return pauses
	})
	t.Cleanup(func() { stop() })
	return stop
}

// awaitLog waits until every controller has logged a text.
func (c *throttledCluster) awaitLog(text string) {
	for _, r := range c.replicas {
		eventually(c.t, slowTimeout, r.name+" logs "+text, func() bool { return strings.Contains(r.log.String(), text) })
	}
}

// wantOneLeader fails if a leader stepped down or a controller left service after the start, other than just after a
// pause of the machine.
func (c *throttledCluster) wantOneLeader() {
	var pauses []time.Time
	for _, stop := range c.watchers {
		pauses = append(pauses, stop()...)
	}
	c.t.Logf("the machine caused %d pauses", len(pauses))
	for _, r := range c.replicas {
		led := false
		for line := range strings.Lines(r.log.String()) {
			if (led && strings.Contains(line, "leading=false") || strings.Contains(line, "probe=readyz from=ok")) && !c.followsPause(line, pauses) {
				c.t.Errorf("%s: %s", r.name, line)
			}
			if strings.Contains(line, "leadership changed") {
				led = strings.Contains(line, "leading=true")
			}
		}
	}
}

func (c *throttledCluster) followsPause(line string, pauses []time.Time) bool {
	stamp, _, _ := strings.Cut(line, " ")
	logged, err := time.Parse(time.RFC3339, stamp)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, end := range pauses {
		if after := logged.Sub(end); after > -time.Second && after < leaderLoss+leaderGrace {
			c.t.Logf("after a pause of the machine: %s", line)
			return true
		}
	}
	return false
}

func TestCompilingThePolicyCausesNoElectionWithATenthOfACPU(t *testing.T) {
	t.Parallel()
	c := newThrottledCluster(t, "", func(r *replica) {
		if err := os.Remove(filepath.Join(r.data, "cache")); err != nil { // a link to the shared one
			t.Fatal(err)
		}
	})
	c.awaitLog("policy loaded")
	c.wantOneLeader()
}

func TestLoopingPolicyCausesNoElectionWithATenthOfACPU(t *testing.T) {
	t.Parallel()
	c := newThrottledCluster(t, fmt.Sprintf("plugins { policy = %q }\n", buildPolicy(t, "loop")), func(*replica) {})
	c.awaitLog("plugin=loop")
	c.addAgent("n1", 1)
	if job := c.finish(c.submit(c.script("placed by the fallback", ""))[0], slowTimeout); job.State != core.JobCompleted {
		t.Errorf("the job ended %s", job.State)
	}
	c.wantOneLeader()
}
