package sacct

import (
	"cmp"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// window is the period of --starttime and --endtime. A zero time leaves that side open.
type window struct{ start, end time.Time }

func parseWindow(c *cli.Context, now time.Time) (w window, err error) {
	if w.start, w.end, err = jobflag.TimeRange(c, "", now); err != nil {
		return w, err
	}
	if !w.end.IsZero() && w.start.After(w.end) {
		return w, command.UsageErrorf("%s: invalid time window: --starttime %s is after --endtime %s",
			command.Name(c), notation.Time(w.start), notation.Time(w.end))
	}
	return w, nil
}

// withDefaults completes the window. --state without both times selects a single moment. The end stays
// open where Slurm takes the current time, so that a controller's clock may be ahead of this machine's.
func (w window) withDefaults(now time.Time, byID, byState bool) window {
	if byState {
		w.end = cmp.Or(w.end, w.start)
	}
	switch {
	case !w.start.IsZero(), byID:
	case byState:
		w.start = now
	default:
		w.start = time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	}
	return w
}

func (w window) format(now time.Time) string {
	return notation.Time(cmp.Or(w.start, time.Unix(0, 0))) + " to " + notation.Time(cmp.Or(w.end, now))
}

// overlaps reports whether a period touches the window. A zero end means that the period has not ended.
func (w window) overlaps(start, end time.Time) bool {
	return !start.IsZero() && (w.end.IsZero() || !start.Truncate(time.Second).After(w.end)) &&
		(end.IsZero() || !end.Before(w.start))
}

// wasEligible reports whether the period from a job's eligibility to end touches the window.
func (w window) wasEligible(j *core.Job, end time.Time, options *acctfields.Options) bool {
	if !j.Spec.On().Begin.IsZero() || j.Imported() != "" && options.Eligible(j).After(j.EndedAt) {
		w.end = cmp.Or(w.end, options.Now)
	}
	if j.Imported() != "" && w.end.After(w.start) { // its times are whole seconds, and Slurm excludes the window's end
		w.end = w.end.Add(-time.Second)
	}
	return w.overlaps(options.Eligible(j), end)
}

// hadState reports whether a job was in a state at some time in the window.
func (w window) hadState(j *core.Job, state core.JobState, options *acctfields.Options) bool {
	switch {
	case state == core.JobPending:
		return w.wasEligible(j, cmp.Or(j.StartedAt, j.EndedAt), options)
	case state == core.JobRunning:
		return w.overlaps(j.StartedAt, j.EndedAt)
	case state == core.JobSuspended:
		return w.overlaps(j.Paused().Since, j.EndedAt)
	}
	return j.State == state && w.overlaps(j.EndedAt, j.EndedAt)
}

// truncate limits the times of records to the window, and drops the steps outside it.
func (w window) truncate(records []view.Record, now time.Time) []view.Record {
	records = slices.DeleteFunc(records, func(r view.Record) bool {
		return r.Step != nil && !w.overlaps(r.Step.StartedAt, r.Step.EndedAt)
	})
	last := cmp.Or(w.end, now)
	limit := func(start, end *time.Time) {
		if start.IsZero() {
			return
		}
		if end.IsZero() || end.After(last) {
			*end = last
		}
		if start.Before(w.start) {
			*start = w.start
		}
		if start.After(*end) {
			*start = *end
		}
	}
	for _, r := range records {
		if limit(&r.Job.StartedAt, &r.Job.EndedAt); r.Step != nil {
			limit(&r.Step.StartedAt, &r.Step.EndedAt)
		}
	}
	return records
}
