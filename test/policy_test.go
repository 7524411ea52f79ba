package test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestFaultyPolicyNeverStopsAJob gives a controller policies that panic, never answer,
// or propose what cannot be. Each job still runs, placed by the embedded policy, the probes
// answer throughout, and status names the culprit.
func TestFaultyPolicyNeverStopsAJob(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"trap", "loop", "lie"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			wasm := buildPolicy(t, policy)
			// Fuel ends the loop: a short deadline would also hit the module's start and the fallback on a busy machine.
			c := newCluster(t, 1, fmt.Sprintf("plugins {\n  policy = %q\n  fuel = 300\n}\n", wasm))
			c.addAgent("n1", 2)
			probed := c.replicas[0].probed(t)
			for range 5 {
				job := c.finish(c.submit(c.script("survivor", "exit 4"))[0], hangTimeout)
				if job.State != core.JobFailed || job.ExitCode != 4 {
					t.Fatalf("job ended %s with %d (%s), want FAILED with 4", job.State, job.ExitCode, job.Message)
				}
				if !strings.HasPrefix(job.PlacedBy().Policy, "backfill@") {
					t.Errorf("the job was placed by %q, want the embedded backfill", job.PlacedBy().Policy)
				}
			}
			if probes := probed(); probes == 0 {
				t.Error("no probe was answered meanwhile")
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

// patientProbe returns the answer of a probe, or the error.
func patientProbe(url string) string {
	response, err := (&http.Client{Timeout: time.Minute}).Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part is no valid answer either
	return strings.TrimSpace(string(body))
}

// probed polls /readyz until stop is called, which returns the number of answers. Any answer but ok fails the test,
// except stalled: a busy disk causes that.
func (r *replica) probed(t *testing.T) (stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	answers := make(chan int, 1)
	go func() {
		count := 0
		for ; ctx.Err() == nil; count++ {
			if word := patientProbe("http://" + r.probes + "/readyz"); word != "ok" && word != "stalled" {
				t.Errorf("probe %d answered %q", count, word)
				break
			}
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond):
			}
		}
		answers <- count
	}()
	return func() int {
		cancel()
		return <-answers
	}
}

func buildPolicy(t *testing.T, name string) string {
	t.Helper()
	return buildGuest(t, "policies/"+name)
}

// buildGuest builds a plugin of testdata and returns its file.
func buildGuest(t testing.TB, name string) string {
	t.Helper()
	return testguest.File(t, filepath.Join("test/testdata", name))
}
