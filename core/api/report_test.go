package api

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestReportEndsAtThePresentAtTheLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, logged := newFixture(t), time.Now()
		f.running()
		time.Sleep(time.Hour)
		report := func(since, until time.Time) (*wire.ReportResponse, error) {
			q := &wire.ReportRequest{Since: wire.FromTime(since), Until: wire.FromTime(until), Usages: true}
			return ask(asAlice, jobService{f.server}.Report, q)
		}
		for until, want := range map[time.Time]time.Duration{
			{}: 0, logged.Add(time.Minute): time.Minute, logged.Add(9 * time.Hour): time.Hour,
		} {
			same(t, until.String(), valueOf(report(logged.Add(-time.Hour), until)).Until.AsTime().Sub(logged), want)
		}
		same(t, "usages", len(valueOf(report(logged, time.Now())).Usages), 1)
		coded(t, "an empty period", errOf(report(logged, logged)), "report_period_invalid")
		ahead := time.Now().Add(time.Hour)
		valueOf(f.store.Apply(f.view().Index()+1, ahead, [][]byte{valueOf(wire.EncodeCommand(core.RecordEvents{}))}))
		same(t, "with a log ahead of the clock", valueOf(report(logged, ahead.Add(time.Hour))).Until.AsTime().Sub(ahead), 0)
	})
}
