package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// stepPollInterval is how often the spool is checked for new step records.
	stepPollInterval = 2 * time.Second

	// maxStepReports bounds the spool bytes of one message; one more read may exceed it.
	maxStepReports = 1 << 20
)

// stepOutbox tracks how much of each step record file was sent and acknowledged. A new agent process starts from
// the beginning of each file, and the history ignores duplicates.
type stepOutbox struct {
	spool  *spool.Spool
	logger hclog.Logger
	wake   chan struct{} // holds a token while records may be due

	mu    sync.Mutex
	files map[spool.Attempt]*stepFile // guarded by mu

	unspooled  []*unspooled // guarded by mu
	lastOffset int64        // guarded by mu; of those
}

type stepFile struct {
	acknowledged, sent int64 // offsets
	sentAt             time.Time
}

func newStepOutbox(dir *spool.Spool, logger hclog.Logger) *stepOutbox {
	return &stepOutbox{spool: dir, logger: logger, wake: make(chan struct{}, 1), files: map[spool.Attempt]*stepFile{}}
}

// run polls the spool until ctx is done.
func (o *stepOutbox) run(ctx context.Context, running func(spool.Attempt) bool) {
	for {
		o.poll(running)
		if !retry.Tick(ctx, stepPollInterval) {
			return
		}
	}
}

// poll finds new files, and removes those of finished jobs that are fully acknowledged or older than the retention.
func (o *stepOutbox) poll(running func(spool.Attempt) bool) {
	o.spoolUnspooled(running)
	attempts, _ := o.spool.AttemptsWithSteps() // without a spool, the shims end their jobs
	for _, attempt := range attempts {
		over := !running(attempt) // first: the shim may append until then
		o.mu.Lock()
		if file := o.file(attempt); over && o.finished(attempt, file) {
			if err := o.spool.ForgetSteps(attempt); err != nil {
				o.logger.Warn("step records not removed", "job", attempt.Job, "attempt", attempt.Number, "error", err)
			} else {
				delete(o.files, attempt)
			}
		}
		o.mu.Unlock()
	}
	if len(attempts) > 0 {
		raise(o.wake)
	}
}

func (o *stepOutbox) file(attempt spool.Attempt) *stepFile {
	return lazymap.Get(&o.files, attempt, func() *stepFile { return &stepFile{} })
}

func (o *stepOutbox) finished(attempt spool.Attempt, file *stepFile) bool {
	if info, err := os.Stat(o.spool.StepsPath(attempt)); err == nil && !file.sentAt.IsZero() {
		if time.Since(info.ModTime()) > outputRetention { // the cluster does not record steps
			return true
		}
	}
	rest, _, err := o.spool.ReadSteps(attempt, file.acknowledged)
	return err == nil && len(rest) == 0
}

// takeDue returns the next records of each file that awaits no acknowledgement.
func (o *stepOutbox) takeDue() []*wire.StepReport {
	o.mu.Lock()
	defer o.mu.Unlock()
	reports := o.takeUnspooled()
	if len(reports) > 0 {
		raise(o.wake)
		return reports
	}
	size := int64(0)
	for attempt, file := range o.files {
		if size > maxStepReports {
			raise(o.wake)
			break
		}
		if file.sent > file.acknowledged {
			continue
		}
		if report := o.read(attempt); report != nil {
			reports, size = append(reports, report), size+report.GetRange().GetEnd()-report.GetRange().GetStart()
		}
	}
	return reports
}

// takeFinal returns the unsent records of jobs that have ended. If more is true, it must be called again.
func (o *stepOutbox) takeFinal(ends []core.JobReport) (reports []*wire.StepReport, more bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if reports = o.takeUnspooled(); len(reports) > 0 {
		return reports, true
	}
	size := int64(0)
	for _, end := range ends {
		for report := o.read(spool.Reported(end)); report != nil; report = o.read(spool.Reported(end)) {
			reports, size = append(reports, report), size+report.GetRange().GetEnd()-report.GetRange().GetStart()
			if size > maxStepReports {
				return reports, true
			}
		}
	}
	return reports, false
}

// read returns the next unsent records of an attempt, or nil, and marks them as sent. The caller holds mu.
func (o *stepOutbox) read(attempt spool.Attempt) *wire.StepReport {
	var start int64
	if file := o.files[attempt]; file != nil {
		start = file.sent
	}
	records, end, err := o.spool.ReadSteps(attempt, start)
	if errors.Is(err, fs.ErrNotExist) {
		delete(o.files, attempt)
	} else if err != nil {
		o.logger.Warn("step records not readable", "job", attempt.Job, "attempt", attempt.Number, "error", err)
	}
	if len(records) == 0 {
		return nil
	}
	file := o.file(attempt)
	file.sent, file.sentAt = end, time.Now()
	sent := &wire.StepRange{Job: uint64(attempt.Job), Attempt: attempt.Number, Start: start, End: end}
	return &wire.StepReport{Range: sent, Steps: records}
}

// resend makes the unacknowledged records due that were sent before a time.
func (o *stepOutbox) resend(before time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, file := range o.files {
		if file.sent > file.acknowledged && file.sentAt.Before(before) {
			file.sent = file.acknowledged
			raise(o.wake)
		}
	}
	for _, u := range o.unspooled {
		if u.sentAt.Before(before) {
			u.sentAt = time.Time{}
			raise(o.wake)
		}
	}
}

// acknowledge notes the ranges that are durable. A range after a gap is ignored, and sent again with the gap.
func (o *stepOutbox) acknowledge(ranges []*wire.StepRange) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range ranges {
		if r.GetStart() < 0 {
			o.unspooled = slices.DeleteFunc(o.unspooled, func(u *unspooled) bool { return u.offset == r.GetStart() })
			continue
		}
		file := o.files[spool.Attempt{Job: core.JobID(r.GetJob()), Number: r.GetAttempt()}]
		if file != nil && r.GetStart() <= file.acknowledged {
			file.acknowledged = max(file.acknowledged, r.GetEnd())
			file.sent = max(file.sent, file.acknowledged)
		}
	}
}

// unacknowledged returns the oldest records of an attempt that the controllers may lack.
func (o *stepOutbox) unacknowledged(attempt spool.Attempt) []*wire.StepRecord {
	var start int64
	o.mu.Lock()
	if file := o.files[attempt]; file != nil {
		start = file.acknowledged
	}
	inMemory := o.unspooledSteps(attempt)
	o.mu.Unlock()
	records, _, _ := o.spool.ReadSteps(attempt, start) // read logs the errors
	return append(records, inMemory[:min(len(inMemory), maxListedUnspooled)]...)
}
