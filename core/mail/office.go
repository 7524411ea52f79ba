package mail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

const (
	lookEvery  = time.Second
	carriers   = 4       // programs at a time
	mostQueued = 100_000 // pieces of news that wait for one

	recordTimeout = 5 * time.Second
)

// Config says how letters leave the cluster.
type Config struct {
	Program string        // called with -s SUBJECT ADDRESS..., the text on its standard input; empty: no mail
	Timeout time.Duration // of each call
	Cluster string        // its name

	// Commands is the directory that comes first in the PATH of the program, and Socket the API that its commands use.
	Commands, Socket string
}

// StepReader is the part of history.History that mail needs.
type StepReader interface {
	Steps(ctx context.Context, jobs []core.JobID, from core.StepKey, limit int) (steps []core.Step, more bool, err error)
}

// Office sends mail while Run runs.
type Office struct {
	// Steps reads the history, for the exit codes of a job's steps. It may be set before Run.
	Steps StepReader
	// Diagnose describes an attempt that has failed, with its output. It may be set before Run.
	Diagnose func(ctx context.Context, attempt *core.Job) *core.Diagnosis
	// Record proposes how far the mail has been sent, for the next leader. It may be set before Run.
	Record func(context.Context, core.RecordMail) error

	backlog backlog

	config Config
	view   func() *state.View
	log    hclog.Logger
	every  time.Duration // between two looks at the state

	delay atomic.Pointer[string] // why the last attempt could not start; nil: it could
}

// New returns an office that follows the views.
func New(config Config, view func() *state.View, log hclog.Logger) *Office {
	return &Office{config: config, view: view, log: log, every: lookEvery}
}

// Collect keeps the news that the leader has not sent yet, until ctx is done, and then returns nil. It is a task of every
// controller that has caught up with the log.
func (o *Office) Collect(ctx context.Context) error {
	if o.config.Program == "" {
		<-ctx.Done()
		return nil
	}
	o.backlog.collect(o.view, time.Now())
	for retry.Tick(ctx, o.every) {
		o.backlog.collect(o.view, time.Now())
	}
	return nil
}

// Run sends mail about what Collect has kept, and about what happens until ctx is done, and then returns nil. It is a
// task of the leader.
func (o *Office) Run(ctx context.Context) error {
	if o.config.Program == "" {
		<-ctx.Done()
		return nil
	}
	o.backlog.collect(o.view, time.Now()) // still as a follower, which drops what the last leader has sent
	o.backlog.setLeading(true)
	defer o.backlog.setLeading(false)
	letters := make(chan *queued, mostQueued)
	var group sync.WaitGroup
	for range carriers {
		group.Go(func() { o.carry(ctx, letters) })
	}
	o.follow(ctx, letters)
	group.Wait()
	o.delay.Store(nil)
	return nil
}

// queued is news whose letter is written when its turn has come.
type queued struct {
	news
	batch *batch // may be nil
	found time.Time
}

// KeepFrom returns the log index after which finished jobs and attempts must stay in the state, because their mail is unsent.
// A controller that restarts finds that mail there.
func (o *Office) KeepFrom() uint64 {
	if !o.backlog.hasFresh(time.Now()) {
		return math.MaxUint64
	}
	return o.view().MailProgress().Index
}

// follow queues each piece of news until ctx is done.
func (o *Office) follow(ctx context.Context, letters chan<- *queued) {
	last, unrecorded := time.Now(), core.RecordMail{}
	if view := o.view(); view.MailProgress().Index == 0 && !o.backlog.hasFresh(last) { // else a restart would lose the first mail
		unrecorded = core.RecordMail{Index: view.Index(), Until: view.Time()}
	}
	for retry.Tick(ctx, o.every) {
		watchdog.Busy(ctx)
		now, dropped := time.Now(), 0
		o.backlog.collect(o.view, now)
		for _, next := range o.backlog.take() {
			dropped += o.queue(letters, next.news, next, now)
		}
		dropped += o.queue(letters, milestonesPassed(o.view(), last, now), nil, now)
		if dropped > 0 {
			o.log.Warn("mail dropped: the mail program is too slow", "letters", dropped)
		}
		last = now
		watchdog.Idle(ctx)

		unrecorded = cmp.Or(o.backlog.dropFinished(), unrecorded)
		if unrecorded.Index > 0 && o.record(ctx, unrecorded) == nil { // else the next look repeats it
			unrecorded = core.RecordMail{}
		}
	}
}

