package controller

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// run starts a controller of its own on free loopback ports until the test ends, and
// returns it with a client on its socket once it is ready.
func run(t testing.TB, change func(*config.Config)) (*Controller, *api.Client) {
	t.Helper()
	replica, _ := launch(t, change)
	client, err := api.New([]string{"unix:" + replica.SocketPath()}, api.WithRetryTimeout(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	until(t, "ready", func() bool { return replica.probe.Ready() == "ok" })
	return replica, client
}

// launch starts a controller and returns what stops it before the test does.
func launch(t testing.TB, change func(*config.Config)) (replica *Controller, stop func()) {
	t.Helper()
	c := config.Default()
	c.Name, c.DataDir = "ctl-1", t.TempDir()
	c.API.Listen, c.Raft.Listen, c.Probes.Listen, c.Metrics.Listen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Raft.HeartbeatTimeout, c.Raft.ElectionTimeout = 100*time.Millisecond, 100*time.Millisecond
	change(c)
	if _, benchmark := t.(*testing.B); !benchmark { // start-up benchmarks include compiling
		testguest.LinkCodeCache(t, filepath.Join(c.DataDir, "cache"))
	}
	replica, err := New(t.Context(), c, "test", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- replica.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
		replica.Close()
	})
	t.Cleanup(stop)
	return replica, stop
}

func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	deadline, tick := time.After(testenv.Patience), time.NewTicker(5*time.Millisecond)
	defer tick.Stop()
	for !holds() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("not within 90 s: %s", what)
		}
	}
}

func submission() core.Submission {
	return core.Submission{
		Spec: core.JobSpec{
			Name: "job", User: "alice", UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), Partition: core.DefaultPartition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1,
		},
		Payload: core.Payload{Argv: []string{"true"}},
	}
}

func TestMetricsNameNoHiddenJob(t *testing.T) {
	replica, _ := run(t, func(*config.Config) {})
	runMeasuredJob(t, replica)
	for privacy, jobs := range map[string]int{core.OthersRedacted: 1, core.OthersHidden: 0} {
		spec, seen := replica.store.View().Spec()
		spec.Rights.OthersJobs = privacy
		if _, err := replica.member.Propose(t.Context(), core.ReplaceSpec{Spec: spec, Seen: seen, By: "root"}); err != nil {
			t.Fatal(err)
		}
		if got := ofGPUJobs(busyGPUs)(replica); len(got) != jobs {
			t.Errorf("with others_jobs = %q, the metrics have the jobs %v", privacy, got)
		}
	}
}

// TestMetricsReference compares what is served with docs/metrics.md.
func TestMetricsReference(t *testing.T) {
	replica, client := run(t, func(*config.Config) {})
	if _, err := client.Status(t.Context()); err != nil { // a call that was answered
		t.Fatal(err)
	}
	check := core.Plugin{Name: "disk", Version: "1.0.0", Kind: core.PluginCheck, SHA256: strings.Repeat("0", 64), Size: 1}
	automation := core.Plugin{Name: "idle", Version: "1.0.0", Kind: core.PluginAutomation, SHA256: strings.Repeat("1", 64), Size: 1}
	for _, command := range []core.Command{ // no controller runs them
		core.BeginUpload{Upload: "a", SHA256: automation.SHA256, Packed: 1},
		core.UploadPiece{Upload: "a", Data: []byte("x")},
		core.InstallPlugin{Upload: "a", Plugin: automation},
		core.ActivatePlugin{Plugin: automation.Ref(), Grants: []string{"action:cancel"}},
		core.BeginUpload{Upload: "u", SHA256: check.SHA256, Packed: 1},
		core.UploadPiece{Upload: "u", Data: []byte("x")},
		core.InstallPlugin{Upload: "u", Plugin: check},
		core.ActivatePlugin{Plugin: check.Ref()},
		core.PutFeed{Name: "empty", SHA256: fmt.Sprintf("%x", sha256.Sum256(nil))},
		core.ApplyPlan{Plan: core.Plan{State: []core.StateChange{{Plugin: "site", Entries: []core.StateEntry{{Key: "k", Value: []byte("v")}}}}}},
	} {
		if _, err := replica.member.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	runMeasuredJob(t, replica)
	rule := core.Plugin{Name: "order", Version: "1.0.0", Kind: core.PluginGate, SHA256: strings.Repeat("2", 64), Size: 1, OnFailure: "allow"}
	for _, command := range []core.Command{
		core.BeginUpload{Upload: "r", SHA256: rule.SHA256, Packed: 1},
		core.UploadPiece{Upload: "r", Data: []byte("x")},
		core.InstallPlugin{Upload: "r", Plugin: rule},
		core.ActivatePlugin{Plugin: rule.Ref()},
	} {
		if _, err := replica.member.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	replica.incidents.beginHandover(incident{At: time.Now(), Loop: "dispatch"})
	response, err := http.Get("http://" + replica.listeners.Metrics.Addr().String() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	served, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	if want := `rowel_job_gpu_utilization{job_id="1"} 1.5`; !strings.Contains(string(served), want) {
		t.Errorf("the metrics lack %s", want)
	}
	page := "# Metrics\n\nGenerated from a controller's `/metrics`, which also has the standard `go_*` and `process_*`. See [monitoring](../metrics.md).\n\n" +
		"| name | type | labels | meaning |\n| --- | --- | --- | --- |\n"
	for _, m := range regexp.MustCompile(`# HELP (rowel_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`).FindAllStringSubmatch(string(served), -1) {
		var labels []string
		for _, label := range regexp.MustCompile(`[{,](\w+)="`).FindAllStringSubmatch(m[4], -1) {
			if label[1] != "le" {
				labels = append(labels, label[1])
			}
		}
		page += fmt.Sprintf("| %s | %s | %s | %s |\n", m[1], m[3], strings.Join(labels, ", "), m[2])
	}
	testenv.Reference(t, "../../docs/reference/metrics.md", page)
}

func TestMetricsPortBoundsHeaders(t *testing.T) {
	replica, _ := run(t, func(*config.Config) {})
	for size, want := range map[int]int{maxScrapeHeader / 2: http.StatusOK, 2 * maxScrapeHeader: http.StatusRequestHeaderFieldsTooLarge} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+replica.listeners.Metrics.Addr().String()+"/livez", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("X-Flood", strings.Repeat("x", size))
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%d bytes of headers: %s, want %d", size, answer.Status, want)
		}
	}
}

func TestEveryTurnOfReadinessIsCounted(t *testing.T) {
	replica, _ := run(t, func(*config.Config) {})
	before := readinessCounts(replica)
	if before["ok"] != 1 || before["stalled"] != 0 {
		t.Fatalf("a replica that has become ready counts %v, want ok once and stalled never", before)
	}
	disk := replica.probe.Check("disk", probe.OK)
	for range 2 {
		disk.Set(probe.Stalled)
		disk.Set(probe.Stalled)
		disk.Set(probe.OK)
	}
	after := readinessCounts(replica)
	if after["stalled"] != 2 || after["ok"] != 3 || len(after) != len(probe.Words()) {
		t.Errorf("two stalls and two recoveries count %v", after)
	}
}

func TestNearlyFullDiskTakesNoJobIn(t *testing.T) {
	replica, client := run(t, func(c *config.Config) { c.Raft.DiskReserve = 1 << 20 * config.MiB })
	_, err := client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{submission()})
	if core.KindOf(err) != core.Exhausted || !strings.Contains(err.Error(), replica.config.DataDir) {
		t.Errorf("submitting gives %v, want Exhausted naming the directory", err)
	}
	status, err := client.Status(t.Context())
	if err != nil || !slices.ContainsFunc(status.GetWarnings(), func(w string) bool { return strings.Contains(w, "nearly full") }) {
		t.Errorf("status warns of %q (%v), want the full disk", status.GetWarnings(), err)
	}
}

