package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
)

// TestActivationsUnderLoadLoseNoJob changes the policy of three controllers 200 times
// back and forth while clients submit, and kills the leader halfway. Each job runs once and
// is placed by the policy that was activated, on the next leader as well, and no plugin
// that fails gets in between. With ROWEL_TORTURE 10,000 jobs run through meanwhile.
func TestActivationsUnderLoadLoseNoJob(t *testing.T) {
	t.Parallel()
	clients, jobs := 1, 0
	if os.Getenv(torture) != "" {
		clients, jobs = 4, 10_000
	}
	c := newCluster(t, 3, "")
	c.addAgent("n1", 16)
	policy, trap, lie := c.installPolicy(t, "mode"), c.installPolicy(t, "trap"), c.installPolicy(t, "lie")
	activate := func(i int) {
		command := core.ActivatePlugin{Plugin: policy, Config: fmt.Sprintf(`{"note":"%d"}`, i%2)}
		if _, _, err := c.client.ActivatePlugin(t.Context(), command); err != nil {
			t.Fatalf("activation %d: %v", i, err)
		}
	}
	activate(0)
	marks := marksDir(t, c)
	got := &acknowledged{names: make(map[core.JobID]string)}
	ctx, cancel := context.WithCancel(t.Context())
	group := c.submitUntil(ctx, clients, got, marks)
	began := time.Now()
	var killed *replica
	for i := range 200 {
		eventually(t, hangTimeout, "jobs come", func() bool { return got.count() >= (i+1)*jobs/200 })
		if i == 100 {
			killed = c.leader()
			got.duringBurst(killed.kill)
		}
		activate(i + 1)
		if i%100 == 50 {
			for _, bad := range []core.PluginRef{trap, lie} {
				_, _, err := c.client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: bad})
				if core.KindOf(err) != core.Conflict {
					t.Errorf("activating %s gives %v, want it refused", bad, err)
				}
			}
		}
	}
	t.Logf("200 activations took %v", time.Since(began).Round(time.Millisecond))
	killed.start()
	cancel()
	group.Wait()
	c.checkRanOnce(got, marks)
	var starts []time.Time
	for _, job := range c.history() {
		starts = append(starts, job.StartedAt)
		if job.PlacedBy().Policy != policy.String() {
			t.Errorf("job %d was placed by %q, want %s", job.ID, job.PlacedBy().Policy, policy)
		}
	}
	t.Logf("the longest times without a start were %v", longestGaps(starts, 5))
	list, err := c.client.Plugins(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if at := list.Standings[0]; at.State != activation.StandingActive || at.PluginRef != policy || at.Strikes != 0 {
		t.Errorf("at the end the policy stands as %+v", at)
	}
}

// longestGaps returns the longest times from one moment to the next, the longest first.
func longestGaps(moments []time.Time, most int) []time.Duration {
	slices.SortFunc(moments, time.Time.Compare)
	var gaps []time.Duration
	for i := range len(moments) - 1 {
		gaps = append(gaps, moments[i+1].Sub(moments[i]))
	}
	slices.SortFunc(gaps, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	return gaps[:min(most, len(gaps))]
}

// TestPolicyThatTurnsBadIsUndoneWithoutARestart activates a policy that passes its trial
// and fails for every job on the real node: the embedded policy decides, status says what to
// do, and the operator's commands help.
func TestPolicyThatTurnsBadIsUndoneWithoutARestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	policy := c.installPolicy(t, "mode")
	_, _, err := c.client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: policy, Config: `{"bad_node":"n1"}`})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		job := c.finish(c.submit(c.script(fmt.Sprintf("victim-%d", i), ""))[0], hangTimeout)
		if job.State != core.JobCompleted || !strings.HasPrefix(job.PlacedBy().Policy, "backfill@") {
			t.Fatalf("job ended %s, placed by %q, want COMPLETED by the embedded policy", job.State, job.PlacedBy().Policy)
		}
	}
	status, _, _ := cli(t, c, "", "status")
	if !strings.Contains(status, "rowel plugin reset mode") || !strings.Contains(status, "confused by n1") {
		t.Errorf("status does not say what happened and what to do:\n%s", status)
	}
	if out, _, _ := cli(t, c, "", "plugin", "list"); !strings.Contains(out, " open ") {
		t.Errorf("list does not show the open circuit:\n%s", out)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "reset", "mode"); code != 0 {
		t.Fatalf("reset exits %d: %s", code, stderr)
	}
	if out, _, _ := cli(t, c, "", "plugin", "list"); !strings.Contains(out, " active ") {
		t.Errorf("list does not show the closed circuit:\n%s", out)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "activate", policy.String(), "--clear", "config"); code != 0 {
		t.Fatalf("activate exits %d: %s", code, stderr)
	}
	if job := c.finish(c.submit(c.script("after", ""))[0], hangTimeout); job.PlacedBy().Policy != policy.String() {
		t.Errorf("after another configuration the job was placed by %q", job.PlacedBy().Policy)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "deactivate", "mode"); code != 0 {
		t.Fatalf("deactivate exits %d: %s", code, stderr)
	}
	if job := c.finish(c.submit(c.script("last", ""))[0], hangTimeout); !strings.HasPrefix(job.PlacedBy().Policy, "backfill@") {
		t.Errorf("after deactivation the job was placed by %q", job.PlacedBy().Policy)
	}
}

