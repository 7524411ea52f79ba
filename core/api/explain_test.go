package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// estimating is a forecast that also has estimates, and knows the order of the queue.
type estimating struct {
	foreseen
	starts []core.ExpectedStart
}

func (e estimating) Estimates() []core.ExpectedStart { return e.starts }
func (estimating) Site() (none cluster.Site)         { return none }
func (estimating) UnknownOrder(...string) string     { return "secretive" }

func TestOnlyVisiblePendingJobsAreExplained(t *testing.T) {
	f := newFixture(t)
	f.showOthers(core.OthersHidden)
	for id, want := range map[core.JobID]core.Code{
		f.pending(): "", f.running(): "not_pending", f.pending(ofBob): "job_private", 99: "job_not_found",
	} {
		coded(t, id.String(), errOf(ask(asAlice, jobService{f.server}.Explain, &wire.ExplainRequest{Ref: refTo(id)})), want)
	}
}

func TestEstimatesAreListedForJobsThatStillExist(t *testing.T) {
	f := newFixture(t)
	f.config.Forecast = estimating{starts: []core.ExpectedStart{{Job: f.pending()}, {Job: 99}}}
	same(t, "starts", len(valueOf(ask(asAlice, jobService{f.server}.Expected, &wire.ExpectedRequest{})).Starts), 1)
}
