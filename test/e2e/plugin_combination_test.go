package e2e

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestPluginsCombine runs a gate that reads an admission rule's state and the values of a check with state.
func TestPluginsCombine(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	agent := c.addAgent("n1", 4)
	for _, name := range []string{"quota", "turnstile", "checks/counter"} {
		c.rowel("plugin", "install", testguest.File(t, "test/testdata/"+name))
	}
	if _, stderr, code := cli(t, c, "", "plugin", "activate", "turnstile@1.0.0"); code == 0 || !strings.Contains(stderr, "state:quota") {
		t.Fatalf("an activation without the grant exits %d: %s", code, stderr)
	}
	c.putFeed("quota", "9")
	c.rowel("plugin", "activate", "quota@1.0.0")
	c.rowel("plugin", "activate", "turnstile@1.0.0", "--grant", "state:quota")
	waits := func(id core.JobID, reason string) {
		t.Helper()
		eventually(t, hangTimeout, reason, func() bool { return strings.Contains(c.rowel("job", "show", id.String()), reason) })
	}

	job := c.script("first", "")
	job.Spec.Terms = &core.Terms{Hints: core.Hints{"after=2"}}
	first := c.submit(job)[0]
	waits(first, "turnstile: waiting for submission 2")
	c.wantState("turnstile", "called", "yes")
	second := c.submit(c.script("second", "while ! test -e "+c.dir+"/go; do sleep 0.1; done"))[0]
	waits(first, "turnstile: no node is checked")
	c.rowel("plugin", "activate", "counter@1.0.0", "--interval", "1s")
	c.finish(first, hangTimeout)
	eventually(t, hangTimeout, "the job has a value", func() bool {
		return strings.Contains(c.rowel("node", "show", "n1"), "job"+second.String()+":runs=")
	})

	agent.kill()
	c.rowel("plugin", "activate", "counter@1.0.0", "--interval", "1h")
	agent.start()
	var shown string
	eventually(t, hangTimeout, "the check has run again", func() bool {
		shown = c.rowel("node", "show", "n1")
		return strings.Contains(shown, "Values=runs=")
	})
	if strings.Contains(shown, "Values=runs=1,") {
		t.Errorf("the check has lost its state:\n%s", shown)
	}
	writeFile(t, c.dir, "go", "", 0o644)
	c.finish(second, hangTimeout)

	c.putFeed("turnstile", "fail")
	waits(c.submit(c.script("third", ""))[0], "on_failure is deny")
}
