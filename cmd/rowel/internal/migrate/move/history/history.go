// Package history imports the finished jobs of Slurm's accounting into Rowel's job history.
//
// A pass goes back in time. It lists the jobs that ended in a window, asks Rowel which of them it lacks, and reads only
// those in full. Rowel keeps the periods that are complete. Later passes list the most recent of them again, for records
// that slurmdbd wrote or changed late, and skip the rest.
package history

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// Each pass lists at least the last day of the previous one again, and this many imported jobs.
	recheckedJobs = 100_000
	dryRunJobs    = 100_000 // a dry run stops counting there
	keysPerPlan   = 10_000

	// While slurmctld has more than backlogMessages to send, the last backlogTime is not recorded as complete.
	backlogMessages = 1000
	backlogTime     = 30 * day

	maxLeftItems     = 20
	progressInterval = 5 * time.Second
)

// importer is one pass.
type importer struct {
	*move.Run
	fields      *layout
	texts       []text
	addsNewline bool

	imported []*wire.ImportPeriod // before this pass
	settled  int64                // slurmdbd has the jobs that ended before this

	jobs, rows, rechecked, left int
	unsettled, uncounted        bool
	reportedAt                  time.Time
}

// Import stores the finished jobs that Rowel lacks.
func Import(ctx context.Context, run *move.Run) error {
	im := &importer{Run: run, reportedAt: time.Now()}
	plan, err := run.Rowel.PlanImport(ctx, nil)
	if err != nil {
		return err
	}
	im.imported = plan.GetImported()
	now := time.Now().Unix()
	if enabled, err := im.prepare(ctx, now); !enabled {
		return err
	}
	floor := max(run.HistorySince.Unix(), day) // sacct takes the time 0 for none
	if oldest := now - plan.GetMaxAgeSeconds(); plan.GetMaxAgeSeconds() > 0 && oldest > floor {
		if err := im.warnOfAge(ctx, period{floor, oldest}); err != nil {
			return err
		}
		floor = oldest
	}
	err = im.sweep(ctx, period{floor, now + day}) // slurmctld's clock may be ahead
	im.summarize()
	return err
}

var agentQueue = regexp.MustCompile(`DBD Agent queue size: *(\d+)`)

// prepare learns what this Slurm can print. It returns false if Slurm has no accounting, or on an error.
func (im *importer) prepare(ctx context.Context, now int64) (enabled bool, err error) {
	if _, err := im.Slurm.Output(ctx, "sacct", "--allocations", "--jobs=1"); err != nil {
		if !strings.Contains(err.Error(), "accounting storage is disabled") {
			return false, err
		}
		im.leave("finished jobs", "Slurm keeps no accounting")
		return false, nil
	}
	help, err := im.Slurm.Output(ctx, "sacct", "--helpformat")
	if err != nil {
		return false, err
	}
	im.fields = fullLayout(help)
	spec, _, err := im.Spec(ctx)
	if err != nil {
		return false, err
	}
	_, hasScripts := im.fields.at["SubmitLine"] // both came with Slurm 21.08
	if hasScripts && spec.Jobs.StoreScripts {
		im.texts = append(im.texts, scriptText)
	}
	if hasScripts && spec.Jobs.StoreEnvironments {
		im.texts = append(im.texts, environmentText)
	}
	if len(im.texts) > 0 {
		version, err := im.Slurm.Output(ctx, "sacct", "--version")
		if err != nil {
			return false, err
		}
		im.addsNewline = addsNewline(version)
	}
	im.settled = now
	statistics, _ := im.Slurm.Output(ctx, "sdiag") // slurmctld may have been stopped already
	if queued := agentQueue.FindStringSubmatch(statistics); queued != nil && number(queued[1]) > 0 {
		im.unsettled = true
		if number(queued[1]) > backlogMessages {
			im.settled -= backlogTime
		}
	}
	if os.Geteuid() != 0 && len(im.imported) == 0 {
		im.Progress("history: with PrivateData=jobs in slurmdbd.conf, sacct shows all jobs only to root and Slurm's operators")
	}
	return true, nil
}

// warnOfAge reports the jobs of a period that Rowel would delete at once, if there are any.
func (im *importer) warnOfAge(ctx context.Context, tooOld period) error {
	for w := (windows{importer: im, until: tooOld.until, length: hour}); w.until > tooOld.since; {
		_, entries, err := w.next(ctx, tooOld.since)
		if len(entries) > 0 {
			im.leave("old jobs", "they ended longer ago than accounting.max_age, so Rowel would delete them: "+
				"raise it on every controller and repeat the import, or skip them with --history-since")
		}
		if err != nil || len(entries) > 0 {
			return err
		}
	}
	return nil
}

