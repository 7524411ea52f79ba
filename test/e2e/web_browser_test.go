package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testguest"
)

var screenshots = flag.String("screenshots", "", "directory for screenshots of the console, taken after five minutes of load")

// markup must stay text wherever the console shows it.
const markup = `"><img src=x id=injected>`

const consoleSpec = `
partition "cpu" {
  default = true
  nodes   = "c[001-192]"
}
partition "gpu" { nodes = "g[01-32]" }
partition "debug" { nodes = "n1" }
optional_accounts = true
account "science" { shares = 3 }
account "physics" { parent = "science" }
account "biology" { parent = "science" }
account "vision" { shares = 2 }
rights { admins = ["admin"] }
`

// busyConsole has one real node, n1, and simulated ones. Job 1 runs on n1, and job 2 waits for it.
func busyConsole(t *testing.T) *cluster {
	c := newCluster(t, 3, "")
	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl", consoleSpec, 0o644))
	c.addAgent("n1", 2)
	newSwarm(t, c, 224, func(i int, n *wire.RegisterNode) {
		n.Name, n.Labels = fmt.Sprintf("c%03d", i+1), map[string]string{"rack": fmt.Sprint("r", i/32+1)}
		if n.Capacity = (&wire.Resources{Cpus: 64, MemoryMib: 256 << 10}); i >= 192 {
			n.Name, n.Capacity.Gres = fmt.Sprintf("g%02d", i-191), "gpu:h100:8"
		}
	})
	for _, dir := range []string{"policy/priority", "policy/predict", "automation/budget", "check/memory"} {
		c.admin("plugin", "install", testguest.File(t, "plugins/"+dir))
	}
	c.admin("plugin", "activate", "priority")
	c.admin("plugin", "shadow", "predict")
	c.admin("plugin", "activate", "memory", "--interval", "1s", "--partition", "debug")
	c.admin("plugin", "activate", "budget", "--grant", "action:allow", "--config",
		writeFile(t, c.dir, "budget.json", `{"accounts": {"science": {"cpu_hours": 200000}, "vision": {"gpu_hours": 4000}}}`, 0o644))
	c.admin("node", "drain", "c[017-020]", "--reason", "power supply replacement")
	script := fmt.Sprintf("%s run -J prepare true; seq 200000; echo '%s'; until test -e go; do sleep 0.2; done; echo more; sleep 900", rowel, markup)
	c.admin("submit", "-p", "debug", "-J", "train", "-n", "2", "--mem", "200M", "-t", "15", "--wrap", script)
	c.admin("submit", "-p", "debug", "-J", markup, "--comment", markup, "-t", "5", "--wrap", "true")
	c.admin("submit", "-p", "debug", "-J", "sweep", "--array", "1-9", "--hold", "--wrap", "true")
	t.Cleanup(func() { _ = os.RemoveAll(filepath.Join(c.dir, "n1")) }) // which ends job 1

	random := rand.New(rand.NewPCG(1, 1))
	for range 30 {
		jobs := make([]core.Submission, 1+random.IntN(9))
		for i := range jobs {
			kind := random.IntN(3)
			jobs[i] = c.script(fmt.Sprint([]string{"lattice-", "align-", "finetune-"}[kind], random.IntN(100)), "true")
			s := &jobs[i].Spec
			s.User, s.UID, s.Account = fmt.Sprint("user", 1+3*kind+random.IntN(3)), core.DelegatedUID, []string{"physics", "biology", "vision"}[kind]
			s.Partition, s.Nodes, s.CPUsPerTask = "cpu", 1+random.Uint32N(4), 8*(3+random.Uint32N(6))
			if s.Tasks, s.MemPerCPU, s.TimeLimit = s.Nodes, 3000, time.Duration(1+random.IntN(12))*time.Hour; kind == 2 {
				s.Partition, s.Gres, s.CPUsPerTask = "gpu", "gpu:4", 24
			}
		}
		if c.submit(jobs...); *screenshots != "" {
			time.Sleep(10 * time.Second)
		}
	}
	return c
}

func TestConsoleInChromium(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	c := busyConsole(t)
	w := c.startWeb("", "")
	_, token := w.token(client.TokenRequest{Name: "admin"})
	variables := []string{"TOKEN=" + token, "MARKUP=" + markup, "WORK=" + c.dir, "SCREENSHOTS=" + *screenshots}
	variables = append(variables, "OWNER_TOKEN="+w.ownToken())
	w.prepareClusterPages(token)
	w.browse("busy.js", variables...)
	c.replicas[0].kill()
	c.replicas[1].kill()
	overview := w.pagesWithoutQuorum(token)
	w.browse("no_quorum.js", append(variables, "PAGE="+writeFile(t, c.dir, "overview.html", overview, 0o644))...)
}

