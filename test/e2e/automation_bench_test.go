package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkArrayWithAutomations runs arrays of 1,000 short jobs in turns on two clusters, of which one has five shipped
// automations. An array is done when its last job has ended and been exported. xPlain is the ratio of their rates.
func BenchmarkArrayWithAutomations(b *testing.B) {
	b.Run("defaults", func(b *testing.B) { benchmarkAutomatedArrays(b, "") })
	b.Run("max_batch=1", func(b *testing.B) { benchmarkAutomatedArrays(b, `{"max_batch": 1}`) })
}

func benchmarkAutomatedArrays(b *testing.B, exportConfig string) {
	logs := b.TempDir()
	start := func() *cluster {
		c := newCluster(b, 1, logCommand(logs, "export"))
		c.rowel("apply", "--yes", writeFile(b, c.dir, "spec.hcl", `account "lab" {}`, 0o644))
		for n := range 4 {
			c.addAgent(fmt.Sprint("n", n), 2)
		}
		return c
	}
	plain, automated := start(), start()
	for name, config := range map[string]string{
		"heal": "", "power": "", "idle": "", "export": exportConfig,
		"budget": `{"accounts": {"lab": {"cpu_hours": 1e6}}}`,
	} {
		automated.automate(b, name, config)
	}
	exported := 0
	run := func(c *cluster) time.Duration {
		began := time.Now()
		c.rowel("submit", "--array=1-1000", "-Alab", "-t10", "-o/dev/null", "-D", c.dir, "--wrap", "true")
		eventually(b, hangTimeout, "the array has ended", func() bool {
			left, err := c.client.Jobs(b.Context(), api.JobFilter{})
			return err == nil && len(left) == 0
		})
		if c == automated {
			exported += 1000
			eventually(b, hangTimeout, "the array is exported", func() bool {
				text, _ := os.ReadFile(filepath.Join(logs, "export"))
				return strings.Count(string(text), "\n") >= exported
			})
		}
		return time.Since(began)
	}
	run(automated) // waits for the plugins to load
	run(plain)
	var without, with time.Duration
	for b.Loop() {
		without, with = without+run(plain), with+run(automated)
	}
	b.ReportMetric(float64(1000*b.N)/without.Seconds(), "plain-jobs/s")
	b.ReportMetric(without.Seconds()/with.Seconds(), "xPlain")
}

// BenchmarkHeal measures from the verdict of a health check until the node's job runs again on another node.
func BenchmarkHeal(b *testing.B) {
	var delays []time.Duration
	for b.Loop() {
		c := newCluster(b, 1, "")
		for _, name := range []string{"n1", "n2"} {
			c.addAgent(name, 1, "}\n"+logCommand(c.dir, "reboot")+
				fmt.Sprintf("command \"probe\" {\nargv = [\"/usr/bin/test\", \"!\", \"-e\", %q]", filepath.Join(c.dir, name+".fault")))
		}
		c.rowel("plugin", "activate", c.install(b, testguest.File(b, "plugins/check/command")).String(), "--grant", "command:probe",
			"--interval", "1s", "--fail-after", "1")
		c.automate(b, "heal", "")
		eventually(b, hangTimeout, "the plugins are loaded", func() bool { return !strings.Contains(c.rowel("plugin", "list"), "starting") })
		job := c.script("victim", "if [ -e first ]; then date +%s%N; else echo >first; sleep 1000; fi")
		job.Spec.Output = "start-%j"
		id := c.submit(job)[0]
		c.waitForFile("first")
		writeFile(b, c.dir, "n1.fault", "", 0o644)
		c.finish(id, hangTimeout)
		nodes, err := c.client.Nodes(b.Context(), false)
		if err != nil || len(nodes[0].Objections) == 0 {
			b.Fatal("n1 has no verdict:", err)
		}
		delays = append(delays, c.clockOf(id).Sub(nodes[0].Objections[0].At))
	}
	b.ReportMetric(milliseconds(slices.Max(delays)), "longest-ms")
}
