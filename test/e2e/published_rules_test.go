package e2e

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

const ruleSpec = `
partition "main" { default = true }
partition "one" { nodes = "n1" }
partition "two" { nodes = "n2" }
node "n2" { features = ["long"] }
priority { fair_share = 5000 }
qos "normal" {}
qos "debug" {}
account "a" { default_qos = "normal" }
account "b" { default_qos = "normal" }
user %q {
  account "a" {}
  account "b" {}
}
`

// ruleCluster has the nodes n1 and n2, and g1 and g2 with two GPUs. Each has two CPUs.
type ruleCluster struct {
	scriptCluster
	files int
}

func newRuleCluster(t *testing.T) *ruleCluster {
	c := &ruleCluster{scriptCluster: scriptCluster{cluster: newCluster(t, 1, ""), t: t}}
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 2)
	}
	for _, name := range []string{"g1", "g2"} {
		c.addAgent(name, 2, `gres = "gpu:2"`)
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", fmt.Sprintf(ruleSpec, me.Username), 0o644))
	return c
}

// with runs a check while a rule of the cookbook or of testdata is active, and then empties the queue.
func (c *ruleCluster) with(name, config string, check func(), options ...string) {
	c.t.Helper()
	path, _ := filepath.Abs("../testdata/rules/" + name + ".lua")
	if _, err := os.Stat(path); err != nil {
		path, _ = filepath.Abs("../../examples/cookbook/rule/" + name + ".lua")
	}
	if text, _ := os.ReadFile(path); strings.Count(string(text), "\n") > 20 {
		c.t.Errorf("%s has more than 20 lines", name)
	}
	c.t.Log("rule", name)
	c.rowel(append([]string{"plugin", "activate", path, "--config", writeFile(c.t, c.dir, "config.json", config, 0o644)}, options...)...)
	check()
	c.cancelAll()
	c.rowel("plugin", "deactivate", strings.ReplaceAll(name, "_", "-"))
}

func (c *ruleCluster) cancelAll() {
	c.rowel("scancel", "--me")
	c.awaitOutput("squeue -h", "^$")
}

// stay submits a job that runs until it is cancelled.
func (c *ruleCluster) stay(options string) core.JobID {
	return c.wrap("sleep 600", strings.Fields(options)...)
}

func (c *ruleCluster) awaitJob(id core.JobID, format, pattern string) {
	c.t.Helper()
	c.awaitOutput(fmt.Sprintf("squeue -h -j %d -o %s", id, format), pattern)
}

// wantOrder submits jobs that each need all of n1, and checks the order in which they run, by their positions.
func (c *ruleCluster) wantOrder(want []int, options ...string) {
	c.t.Helper()
	blocker := c.stay("-p one --exclusive -t 10")
	c.awaitJob(blocker, "%T", "RUNNING")
	c.files++
	order := filepath.Join(c.dir, fmt.Sprint("order", c.files))
	var ids []core.JobID
	for i, option := range options {
		ids = append(ids, c.wrap(fmt.Sprint("echo ", i, " >>", order), strings.Fields("-p one --mem 8G "+option)...))
	}
	listed := ""
	for _, position := range want {
		listed += fmt.Sprintln(ids[position])
	}
	c.awaitOutput("squeue -h -t PD -o %i", "^"+strings.TrimSpace(listed)+"\n?$")
	c.rowel("scancel", blocker.String())
	c.awaitOutput("squeue -h", "^$")
	if got, _ := os.ReadFile(order); fmt.Sprint(strings.Fields(string(got))) != fmt.Sprint(want) {
		c.t.Errorf("the jobs ran in the order %q, want %v", got, want)
	}
}

