package e2e

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// coreLoops are those whose controller exits when they are stuck.
var coreLoops = []string{"monitor", "raft", "apply", "raft store"}

func isCoreLoop(name string) bool { return slices.Contains(coreLoops, name) }

var buildFreezable = sync.OnceValues(func() (string, error) {
	const variable = "github.com/rowelhq/rowel/core/internal/watchdog.freezeVariable"
	return testenv.Build("rowel-freezable", nil, "-ldflags=-w -X "+variable+"=ROWEL_FREEZE_DIR", "./cmd/rowel")
})

// freezableBinary returns a program to run in place of rowel, in whose controllers freezeLoop works. A binary from
// ROWEL_TEST_BINARY must have been linked for that.
func freezableBinary(t testing.TB) string {
	t.Helper()
	binary := rowel
	if os.Getenv(binaryEnv) == "" {
		var err error
		if binary, err = buildFreezable(); err != nil {
			t.Fatal(err)
		}
	}
	script := fmt.Sprintf("#!/bin/sh\nROWEL_FREEZE_DIR=\"$3.freeze\" exec '%s' \"$@\"\n", binary) // $3 is the configuration
	return writeFile(t, t.TempDir(), "rowel", script, 0o755)
}

// freezeLoop blocks a loop at its next piece of work. frozen reports whether that has happened.
func (r *replica) freezeLoop(name string) (frozen func() bool, thaw func()) {
	r.t.Helper()
	file := filepath.Join(r.config+".freeze", name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		r.t.Fatal(err)
	}
	_ = os.Remove(file + ".frozen") // of an earlier time, if any
	writeFile(r.t, filepath.Dir(file), filepath.Base(file), "", 0o644)
	frozen = func() bool {
		_, err := os.Stat(file + ".frozen")
		return err == nil
	}
	return frozen, endOnce(r.t, func() { _ = os.Remove(file) })
}

var loopMetric = regexp.MustCompile(`(?m)^rowel_loop_stuck\{.*loop="([^"]+)".*\} (\d)$`)

// loops returns whether each supervised loop is stuck, by the controller's metrics. Without an answer it returns none.
func (r *replica) loops(transport http.RoundTripper) map[string]bool {
	client := http.Client{Transport: transport, Timeout: time.Second}
	response, err := client.Get("http://" + r.metrics + "/metrics")
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // a part will do
	stuck := map[string]bool{}
	for _, found := range loopMetric.FindAllStringSubmatch(string(text), -1) {
		stuck[found[1]] = found[2] == "1"
	}
	return stuck
}

// newFreezableCluster starts three controllers and an agent. Each job of the stream follows an update of a held one.
func newFreezableCluster(t *testing.T) *jobStream {
	t.Helper()
	c := (&cluster{t: t, dir: t.TempDir(), binary: freezableBinary(t)}).form(3, "", "")
	c.addAgent("n1", 64)
	held := c.script("held", "")
	held.Spec.Hold = true
	selection := core.JobSelection{Refs: []core.JobRef{{ID: c.submit(held)[0]}}}
	job := c.script("probe", "")
	job.Spec.MemoryMiB = 64
	jobs := c.newJobStream(job)
	jobs.before = func(ctx context.Context, client *api.Client) error {
		_, err := client.Update(ctx, selection, core.JobChanges{Comment: new(time.Now().String())})
		return err
	}
	jobs.wantJob(hangTimeout, "at the start")
	return jobs
}

// leaderLoops lists the loops of a leader that has run a job.
func leaderLoops(t *testing.T) (names []string) {
	t.Run("list", func(t *testing.T) {
		jobs := newFreezableCluster(t)
		waitFor(t.Context(), 2*time.Second) // for the loops that work once a second
		leader := jobs.leader()
		eventually(t, hangTimeout, "the metrics list loops", func() bool {
			names = slices.Sorted(maps.Keys(leader.loops(nil)))
			return len(names) > 0
		})
	})
	if !slices.Contains(names, "scheduler") {
		t.Fatalf("rowel_loop_stuck lists %q, without the scheduler", names)
	}
	return slices.DeleteFunc(names, isCoreLoop)
}

// TestEachLoopFreezes takes the loops from the leader's metrics, so a new one needs no entry here. Each gets a new cluster,
// because a controller that has handed over does not lead again soon.
func TestEachLoopFreezes(t *testing.T) {
	t.Parallel()
	names := leaderLoops(t)
	var tried, frozen atomic.Int32
	t.Cleanup(func() {
		if tried.Load() > 1 && 2*frozen.Load() <= tried.Load() {
			t.Errorf("only %d of %d loops had work", frozen.Load(), tried.Load())
		}
	})
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tried.Add(1)
			if testFrozenLoop(t, name, patientBounds) {
				frozen.Add(1)
			}
		})
	}
}

