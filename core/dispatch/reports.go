package dispatch

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxBatch          = 1000    // reports in one command
	maxWaitingReports = 100_000 // of all sessions together
	proposeTimeout    = 30 * time.Second
	firstRetry        = 100 * time.Millisecond
	lastRetry         = 5 * time.Second

	// batchInterval is the shortest time between two commands while other jobs run. Each command causes a scheduling
	// cycle and two log entries, however many jobs it ends.
	batchInterval = 10 * time.Millisecond
)

// reportBatcher combines the reports of all agents into commands. One command is in progress at a time, and the reports
// that arrive meanwhile form the next. So an idle cluster has no delay, and a busy one writes few entries.
//
// The sessions' goroutines and the router add reports under mu. The goroutine of run takes a batch, and owns it until
// it has pushed the acknowledgements to the sessions' outboxes. An agent keeps each report until then, so a batch that
// is lost with the leadership is reported again.
type reportBatcher struct {
	proposer Proposer
	running  func() int                 // the number of running jobs
	job      func(core.JobID) *core.Job // from the newest view
	logger   hclog.Logger
	steps    *stepReports
	ready    chan struct{} // holds a token while reports may be waiting

	mu      sync.Mutex
	waiting []queuedReport // guarded by mu
}

// queuedReport is a report, and the session that gets its acknowledgement, or nil.
type queuedReport struct {
	report core.JobReport
	from   *session
	kind   reportKind
	node   string // with nodeCleared
	more   bool   // another part of the same report follows, and is acknowledged instead
}

// reportKind says which command a report becomes.
type reportKind uint8

const (
	jobEnd         reportKind = iota // a job has finished
	taskUsage                        // the usage of a job's tasks on a node that did not run its script
	nodeDrain                        // the session's node must be drained or, without a reason, has no survivors left
	otherNodeFault                   // the session's node has failed a job whose script runs elsewhere; queued as jobEnd
	lateResult                       // a job that was presumed lost has a result
	nodeCleared                      // nothing is left of a job on one of its nodes
	taskFailed                       // a task of a running job has failed
)

// batch returns the kind with which this one shares a command. The nodes of a wide job alternate between two.
func (s reportKind) batch() reportKind {
	if s == nodeCleared {
		return taskUsage
	}
	return s
}

func newReportBatcher(proposer Proposer, running func() int, logger hclog.Logger) *reportBatcher {
	return &reportBatcher{proposer: proposer, running: running, logger: logger, steps: newStepReports(), ready: make(chan struct{}, 1)}
}

// add queues a report, and returns false if the queue is full. It does not block.
func (r *reportBatcher) add(report queuedReport) bool {
	r.mu.Lock()
	full := len(r.waiting) >= maxWaitingReports
	if !full {
		r.waiting = append(r.waiting, report)
	}
	r.mu.Unlock()
	chans.Notify(r.ready)
	return !full
}

// take returns the oldest reports that make one command, at most a batch of them.
func (r *reportBatcher) take() []queuedReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(r.waiting), maxBatch)
	if n > 0 {
		first := r.waiting[0].kind.batch()
		if other := slices.IndexFunc(r.waiting[:n], func(f queuedReport) bool { return f.kind.batch() != first }); other >= 0 {
			n = other
		}
		if first == nodeDrain {
			n = 1
		}
	}
	batch := r.waiting[:n:n]
	r.waiting = r.waiting[n:]
	if len(r.waiting) == 0 {
		r.waiting = nil // frees what the batches were cut from
	} else {
		chans.Notify(r.ready)
	}
	return batch
}

// run proposes the queued reports until ctx is done. Those that are not durable by then are not acknowledged, and
// agents send them again to the next leader.
func (r *reportBatcher) run(ctx context.Context) {
	var last time.Time
	for {
		watchdog.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case <-r.steps.due.C:
			watchdog.Busy(ctx)
			r.recordSteps(ctx)
			continue
		case <-r.ready:
		}
		if rest := batchInterval - time.Since(last); rest > 0 && r.othersRunning() {
			time.Sleep(rest)
		}
		watchdog.Busy(ctx)
		last = time.Now()
		if batch := r.take(); len(batch) > 0 {
			r.recordSteps(ctx)
			r.commitBatch(ctx, batch)
		}
	}
}

// othersRunning reports whether more jobs run than the queued reports will end.
func (r *reportBatcher) othersRunning() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running() > len(r.waiting)
}