func TestPublishedRulesOrderTheQueue(t *testing.T) {
	t.Parallel()
	c := newRuleCluster(t)
	c.with("formula", "{}", func() { c.wantOrder([]int{1, 0}, "-c1", "-c2") })
	c.with("qos_offsets", "{}", func() { c.wantOrder([]int{2, 0, 1}, "-t5", "-t5", "--qos debug") })
	c.with("earliest_deadline", "{}", func() {
		c.wantOrder([]int{3, 2, 1, 0}, "-t5", "-t5 --deadline now+20hours", "-t5 --deadline now+6hours", "-t5 --deadline now+1hours")
	})
	c.with("unicep", "{}", func() { c.wantOrder([]int{2, 1, 0}, "-c2 -t600", "-c2 -t1", "-c1 -t600") })
	c.with("f1", "{}", func() { c.wantOrder([]int{2, 1, 0}, "-t12", "-t11", "-t10") })
	c.with("dynamic_share", "{}", func() {
		blocker := c.stay("-N4 --exclusive")
		c.awaitJob(blocker, "%T", "RUNNING")
		c.stay("-A a --exclusive --array 1-9")
		c.stay("-A b --exclusive --array 1-9")
		c.rowel("scancel", blocker.String())
		c.awaitOutput("squeue -h -t R -o %a -S a", `^a\na\nb\nb\n?$`)
	})
}

func TestPublishedRulesDeferJobs(t *testing.T) {
	t.Parallel()
	c := newRuleCluster(t)
	c.with("gpu_quota", `{"quotas": {"a": 1, "b": 3}, "borrow": 1}`, func() {
		whole := c.stay("-A a -N2 --exclusive --gres gpu:1")
		c.awaitJob(whole, "%R", `\(Policy, gpu-quota: the account may use 2 GPUs\)`)
		c.awaitJob(c.stay("-A b -w g1 --exclusive"), "%T", "RUNNING")
		c.awaitJob(c.stay("-A a -w g1 --gres gpu:2"), "%r", "Resources") // it uses up nothing
		c.cancelAll()
		array := c.stay("-A a --gres gpu:1 --array 1-4")
		c.awaitJob(array, "%T", `^PENDING\nRUNNING\nRUNNING\n?$`)
	})
	c.with("carbon", "{}", func() {
		c.rowel("plugin", "data", "put", "carbon", writeFile(t, c.dir, "grid", `{"grams_per_kwh": 410}`, 0o644))
		flexible := c.stay("--policy-hint flexible=yes")
		c.awaitJob(flexible, "%R", "carbon intensity")
		c.rowel("plugin", "data", "put", "carbon", writeFile(t, c.dir, "grid", `{"grams_per_kwh": 90}`, 0o644))
		c.awaitJob(flexible, "%T", "RUNNING")
	})
	eventually(t, 5*time.Minute, "the day does not end during the test", func() bool {
		return time.Now().Day() == time.Now().Add(3*time.Minute).Day()
	})
	now := time.Now()
	evening := time.Date(now.Year(), now.Month(), now.Day(), now.Hour()+2, 0, 0, 0, time.Local).Format("2006-01-02T15:04:05")
	c.with("prime_time", fmt.Sprintf(`{"from_hour": %d, "to_hour": %d, "weekends_too": true}`, now.Hour(), now.Hour()+2), func() {
		long := c.stay("-t 600")
		c.awaitJob(c.stay("-t 5"), "%T", "RUNNING")
		c.awaitJob(long, "%S", evening)
		if _, stderr, _ := cli(t, c.cluster, "", "sbatch", "--test-only", "-t600", "--wrap", "true"); !strings.Contains(stderr, evening) {
			t.Errorf("sbatch --test-only prints %q, want the time %s", stderr, evening)
		}
	})
}

