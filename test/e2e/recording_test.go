package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

// TestRecordingUnderLoadReplaysExactly records three controllers while jobs stream in, kills the
// leader halfway, and asks the same policy again: every plan and all fuel are equal to the bit.
func TestRecordingUnderLoadReplaysExactly(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 4)
	file := filepath.Join(c.dir, "cycles.bin")
	record := start(t, "recording", "plugin", "record", file, "--json", "--address", strings.Join(c.addresses(), ","))
	begun := func() bool { info, err := os.Stat(file); return err == nil && info.Size() > 0 }
	eventually(t, hangTimeout, "the recording has begun", begun)

	expected := make(map[core.JobID]expectation)
	for i := range 40 {
		if i == 20 {
			c.leader().kill()
		}
		var jobs []core.Submission
		for n := range 5 {
			job := c.script(fmt.Sprintf("load-%d-%d", i, n), "")
			job.Payload = core.Payload{Argv: []string{"/bin/true"}}
			job.Spec.CPUsPerTask = uint32(1 + n%3)
			jobs = append(jobs, job)
		}
		for _, id := range c.submit(jobs...) {
			expected[id] = expectation{state: core.JobCompleted}
		}
	}
	c.checkEnds(expected, hangTimeout)
	if code := record.stop(); code != 0 {
		t.Fatalf("the recording ends with exit code %d", code)
	}

	module := writeFile(t, c.dir, "backfill.wasm", string(plugin.Embedded()), 0o644)
	out, stderr, code := cli(t, c, "", "plugin", "replay", module, file, "--json")
	var replayed struct {
		Same       bool `json:"same_plugin"`
		Calls      int  `json:"calls"`
		EqualPlans int  `json:"equal_plans"`
		EqualFuel  int  `json:"equal_fuel"`
	}
	if err := json.Unmarshal([]byte(out), &replayed); err != nil || code != 0 {
		t.Fatalf("replay exits %d, %v: %s\n%s", code, err, stderr, out)
	}
	if replayed.Calls < 40 || !replayed.Same || replayed.EqualPlans != replayed.Calls || replayed.EqualFuel != replayed.Calls {
		t.Errorf("the replay is %+v", replayed)
	}
	t.Logf("%d calls replayed", replayed.Calls)
}
