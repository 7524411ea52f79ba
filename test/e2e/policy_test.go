package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestFaultyPolicyNeverStopsAJob gives a controller policies that panic, never answer,
// or propose what cannot be. Each job still runs, placed by the embedded policy, and status
// names the culprit.
func TestFaultyPolicyNeverStopsAJob(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"trap", "loop", "lie"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			wasm := buildPolicy(t, policy)
			// Fuel ends the loop: a short deadline would also hit the module's start and the fallback on a busy machine.
			c := newCluster(t, 1, fmt.Sprintf("plugins {\n  policy = %q\n  fuel = 300\n}\n", wasm))
			c.addAgent("n1", 2)
			for range 5 {
				job := c.finish(c.submit(c.script("survivor", "exit 4"))[0], hangTimeout)
				if job.State != core.JobFailed || job.ExitCode != 4 {
					t.Fatalf("job ended %s with %d (%s), want FAILED with 4", job.State, job.ExitCode, job.Message)
				}
				if !strings.HasPrefix(job.PlacedBy().Policy, "backfill@") {
					t.Errorf("the job was placed by %q, want the embedded backfill", job.PlacedBy().Policy)
				}
			}
			status, err := c.client.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			got := status.GetPolicy()
			if got.GetName() != policy || got.GetFallbacks() == 0 || got.GetLastFault() == "" || !got.GetCircuitOpen() {
				t.Errorf("status says of the policy: %v", got)
			}
		})
	}
}

// TestTimedFaultyPolicyStallsNoCommit submits and polls /readyz while a policy fails until its circuit breaker opens.
// The policy that loops takes longer over each call than a commit may.
func TestTimedFaultyPolicyStallsNoCommit(t *testing.T) {
	testenv.Timed(t)
	for _, policy := range []string{"trap", "loop", "lie"} {
		t.Run(policy, func(t *testing.T) {
			c := newTimedCluster(t, 1, "", fmt.Sprintf("plugins {\n  policy = %q\n  deadline = %q\n  strikes = 2\n}\n",
				buildPolicy(t, policy), 2*stallNotice))
			c.addAgent("n1", 2)
			r := c.replicas[0]
			seen := r.watchDeparture()
			eventually(t, hangTimeout, "the circuit breaker opens", func() bool {
				began := time.Now()
				c.submit(c.script("meanwhile", ""))
				if took := time.Since(began); took > stallNotice {
					t.Fatalf("a commit stalled for %v", took)
				}
				if code, word := r.readyz(t.Context()); code != http.StatusOK {
					t.Fatalf("/readyz answered %d %s", code, word)
				}
				status, err := c.client.Status(t.Context())
				return err == nil && status.GetPolicy().GetName() == policy && status.GetPolicy().GetCircuitOpen()
			})
			select {
			case <-seen.polled:
				t.Errorf("the controller left service: %s", seen.word)
			default:
			}
		})
	}
}
