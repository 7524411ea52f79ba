package e2e

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func TestLargeSubmissionIsWholeAfterAFailover(t *testing.T) {
	c := newCluster(t, 3, "")
	job := c.script("large", "true")
	job.Spec.Hold = true
	leader := c.leader()

	var submitted api.Submitted
	key, ended := api.NewRequestKey(), make(chan error, 1)
	go func() {
		var err error
		for again := true; again; again = core.KindOf(err) == core.Unknown {
			submitted, err = c.client.Submit(t.Context(), key, slices.Repeat([]core.Submission{job}, core.MaxSubmissions))
		}
		ended <- err
	}()
	for hasBegun := false; !hasBegun && len(ended) == 0; { // a pause would miss the submission
		_, _, err := c.client.Job(t.Context(), core.JobRef{ID: 1}, false)
		hasBegun = err == nil
	}
	leader.kill()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}

	jobs, err := c.client.Jobs(t.Context(), api.JobFilter{All: true})
	if err != nil {
		t.Fatal(err)
	}
	var pending []core.JobID
	for _, job := range jobs {
		if job.State != core.JobCancelled {
			pending = append(pending, job.ID)
		}
	}
	slices.Sort(pending)
	if len(pending) != core.MaxSubmissions || !slices.Equal(pending, submitted.Jobs) {
		t.Errorf("%d jobs are pending, and %d were acknowledged", len(pending), len(submitted.Jobs))
	}
	t.Logf("%d jobs of the first attempt were cancelled", len(jobs)-len(pending))
}
