package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

func TestFullQueueRefusesNewSubmissions(t *testing.T) {
	replica, client := run(t, func(c *config.Config) { c.Jobs.MaxQueued = 2 })
	jobs := []core.Submission{submission(), submission()}
	first, err := client.Submit(t.Context(), "first", jobs)
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.Submit(t.Context(), "second", jobs[:1])
	if core.KindOf(err) != core.Exhausted || !strings.Contains(err.Error(), "queue limit exceeded: jobs.max_queued is 2") {
		t.Errorf("a third job gave %v", err)
	}
	if retry, err := client.Submit(t.Context(), "first", jobs); err != nil || !slices.Equal(retry.Jobs, first.Jobs) {
		t.Errorf("the retry gave %v, %v", retry, err)
	}
	if used, limits := queueUsage(replica), queueLimits(replica); used["jobs"] != 2 || used["bytes"] != 8 || limits["jobs"] != 2 {
		t.Errorf("the metrics are %v of %v", used, limits)
	}
}