// pagesWithoutQuorum checks the pages that the last controller serves, and returns the overview. It uses no browser,
// which on a busy machine needs longer than the controller trusts the token.
func (w *webServer) pagesWithoutQuorum(token string) (overview string) {
	await := func(path string, patterns ...string) (page string) {
		eventually(w.t, hangTimeout, fmt.Sprint(path, " shows ", patterns), func() bool {
			_, page, _ = w.do("GET "+path, "Authorization: Bearer "+token)
			return !slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).MatchString(page) })
		})
		return page
	}
	const banner = "The cluster has no leader"
	for path, pattern := range map[string]string{
		"/jobs": "lattice-", "/jobs/3": "sweep", "/nodes": "power supply", "/usage": "physics",
		"/nodes/n1": `Verdicts appear|>healthy<`, // the latter if the survivor was the leader
		"/timeline": `Planned starts: not available[\s\S]*lattice-`, "/limits": "QOS capped", "/automations": "Runs: not available",
		"/": "My limits", "/plugins": "not available without a leader",
	} {
		await(path, banner, pattern)
	}
	return await("/overview", banner, "There is no quorum", "unreachable", "4 unavailable", "Allocated CPUs")
}

// BenchmarkConsole has 10,000 simulated nodes and 100,000 jobs. It reports the time until Chromium has drawn each page
// from an empty cache, and the leader's CPU use for 100 open pages while jobs arrive.
func BenchmarkConsole(b *testing.B) {
	const nodes, jobs, pages, window = 10_000, 100_000, 100, 30 * time.Second
	needBrowser(b)
	c := newClusterWith(b, 1, "heartbeat_timeout = \"2s\"\nelection_timeout = \"2s\"\n", "")
	newSwarm(b, c, nodes, func(i int, n *wire.RegisterNode) { n.Labels = map[string]string{"rack": fmt.Sprint("r", i/40)} })
	for batch := range jobs / 500 {
		list := make([]core.Submission, 500)
		for i := range list {
			list[i] = c.script(fmt.Sprint("job-", batch, "-", i), "true")
			list[i].Spec.User, list[i].Spec.UID, list[i].Spec.TimeLimit = fmt.Sprint("user", batch), core.DelegatedUID, time.Hour
		}
		c.submit(list...)
	}
	eventually(b, hangTimeout, "all nodes are busy", func() bool {
		status, _ := c.client.Status(b.Context())
		return status.GetJobs()["RUNNING"] == nodes
	})
	w := c.startWeb("", "")
	paths := []string{"/", "/jobs", "/jobs?q=job-%d", "/jobs/2%04d", "/nodes", "/nodes?by=rack", "/nodes/s%04d", "/plugins", "/usage", "/jobs?user=user%d"}
	paths = append(paths, "/overview", "/timeline", "/partitions", "/reservations", "/limits", "/automations")
	open, tokens := make([]string, pages), make([]string, pages)
	for i := range open {
		open[i], _, _ = strings.Cut(fmt.Sprintf(paths[i%len(paths)], i), "%!")
		_, tokens[i] = w.token(client.TokenRequest{Name: fmt.Sprint("user", i)})
	}
	for _, path := range open[:len(paths)] {
		fresh := c.startWeb("", "")
		took, _ := strconv.ParseFloat(strings.TrimSpace(fresh.browse("time.js", "TOKEN="+tokens[0], "PAGE="+path)), 64)
		b.ReportMetric(took, "ms:"+path)
		fresh.stop()
	}

	var polling atomic.Bool
	var load sync.WaitGroup
	ctx, stop := context.WithCancel(b.Context())
	defer func() { stop(); load.Wait() }()
	load.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			_, _ = c.client.Submit(ctx, client.NewRequestKey(), []core.Submission{c.script("new", "true")})
		}
	})
	for i, path := range open {
		load.Go(func() {
			for time.Sleep(time.Duration(i) * 3 * time.Second / pages); ctx.Err() == nil; time.Sleep(3 * time.Second) {
				if !polling.Load() {
					continue
				}
				if r, body, err := w.do("GET "+path, "Authorization: Bearer "+tokens[i], "Rowel-Refresh: true"); err != nil || r.StatusCode != 200 {
					b.Errorf("%s: %v %.2000s", path, err, body)
				}
			}
		})
	}
	leader := c.leader()
	without := processorTime(b, leader, window)
	polling.Store(true)
	time.Sleep(window / 3)
	server := usedBy(b, w.cmd.Process.Pid)
	with := processorTime(b, leader, 2*window)
	polling.Store(false)
	server = usedBy(b, w.cmd.Process.Pid) - server
	without += processorTime(b, leader, window)
	for name, used := range map[string]time.Duration{"leader-without": without, "leader-added": with - without, "web": server} {
		b.ReportMetric(100*used.Seconds()/(2*window.Seconds()), "%core-"+name)
	}
}
