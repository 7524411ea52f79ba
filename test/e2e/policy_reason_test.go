package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testguest"
)

func TestIdlePolicyIsReportedUntilItGivesAReason(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	run := func(words ...string) string {
		t.Helper()
		stdout, stderr, code := cli(t, c, "", words...)
		if code != 0 {
			t.Fatalf("%v: exit code %d\n%s", words, code, stderr)
		}
		return stdout + stderr
	}
	activate := func(idle string) {
		run("plugin", "activate", "mode@1.0.0", "--config", writeFile(t, c.dir, "mode.json", `{"idle":"`+idle+`"}`, 0o644))
	}
	awaitStranded := func(jobs string) {
		eventually(t, hangTimeout, "the metric counts "+jobs, func() bool {
			waitFor(t.Context(), 300*time.Millisecond)
			response, err := http.Get("http://" + c.replicas[0].metrics + "/metrics")
			if err != nil {
				return false
			}
			defer response.Body.Close()
			text, _ := io.ReadAll(response.Body)
			return strings.Contains(string(text), `rowel_policy_stranded_jobs{policy="mode@1.0.0"} `+jobs)
		})
	}
	run("plugin", "install", testguest.File(t, "test/testdata/policies/mode"))
	activate("silently")
	run("submit", "-J", "sim", "--policy-hint", "until=dusk", "--wrap", "true")
	awaitStranded("1")
	if status := run("status"); !strings.Contains(status, "policy mode@1.0.0 leaves runnable jobs pending") {
		t.Errorf("status has no warning:\n%s", status)
	}

	activate("explained")
	awaitStranded("0")
	const reason = "mode: sim waits for dusk, load measured"
	eventually(t, hangTimeout, "queue shows the reason", func() bool {
		return waitFor(t.Context(), 300*time.Millisecond) && strings.Contains(run("queue"), reason)
	})
	eventually(t, hangTimeout, "status and the metric show the idle wait", func() bool {
		return waitFor(t.Context(), 300*time.Millisecond) && strings.Contains(run("status"), "Idle wait   job 1 has been pending") &&
			c.replicas[0].metric(t, "rowel_scheduler_idle_wait_seconds") > 0
	})
	if explanation := run("explain", "1"); !strings.Contains(explanation, reason) {
		t.Errorf("explain lacks the reason:\n%s", explanation)
	}
}