// commitBatch proposes a batch until it is applied, and acknowledges it.
func (r *reportBatcher) commitBatch(ctx context.Context, batch []queuedReport) {
	r.holdChangedOwners(ctx, batch)
	command := commandOf(batch)
	backoff := retry.New(firstRetry, lastRetry, retry.HalfJitter)
	for {
		err := r.propose(ctx, command)
		switch {
		case err == nil:
			acknowledge(batch)
			return
		case ctx.Err() != nil:
			return
		case core.KindOf(err) == core.Invalid, core.KindOf(err) == core.NotFound:
			r.splitBatch(ctx, batch, err)
			return
		}
		delay := backoff.Next()
		r.logger.Warn("job reports not replicated yet", "error", err, "jobs", len(batch), "duration", delay)
		watchdog.Idle(ctx)
		if !retry.Sleep(ctx, delay) {
			return
		}
		watchdog.Busy(ctx)
	}
}

func commandOf(batch []queuedReport) core.Command {
	switch first := batch[0]; first.kind {
	case nodeDrain:
		reason := first.report.Drain
		return core.DrainNode{Name: first.from.node, Drain: reason != "", Reason: reason, By: "agent", Survivors: first.report.Survivors}
	case taskFailed:
		var command core.ReportFailures
		for _, f := range batch {
			failing := core.FailingAttempt{Job: f.report.Job, Attempt: f.report.Attempt, Failure: f.report.Failure}
			command.Attempts = append(command.Attempts, failing)
		}
		return command
	case taskUsage, nodeCleared:
		var command core.ReportUsage
		byJob := func(a, b queuedReport) int { return cmp.Compare(a.report.Job, b.report.Job) } // each series copies its job's placements
		for _, f := range slices.SortedStableFunc(slices.Values(batch), byJob) {
			if f.kind == nodeCleared {
				command.Cleared = append(command.Cleared, core.NodeUsage{Job: f.report.Job, Attempt: f.report.Attempt, Node: f.node})
				continue
			}
			command.Nodes = append(command.Nodes, core.NodeUsage{
				Job: f.report.Job, Attempt: f.report.Attempt, Node: f.from.node,
				Usage: f.report.Usage, SystemTime: f.report.SystemTime, GPU: f.report.GPU, Counters: f.report.Counters,
			})
		}
		return command
	}
	command := core.ReportJobs{Reports: make([]core.JobReport, 0, len(batch))}
	for _, f := range batch {
		command.Reports = append(command.Reports, f.report)
	}
	return command
}

func (r *reportBatcher) propose(ctx context.Context, command core.Command) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, err := r.proposer.Propose(ctx, command)
	return err
}

// splitBatch bisects a refused batch, so that the invalid report does not delay the others. That report's session is
// ended with the error.
func (r *reportBatcher) splitBatch(ctx context.Context, batch []queuedReport, cause error) {
	if half := len(batch) / 2; half > 0 {
		r.commitBatch(ctx, batch[:half])
		r.commitBatch(ctx, batch[half:])
		return
	}
	r.logger.Error("job report refused", "job", batch[0].report.Job, "attempt", batch[0].report.Attempt, "error", cause)
	if s := batch[0].from; s != nil {
		s.end(core.Errorf(core.Invalid, "report of job %d refused: %w", batch[0].report.Job, cause))
	}
}

// acknowledge tells each session, in one message, which of its reports are durable.
func acknowledge(batch []queuedReport) {
	acks := make(map[*session][]*wire.RunningJob)
	for _, f := range batch {
		if f.from != nil && !f.more {
			acks[f.from] = append(acks[f.from], &wire.RunningJob{Job: uint64(f.report.Job), Attempt: f.report.Attempt})
		}
	}
	for s, jobs := range acks {
		s.push(ack(jobs))
	}
}

func ack(jobs []*wire.RunningJob) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Ack{Ack: &wire.ReportsAck{Jobs: jobs}}}
}

// takeReports queues an agent's reports. A report about an attempt that has finished, or whose script runs elsewhere,
// is acknowledged at once. Only these parts of it are kept: its tasks' usage, a result that replaces a presumed loss,
// and a fault of the node.
func (s *session) takeReports(messages []*wire.JobReport) error {
	view := s.term.view()
	var ignored []*wire.RunningJob
	for _, message := range messages {
		report, err := wire.ToReport(message)
		if err == nil && !report.State.Terminal() {
			err = core.Errorf(core.Invalid, "%s is not a final state", report.State)
		}
		if err != nil {
			return core.Errorf(core.Invalid, "node %s reports on job %d: %w", s.node, message.GetJob(), err)
		}
		report = judgeInterruption(view, s.interpret(view, report))
		report.Completing = false
		kinds := s.kindsOf(view, report)
		if len(kinds) > 0 && kinds[0] == jobEnd && s.holdForOtherNodes(view, report) {
			continue
		}
		for i, about := range kinds {
			if about == otherNodeFault { // it comes last, so the rest of the report is already queued
				end := core.JobNodeFail
				if s.prologFailed(report) {
					end = core.JobBootFail
				}
				about, report = jobEnd, core.JobReport{
					Job: report.Job, Attempt: report.Attempt, State: end, Reason: report.Reason,
					Message: "node " + s.node + ": " + report.Message, Unstarted: report.Unstarted, FaultyNode: s.node,
				}
			}
			if !s.term.reports.add(queuedReport{report: report, from: s, kind: about, more: i+1 < len(kinds)}) {
				return errTooManyReports()
			}
		}
		if len(kinds) == 0 {
			ignored = append(ignored, &wire.RunningJob{Job: message.GetJob(), Attempt: message.GetAttempt()})
		}
	}
	if len(ignored) > 0 {
		s.push(ack(ignored))
	}
	return nil
}

