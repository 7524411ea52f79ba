package simulatecmd_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestSimulateRunsAnAutomationOnFaults(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	file := func(name, text string) string { return clitest.WriteFile(t, filepath.Join(t.TempDir(), name), text) }
	heal := file("heal.wasm", string(testguest.Module(t, "plugins/automation/heal")))
	faults := file("faults.json", `[{"node_id": "a", "event_time": 0.125, "event_type": "fault_start"},
		{"node_id": "a", "event_time": 1, "event_type": "fault_end"}]`)
	out := rowel.Run(t, "simulate", "--trace", file("job.swf", "1 0 0 21600 1 0 0 1 -1 0 1 3\n"), "--nodes", "2x1", "--faults", faults,
		"--automation", heal+"="+file("heal.json", `{"max_reboots": 0, "settle_seconds": 1799}`), "--checkpoint-interval", "2h", "--restart-time", "1h", "--json").OK(t)
	var told struct {
		Policies []struct{ Operations map[string]any }
	}
	if err := json.Unmarshal([]byte(out), &told); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]float64{"useful_cpu_hours": 6, "lost_cpu_hours": 2.5, "powered_node_hours": 17, "boots": 0} {
		if got := told.Policies[0].Operations[key]; got != want {
			t.Errorf("%s is %v, want %v", key, got, want)
		}
	}
}

func TestSimulateAddsOutagesAndFailingJobs(t *testing.T) {
	t.Parallel()
	out := rowel.Run(t, "simulate", "--jobs", "20", "--nodes", "4x1", "--outages", "2", "--outage-nodes", "3", "--failing-jobs", "7", "--json").OK(t)
	var told struct {
		Policies []struct{ Operations map[string]any }
	}
	if err := json.Unmarshal([]byte(out), &told); err != nil {
		t.Fatal(err)
	}
	if got := told.Policies[0].Operations; got["outages"] != 2.0 || got["failed_jobs"] != 7.0 || got["healthy_nodes_drained"] != 0.0 {
		t.Errorf("the figures are %v", got)
	}
}

func TestSimulateRefusesInvalidOperations(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"--boot-time 5":                "invalid --boot-time",
		"--fault-effect melt":          "expected hang or crash",
		"--fault-effect crash":         "requires --faults",
		"--failing-jobs -1":            "invalid --failing-jobs",
		"--outage-nodes 2":             "require --outages",
		"--outages 1 --outage-time 0s": "at least 1s",
	} {
		rowel.Run(t, append([]string{"simulate"}, strings.Fields(flags)...)...).Fails(t, core.ExitUsage, want)
	}
	empty := clitest.WriteFile(t, filepath.Join(t.TempDir(), "faults.json"), "[]")
	rowel.Run(t, "simulate", "--faults", empty).Fails(t, core.ExitBadInput, "the file has no fault")
}