// sweep imports the jobs that ended in a period, from the newest.
func (im *importer) sweep(ctx context.Context, all period) error {
	for w := (windows{importer: im, until: all.until, length: day + hour}); w.until > all.since; {
		if done := im.covering(period{w.until - 1, w.until}); done != nil && im.skips(w.until) {
			w.until, w.length, w.empty = done.GetSince(), min(w.length, day), 0
			continue
		}
		if im.uncounted = im.DryRun && im.jobs >= dryRunJobs; im.uncounted {
			return nil
		}
		window, entries, err := w.next(ctx, all.since)
		if err != nil {
			return err
		}
		for some := range slices.Chunk(entries, keysPerPlan) {
			if err := im.importMissing(ctx, some); err != nil {
				return err
			}
		}
		im.progress(window.since)
		window.until = min(window.until, im.settled)
		if im.DryRun || window.since >= window.until || im.covering(window) != nil {
			continue
		}
		complete := &wire.ImportBatch{Imported: []*wire.ImportPeriod{{Since: window.since, Until: window.until}}}
		if _, err := im.Rowel.ImportHistory(ctx, complete); err != nil {
			return err
		}
	}
	return nil
}

// covering returns the period of earlier passes that contains p, or nil.
func (im *importer) covering(p period) *wire.ImportPeriod {
	for _, done := range im.imported {
		if done.GetSince() <= p.since && p.until <= done.GetUntil() {
			return done
		}
	}
	return nil
}

// skips reports whether imported periods before a time need not be listed again.
func (im *importer) skips(before int64) bool {
	return !im.HistoryRescan && im.rechecked >= recheckedJobs && before <= im.imported[len(im.imported)-1].GetUntil()-day
}

func (im *importer) importMissing(ctx context.Context, entries []entry) error {
	keys := make([]*wire.JobKey, len(entries))
	for i, e := range entries {
		keys[i] = &wire.JobKey{Id: e.id, SubmittedUnixNano: time.Unix(e.submitted, 0).UnixNano(), Digest: e.digest}
	}
	plan, err := im.Rowel.PlanImport(ctx, keys)
	if err != nil {
		return err
	}
	var missing []entry
	for _, i := range plan.GetMissing() {
		missing = append(missing, entries[i])
	}
	im.rechecked += len(entries) - len(missing)
	if im.DryRun {
		im.jobs += len(missing)
		return nil
	}
	for some := range slices.Chunk(missing, batchJobs) {
		if err := im.fetch(ctx, some); err != nil {
			return err
		}
		im.progress(some[len(some)-1].ended)
	}
	return nil
}

func (im *importer) store(ctx context.Context, batch *wire.ImportBatch) error {
	stored, err := im.Rowel.ImportHistory(ctx, batch)
	im.jobs += stored
	if stored > 0 {
		for _, job := range batch.GetJobs() {
			im.rows += 1 + len(job.GetSteps())
		}
	}
	return err
}

func (im *importer) progress(reached int64) {
	if time.Since(im.reportedAt) >= progressInterval {
		im.reportedAt = time.Now()
		im.Progress(fmt.Sprintf("history: back to %s; new jobs: %d, rows with steps: %d, imported before: %d",
			notation.Time(time.Unix(reached, 0)), im.jobs, im.rows, im.rechecked))
	}
}

// leave reports something that is not imported.
func (im *importer) leave(subject, reason string) {
	if im.left++; im.left <= maxLeftItems {
		im.Report(move.Item{Part: "history", Subject: subject, Text: reason, Left: true})
	}
}

func (im *importer) summarize() {
	if im.left > maxLeftItems {
		im.Report(move.Item{Part: "history", Subject: "other records", Text: fmt.Sprintf("%d more", im.left-maxLeftItems), Left: true})
	}
	if im.jobs > 0 {
		text := fmt.Sprintf("import %d", im.jobs)
		if im.uncounted {
			text = fmt.Sprintf("import at least %d", im.jobs)
		}
		im.Report(move.Item{Part: "history", Subject: "finished jobs", Text: text})
	}
	if im.unsettled {
		im.Unfinished("slurmdbd has not recorded the last jobs yet")
	}
}