func TestLongCycleIsNoHang(t *testing.T) {
	t.Parallel()
	const cycle = 15 * time.Second // three times the limit of a loop that is blocked
	plugins := fmt.Sprintf("plugins {\npolicy = %q\ndeadline = %q\nfuel = 1000000\n}\n", buildPolicy(t, "loop"), cycle)
	c := newCluster(t, 3, plugins)
	for _, r := range c.replicas {
		r.awaitLogged("policy loaded")
	}
	c.addAgent("n1", 1)
	began := time.Now()
	if job := c.finish(c.submit(c.script("placed by the fallback", ""))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job ended %s", job.State)
	}
	if took := time.Since(began); took < cycle/2 {
		t.Fatalf("the cycle took only %v", took)
	}
	for _, r := range c.replicas {
		if log := r.log.String(); r.exited() || strings.Contains(log, "loop is stuck") || strings.Contains(log, "better off") {
			t.Errorf("%s took the cycle for a hang", r.name)
		}
	}
}

func TestTimedFrozenScheduler(t *testing.T) {
	testenv.Timed(t)
	if !testFrozenLoop(t, "scheduler", promisedBounds) {
		t.Error("the loop had no work")
	}
}

// testFrozenLoop freezes a loop of the leader, and reports whether it had work.
func testFrozenLoop(t *testing.T, name string, bounds hangBounds) bool {
	jobs := newFreezableCluster(t)
	leader := jobs.leader()
	frozen, thaw := leader.freezeLoop(name)
	if !jobs.workUntil(frozen) {
		t.Log("the loop had no work")
		return false
	}
	began := time.Now()
	patterns := []*regexp.Regexp{
		regexp.MustCompile(leader.name),
		regexp.MustCompile(regexp.QuoteMeta(fmt.Sprintf("loop %q", name))),
		regexp.MustCompile(`\w\.[(\w]`), // a function
	}
	for !jobs.allWarn(patterns...) {
		if time.Since(began) > bounds.warning {
			t.Fatalf("not all controllers name the loop within %v: %q", bounds.warning, jobs.warnings())
		}
		waitFor(t.Context(), 500*time.Millisecond)
	}
	t.Logf("after %s: %q", brief(time.Since(began)), jobs.warnings()[leader.name])
	eventually(t, hangTimeout, "the metric says that it is stuck", func() bool { return leader.loops(nil)[name] })
	jobs.wantJob(bounds.service-time.Since(began), "with the loop frozen")
	jobs.wantNoExit()

	thaw()
	eventually(t, hangTimeout, "the metric says that it works", func() bool {
		loops := leader.loops(nil)
		return loops != nil && !loops[name]
	})
	jobs.wantFullService(bounds.service)
	jobs.wantNoExit()
	return true
}

// workUntil runs a job each second until a loop is frozen, and reports whether that has happened. Only with ROWEL_TORTURE
// does it wait for the loops that work once a minute.
func (s *jobStream) workUntil(frozen func() bool) bool {
	rounds := 6
	if os.Getenv(torture) != "" {
		rounds = 65
	}
	ctx, cancel := timeout(s.t, hangTimeout)
	defer cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for n := 0; n < rounds && ctx.Err() == nil; n++ {
			_ = s.runJob(ctx, s.client) // it may meet the frozen loop
			waitFor(ctx, time.Second)
		}
	}()
	for !frozen() {
		select {
		case <-ended:
			return frozen()
		case <-time.After(20 * time.Millisecond):
		}
	}
	cancel()
	<-ended
	return true
}

// TestTimedFrozenCore has a cluster for each loop. They run together, because they only wait.
func TestTimedFrozenCore(t *testing.T) {
	testenv.Timed(t)
	var clusters sync.WaitGroup
	for _, name := range coreLoops {
		clusters.Go(func() {
			t.Run(name, func(t *testing.T) { testFrozenCoreLoop(t, name) })
		})
	}
	clusters.Wait()
}

func testFrozenCoreLoop(t *testing.T, name string) {
	const lease, defaultStallTimeout = 3 * time.Second, 5 * time.Second
	jobs := newFreezableCluster(t)
	leader := jobs.leader()
	frozen, thaw := leader.freezeLoop(name)
	eventually(t, hangTimeout, "the loop has work", frozen) // at the latest, a commit probe
	departure := leader.watchDeparture()
	departure.wantUnready("stalled", lease)
	departure.wantExit(core.ExitCoreDied, lease+defaultStallTimeout+exitTime)
	jobs.wantJob(serviceBound-time.Since(departure.began), "without that leader")

	thaw()
	leader.start()
	eventually(t, hangTimeout, "the controller is ready again", leader.ready)
	named := func(warning string) bool {
		return strings.Contains(warning, fmt.Sprintf("loop %q was stuck in ", name))
	}
	eventually(t, hangTimeout, "its status names the loop", func() bool {
		return slices.ContainsFunc(jobs.warnings()[leader.name], named)
	})
	jobs.wantFullService(serviceBound)
}
