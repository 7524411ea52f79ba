package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestUsageSeriesOfAFormerJobNeedsARecordThatRanHere(t *testing.T) {
	f := newFixture(t)
	f.config.Steps.Managers = stepManagers{}
	f.past = []*core.Job{pastJob(5), pastJob(6)}
	f.past[1].Placed = &core.Placer{Imported: "\x00State=COMPLETED"}
	series := func(id uint64) (int, error) {
		answer, err := ask(asAlice, stepService{f.server}.List, &wire.ListStepsRequest{Jobs: []uint64{id}, UsageSeries: true})
		return len(answer.GetUsageSeries()), err
	}
	sameList(t, "an own and an imported job", []int{valueOf(series(5)), valueOf(series(6))}, 1, 0)
	coded(t, "an unknown job", errOf(series(7)), "job_not_found")
	f.config.History = brokenPast{}
	coded(t, "a history that fails", errOf(series(5)), injected)
}