// TestOneJobDoesNotSwitchAPolicyOff has a policy without a fallback fail for the only job in the queue.
func TestOneJobDoesNotSwitchAPolicyOff(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 2)
	policy := c.installPolicy(t, "mode")
	activate := func(note string) {
		config := fmt.Sprintf(`{"poison":"eve","note":%q}`, note)
		command := core.ActivatePlugin{Plugin: policy, Config: config, OnFailure: core.OnFailureWait}
		if _, _, err := c.client.ActivatePlugin(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	activate("first")
	faulty := c.script("faulty", "")
	faulty.Spec.User = "eve"
	warning := regexp.MustCompile(fmt.Sprintf("policy %s fails for job %d, .*poisoned by eve", policy, c.submit(faulty)[0]))
	for _, event := range []struct {
		name   string
		happen func()
	}{
		{"the submission", func() {}},
		{"another activation", func() { activate("second") }},
		{"a rollback", func() { c.rowel("plugin", "rollback", "mode") }},
		{"a restart", func() {
			for _, r := range c.replicas {
				r.kill()
			}
			for _, r := range c.replicas {
				r.start()
			}
			c.leader()
		}},
		{"a failover", func() { c.leader().kill() }},
	} {
		event.happen()
		if job := c.finish(c.submit(c.script("plain", ""))[0], hangTimeout); job.PlacedBy().Policy != policy.String() {
			t.Errorf("after %s, a job is placed by %q", event.name, job.PlacedBy().Policy)
		}
		eventually(t, hangTimeout, "every controller names the job after "+event.name, func() bool { return c.allWarn(warning) })
	}
}

// TestAdmissionRulesStandBeforeTheQueue activates a rule that refuses a user and marks
// the jobs of others, and takes it out again.
func TestAdmissionRulesStandBeforeTheQueue(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	rule := c.install(t, buildGuest(t, "admissions/gate"))
	activate := func(config string) {
		t.Helper()
		file := writeFile(t, c.dir, "gate.json", config, 0o644)
		if _, stderr, code := cli(t, c, "", "plugin", "activate", rule.String(), "--config", file); code != 0 {
			t.Fatalf("activate exits %d: %s", code, stderr)
		}
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	activate(`{"mark": " (seen)"}`)
	_, stderr, code := cli(t, c, "", "submit", "--comment", "mine", "--wrap", "true")
	if code != 0 || !strings.Contains(stderr, "rowel: gate: marked with  (seen)") {
		t.Errorf("submit exits %d and says %q, want the rule's note", code, stderr)
	}
	if jobs := c.history(); len(jobs) != 1 || jobs[0].Spec.Comment != "mine (seen)" {
		t.Errorf("the queue has %v", jobs)
	}
	activate(fmt.Sprintf(`{"refuse": %q}`, me.Username))
	_, stderr, code = cli(t, c, "", "submit", "--wrap", "true")
	if code != core.ExitFailure || !strings.Contains(stderr, "admission rule gate rejected the job: ask "+me.Username) {
		t.Errorf("submit exits %d and says %q, want the refusal", code, stderr)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "deactivate", "gate"); code != 0 {
		t.Fatalf("deactivate exits %d: %s", code, stderr)
	}
	if _, stderr, code := cli(t, c, "", "submit", "--wrap", "true"); code != 0 || stderr != "" {
		t.Errorf("without rules submit exits %d and says %q", code, stderr)
	}
}
