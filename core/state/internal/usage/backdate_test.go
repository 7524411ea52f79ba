package usage

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestReportedEndLiesBetweenTheStartAndNow(t *testing.T) {
	const m = time.Minute
	for name, c := range map[string]struct{ reported, ran, start, end time.Duration }{ // after a start 10 minutes ago
		"in the past":             {4 * m, 0, 0, 4 * m},
		"in the future":           {20 * m, 0, 0, 10 * m},
		"before the start":        {-m, 0, 0, 0},
		"earlier than it has run": {m, 3 * m, 0, 3 * m},
		"a tolerated delay":       {4 * m, 4*m - startTolerance, 0, 4 * m},
		"a late launch":           {4 * m, m, 3 * m, 4 * m},
	} {
		l := Ledger{Tx: dbtest.Begin()}
		job, start := dbtest.AddJob(l.Tx, core.JobRunning), l.At.Add(-10*m)
		job.StartedAt = start
		end := l.Backdate(job, core.JobReport{EndedAt: start.Add(c.reported), Ran: c.ran})
		dbtest.Want(t, name, []time.Duration{job.StartedAt.Sub(start), end.Sub(start)}, []time.Duration{c.start, c.end})
	}
}
