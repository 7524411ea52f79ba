package jobcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

func TestExplanationSaysWhenADelayedJobCanStart(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	until := now.Add(time.Minute)
	job := &core.Job{ID: 1, Spec: &core.JobSpec{}, Pause: &core.Pause{Backoff: core.Backoff{Requeues: 8, Until: until}}}
	out := explanationText(&core.Explanation{Job: job}, now)
	if !strings.Contains(out, "it can start from "+notation.Time(until)) {
		t.Errorf("got %q", out)
	}
}
