package history

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

const (
	hour = 60 * 60
	day  = 24 * hour

	// sacct and slurmdbd hold a whole answer in memory, so a window is sized for about this many jobs.
	windowJobs    = 20_000
	maxWindowJobs = 25 * windowJobs
	maxWindow     = 32 * day // unless a longer time without jobs precedes it
)

// movedMark begins the AdminComment of a job that the part "queue" has moved. Rowel has that job's own record.
const movedMark = "moved-to-rowel:"

// period is a range of end times in Unix seconds, without until.
type period struct{ since, until int64 }

// key identifies a row of Slurm's accounting.
type key struct {
	id        uint64
	submitted int64
}

func rowKey(r row) key { return key{number(r.get("JobIDRaw")), int64(number(r.get("Submit")))} }

// entry is a listed job.
type entry struct {
	key
	ended  int64
	digest uint32 // of the fields that can change after its end; never 0
}

var (
	listLayout = newLayout(strings.Fields("JobIDRaw Submit Eligible Start End State NodeList DerivedExitCode Comment AdminComment")...)

	errCrowded = errors.New("too many jobs in the window")
)

// windows lists finished jobs from the newest to the oldest.
type windows struct {
	*importer
	until  int64 // of the next window
	length int64
	empty  int64 // the time without jobs after until
}

// next lists the next window, which begins no earlier than floor, with the newest end first.
func (w *windows) next(ctx context.Context, floor int64) (period, []entry, error) {
	for {
		p := period{max(w.until-w.length, floor), w.until}
		entries, err := w.list(ctx, p)
		w.length = p.until - p.since
		if err != nil && ctx.Err() == nil && (errors.Is(err, errCrowded) || w.length > hour) { // slurmdbd refuses large answers
			w.length = max(w.length/8, 1)
			continue
		}
		w.until, w.empty = p.since, w.empty+w.length
		if len(entries) > 0 {
			w.empty = 0
		}
		switch {
		case len(entries) > 2*windowJobs:
			w.length = max(w.length/2, 1)
		case len(entries) < windowJobs/2:
			w.length = min(2*w.length, max(maxWindow, w.empty))
		}
		return p, entries, err
	}
}

func (w *windows) list(ctx context.Context, p period) (entries []entry, err error) {
	var text []byte
	err = query(ctx, w.Slurm, listLayout, append(endedIn(p), "--allocations"), func(r row) error {
		ended := int64(number(r.get("End")))
		moved := strings.HasPrefix(r.get("AdminComment"), movedMark) && r.get("NodeList") == "None assigned"
		if ended < p.since || ended >= p.until || moved {
			return nil
		}
		if len(entries) == maxWindowJobs && p.until-p.since > 1 {
			return errCrowded
		}
		if r.time("Eligible").IsZero() && r.get("NodeList") != "None assigned" && time.Since(r.time("End")) < time.Minute {
			w.unsettled = true // slurmctld may send the full record of a short job's start after its end
		}
		text = text[:0]
		for _, t := range w.texts { // a job is read again once its script is wanted
			text = append(text, t.option...)
		}
		for _, cell := range r.cells {
			text = append(append(text, cell...), 0)
		}
		entries = append(entries, entry{rowKey(r), ended, max(crc32.ChecksumIEEE(text), 1)})
		return nil
	})
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(b.ended, a.ended), cmp.Compare(b.id, a.id), cmp.Compare(b.submitted, a.submitted))
	})
	return slices.Compact(entries), err
}