// queue passes on the news of a batch, which may be nil, and returns how many pieces have found no room.
func (o *Office) queue(letters chan<- *queued, all []news, of *batch, now time.Time) (dropped int) {
	for _, n := range all {
		if !chans.Offer(letters, &queued{news: n, batch: of, found: now}) {
			dropped++
			o.backlog.sent(of)
		}
	}
	return dropped
}

func (o *Office) record(ctx context.Context, progress core.RecordMail) error {
	if o.Record == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	return o.Record(ctx, progress)
}

func (o *Office) carry(ctx context.Context, letters <-chan *queued) {
	for next := range chans.Values(ctx, letters) {
		l, err := write(next.news, o.config.Cluster, o.view().SlurmSettings(), next.found)
		if err != nil {
			o.log.Debug("mail has no recipient", "job", next.job.DisplayID(), "error", err)
			o.backlog.sent(next.batch)
			continue
		}
		err = o.sendWhenPossible(ctx, l)
		if err != nil && ctx.Err() != nil {
			return // the next leader sends it
		}
		if err != nil {
			o.log.Warn("mail not sent", "program", o.config.Program, "error", err)
		}
		o.backlog.sent(next.batch)
	}
}

// sendWhenPossible repeats send while a hang keeps the program from starting.
func (o *Office) sendWhenPossible(ctx context.Context, l letter) error {
	for {
		err := o.send(ctx, l)
		if core.KindOf(err) != core.Unavailable {
			o.delay.Store(nil)
			return err
		}
		o.delay.Store(new(err.Error()))
		if !retry.Sleep(ctx, o.every) {
			return err
		}
	}
}

// Warning says why mail waits, or is empty. It takes no lock.
func (o *Office) Warning() string {
	if delay := o.delay.Load(); delay != nil {
		return "mail waits, because mail.program " + *delay
	}
	return ""
}

// send runs the program, and ends it with all that it started when its time is up.
func (o *Office) send(ctx context.Context, l letter) error {
	if job := l.job; job != nil && job.Spec.On().MailTo == "" {
		if owner.CheckName(job.Spec, nameservice.System()) != nil {
			return fmt.Errorf("job %s has no recipient: the name %s is another user's now", job.DisplayID(), job.Spec.User)
		}
	}
	if l.failed != nil && len(l.failed.Placements) > 0 && o.Diagnose != nil {
		l.body = introduction(o.Diagnose(ctx, l.failed), l.failed) + l.body
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.config.Timeout, fmt.Errorf("timed out after %v", o.config.Timeout))
	defer cancel()
	command := program.Command{Argv: []string{o.config.Program, "-s", l.subject}, Timeout: o.config.Timeout}
	result := command.Run(ctx, program.Call{Args: []string{l.to}, Stdin: l.body, Detach: true, Prepare: func(cmd *exec.Cmd) error {
		cmd.Env = o.environment(ctx, l)
		return nil
	}})
	if result.Delayed {
		return core.Errorf(core.Unavailable, "%s", result.Failure())
	}
	if result.ExitCode != 0 {
		return errors.New(result.Failure())
	}
	return nil
}

// Notify mails a message about a job to its recipients at once. It does nothing without a mail program.
func (o *Office) Notify(ctx context.Context, job *core.Job, message string) error {
	if o.config.Program == "" {
		return nil
	}
	l, err := write(news{event: notice, job: job, message: message}, o.config.Cluster, o.view().SlurmSettings(), time.Now())
	if err != nil {
		return err
	}
	return o.send(ctx, l)
}