// interpret converts a report's times to the leader's clock, and decides whether a failed launch is the node's fault.
func (s *session) interpret(view *state.View, report core.JobReport) core.JobReport {
	report.EndedAt, report.Failure = s.clock.convert(report.EndedAt), s.toFailure(report.Failure)
	report.Final = false
	report = s.blameReboot(report)
	if report.FaultyNode != "" {
		report.FaultyNode = s.node // an agent speaks for no other node
	}
	if job := view.Job(report.Job); job != nil && holdsNode(job, s.node) {
		return s.blameShutdown(view, job, s.interpretLaunch(job, report))
	}
	return withFailedNode(report, "", "")
}

// toFailure keeps what an agent may say of a failure, with the leader's time. It may be nil.
func (s *session) toFailure(reported *core.Failure) *core.Failure {
	if reported == nil {
		return nil
	}
	return &core.Failure{
		First:        s.toTaskFailure(reported.First),
		OutputOffset: reported.OutputOffset,
		Silence:      reported.Silence,
		Node:         cut(reported.Node, core.MaxNameBytes), // for believeSrun
	}
}

func (s *session) toTaskFailure(reported core.TaskFailure) core.TaskFailure {
	if reported.Node == "" {
		return core.TaskFailure{}
	}
	reported.Node = cut(reported.Node, core.MaxNameBytes)
	reported.At = between(s.clock.convert(reported.At), time.Unix(0, 0), time.Now()).UTC()
	return reported
}

// failsJob reports whether a report from a node that only runs a job's tasks ends the attempt.
func (s *session) failsJob(job *core.Job, report core.JobReport) bool {
	nodeFailed := report.FaultyNode != "" || report.State == core.JobNodeFail || s.prologFailed(report)
	active := job.State == core.JobRunning || job.State == core.JobSuspended
	runsHere := active && job.Attempt == report.Attempt && holdsNode(job, s.node)
	return nodeFailed && runsHere && !job.Spec.On().NoKill
}

// isLate reports whether a report cannot end its job, because the attempt has finished or its script runs elsewhere.
// The view has everything committed before the session began, and every later launch came from it. So it knows every
// attempt that a correct agent reports, and a report that is ahead of it would end a job as soon as it starts.
func (s *session) isLate(job *core.Job, report core.JobReport) bool {
	return job == nil || job.Attempt != report.Attempt || !job.State.Allocated() ||
		job.BatchHost() != s.node // it is about a host of the job's tasks there
}

// kindsOf returns the kinds under which a report is queued. Without any it has no effect.
func (s *session) kindsOf(view *state.View, report core.JobReport) (kinds []reportKind) {
	job, node := view.Job(report.Job), view.Node(s.node)
	if s.hasLateResult(view, report) {
		kinds = append(kinds, lateResult)
	} else {
		s.spool.dismiss(attempt{report.Job, report.Attempt})
	}
	if !s.isLate(job, report) {
		s.attempts.markReported(attempt{report.Job, report.Attempt})
		return []reportKind{jobEnd}
	}
	ranScript := job != nil && job.Attempt == report.Attempt && job.BatchHost() == s.node
	aboutTasks := job != nil && !ranScript && len(kinds) == 0
	if aboutTasks && report.Usage != (core.Usage{}) {
		kinds = append(kinds, taskUsage)
	}
	if report.Drain != "" && node != nil && !node.HasLastingDrain() { // a reason that is there stays
		kinds = append(kinds, nodeDrain)
	}
	if aboutTasks && s.failsJob(job, report) {
		kinds = append(kinds, otherNodeFault)
	}
	return kinds
}

func errTooManyReports() error {
	return core.Errorf(core.Exhausted, "too many job reports (%d) are waiting for replication: reconnect later", maxWaitingReports)
}