func TestOldJobsLiveOnInHistoryOnly(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	replica, client := run(t, func(c *config.Config) { c.Jobs.Retention = time.Second })
	submitted, err := client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{submission()})
	if err != nil {
		t.Fatal(err)
	}
	id := submitted.Jobs[0]
	if _, err := client.Cancel(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}}}); err != nil {
		t.Fatal(err)
	}
	until(t, "the state has forgotten the job", func() bool { return replica.store.View().Job(id) == nil })
	jobs, _, err := client.History(t.Context(), api.HistoryFilter{IDs: []core.JobID{id}})
	if err != nil || len(jobs) != 1 || jobs[0].State != core.JobCancelled {
		t.Errorf("history has %d such jobs (%v), want the cancelled one", len(jobs), err)
	}
	if jobs, _, err := client.Job(t.Context(), core.JobRef{ID: id}, false); err != nil || len(jobs) != 1 {
		t.Errorf("job show finds %d (%v), want it in history", len(jobs), err)
	}
}

func TestPortThatIsTakenIsNamedWithItsKey(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := config.Default()
	c.DataDir, c.API.Listen, c.Raft.Listen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.Metrics.Enabled, c.Probes.Listen = false, taken.Addr().String()
	_, err = New(t.Context(), c, "test", hclog.NewNullLogger())
	if core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "probes.listen") || !strings.Contains(err.Error(), c.Probes.Listen) {
		t.Errorf("got %v, want Unavailable naming probes.listen and the port", err)
	}
}

// runMeasuredJob starts job 1, and reports its GPU usage.
func runMeasuredJob(t *testing.T, c *Controller) {
	spec := core.JobSpec{Name: "j", User: "ann", WorkDir: "/", Nodes: 1, Tasks: 1, CPUsPerTask: 1}
	for _, command := range []core.Command{
		core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 1, MemoryMiB: 1024}},
		core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}},
		core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: 1, Nodes: []string{"n1"}}}}},
	} {
		if _, err := c.member.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	used := core.GPUUsage{Percent: 150, HasPercent: true, HasMemory: true}
	c.health.Heard("n1", "a", core.Vitals{Measured: &core.Measurements{Jobs: []core.JobMeasurement{{Job: 1, Attempt: 1, GPU: used}}}})
}

func readinessCounts(c *Controller) map[string]float64 {
	registry, counts := prometheus.NewRegistry(), map[string]float64{}
	registry.MustRegister(c.timings.readiness)
	families, _ := registry.Gather()
	for _, m := range families[0].GetMetric() {
		counts[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
	}
	return counts
}