func TestPublishedRulesChooseNodes(t *testing.T) {
	t.Parallel()
	c := newRuleCluster(t)
	c.with("long_jobs", "{}", func() {
		c.awaitJob(c.stay("-t 3-0 -p one,two"), "%N", "n2")
		wide := c.stay("-t 3-0 -N2")
		c.awaitOutput(fmt.Sprint("explain ", wide), `(?s)pending: Policy.*3 +are excluded by rule long-jobs: it takes jobs of up to 24 hours.* 1 +can run it now`)
	})
	c.with("spare_gpu_nodes", "{}", func() {
		c.awaitJob(c.stay("-N2 --gres gpu:2"), "%T", "RUNNING")
		c.awaitJob(c.stay("-w n1,n2 --exclusive"), "%T", "RUNNING")
		waiting := c.stay("--gres gpu:1")
		c.awaitJob(waiting, "%r", "Resources")
		small := c.stay("-t 1")
		c.awaitOutput(fmt.Sprint("explain ", small), "pending: (Resources|Priority)")
		c.rowel("scancel", waiting.String())
		c.awaitJob(small, "%N", "g[12]")
	})
	automation, _ := filepath.Abs("../testdata/rules/failures.lua")
	c.rowel("plugin", "activate", automation)
	c.with("least_failed", "{}", func() {
		nodes := []string{"g2", "n1", "g1", "n2"}
		for _, node := range nodes {
			c.finish(c.wrap("false", "-w", node), hangTimeout)
			c.awaitOutput("plugin state show failures", regexp.QuoteMeta(node))
		}
		for _, node := range nodes {
			c.awaitJob(c.stay("--exclusive"), "%N", node)
		}
	}, "--grant", "state:failures")
}

func TestRuleFailsForOneJobOnly(t *testing.T) {
	t.Parallel()
	c := newRuleCluster(t)
	const script = `local weights = { a = 1, b = 2 }
		rowel.rule {
		  on_failure = "deny",
		  score = function(job) return weights[job.name == "odd" and "?" or job.account] * 1000 end,
		  defer = function(job)
		    if job.name == "endless" then while true do end end
		    if job.name == "typo" then return job.acount end
		    if job.name == "long" then return "too long" end
		  end,
		  exclude = function(job, node) return node.name == "n1" and "private" end,
		}`
	activate := func(text string) (string, int) {
		out, stderr, code := cli(t, c.cluster, "", "plugin", "activate", writeFile(t, c.dir, "site.lua", text, 0o644))
		return out + stderr, code
	}
	if out, code := activate(strings.Replace(script, `job.name == "typo"`, "job.gpus > 0", 1)); code == 0 || !strings.Contains(out, `site.lua:7: unknown field "acount"`) {
		t.Errorf("a misspelt field: exit %d, %s", code, out)
	}
	if out, code := activate(strings.Replace(script, ", b = 2", "", 1)); code != 0 || !strings.Contains(out, `account "b"`) {
		t.Errorf("a missing account: exit %d, %s", code, out)
	}
	if out, _ := activate(script); !regexp.MustCompile(`^Activated site@\S+ \(script [0-9a-f]{12}\)\n$`).MatchString(out) {
		t.Errorf("the activation prints %q", out)
	}
	long, private := c.stay("-J long"), c.stay("-p one")
	odd := c.stay("-J odd")
	c.awaitJob(odd, "%T", "RUNNING")
	held := c.stay("-J odd --hold")
	c.awaitOutput("status", fmt.Sprintf(`rule site: score fails for job %d: site.lua:4: `, held))
	for name, reason := range map[string]string{"typo": "defer fails for this job: site.lua:7: ", "endless": "fails for this job: .*(site.lua:6: instruction limit|timed out)"} {
		for range 3 { // as many as would open the circuit breaker
			c.awaitJob(c.stay("-J "+name), "%R", reason)
		}
	}
	c.awaitJob(c.stay("-J plain"), "%T", "RUNNING")
	c.awaitJob(long, "%R", "site: too long")
	c.awaitJob(private, "%R", "site: private")
	c.awaitOutput("plugin list", `site@\S+ +rule .* active +rule 1 \(script `)
	c.rowel("plugin", "deactivate", "site")
	c.rowel("plugin", "rollback", "site") // although recent jobs reach its misspelt field and its endless loop
	c.cancelAll()
	if status := c.rowel("status"); strings.Contains(status, "rule site") {
		t.Errorf("without the jobs, the status is\n%s", status)
	}
}
