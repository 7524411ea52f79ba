package dispatch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// recall asks a node of the lost cluster that this one replaces for what it has done since the save, and makes that durable.
// It precedes the registration, which lets the saved jobs start. After an error the next session repeats it, since the
// node belongs to the lost cluster until it is welcomed.
func (s *session) recall(ctx context.Context, hello *wire.AgentHello, next func() (*wire.AgentMessage, error)) error {
	t := s.term
	rebuild, isOfLostCluster := t.missedRebuild(hello.GetCluster())
	if !isOfLostCluster {
		t.noteNewSpool(hello)
		return nil
	}
	wantsResults := !rebuild.Rerun && !t.view().Rebuild().Rerun
	if !wantsResults || !hello.GetRecalls() || t.config.Records == nil {
		return nil
	}
	s.outbox.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Recall{Recall: &wire.Recall{}}})
	answer, err := next()
	if err != nil {
		return err
	}
	r := s.recollect(hello, rebuild)
	t.returned.begin()
	for _, result := range answer.GetRecalled().GetResults() {
		r.addResult(result)
	}
	r.addStops(answer.GetRecalled())
	r.addUnfinished(answer.GetRecalled(), r.withoutUndecided(hello.GetRunning()))
	r.addSuspensions(answer.GetRecalled().GetSuspensions(), hello.GetRunning())
	if err := r.raiseTimeLimits(ctx, answer.GetRecalled().GetTimeLimits()); err != nil {
		return err
	}
	if err := r.store(ctx); err != nil {
		return err
	}
	r.noteReturn(answer.GetRecalled().GetResults())
	return r.storeUndecided(ctx)
}

// recollection sorts what one node recalls.
type recollection struct {
	*session
	view    *state.View
	hello   *wire.AgentHello
	rebuild core.Rebuild // the one that the node has missed

	reports []core.JobReport // of the attempts that the state knows on this node
	records []*core.Job      // of those that began after the save

	suspensions   []core.RecalledSuspension
	cancellations []core.Command

	undecided []*wire.KeptResult // results that wait for the return of other nodes
}

func (s *session) recollect(hello *wire.AgentHello, rebuild core.Rebuild) *recollection {
	return &recollection{session: s, view: s.term.view(), hello: hello, rebuild: rebuild}
}

// addResult takes in an attempt that has ended on the node. An end that a controller has ordered counts only if the job was
// cancelled or cannot be requeued.
func (r *recollection) addResult(result *wire.KeptResult) {
	report, err := wire.ToReport(result.GetReport())
	if err != nil || report.Unstarted {
		return
	}
	report.EndedAt, report.Drain, report.FaultyNode = r.clock.convert(report.EndedAt), "", ""
	launch, saved := r.laterLaunch(result.GetJob()), r.running(report.Job, report.Attempt)
	report = r.interpretKept(cmp.Or(launch, saved), r.blameReboot(report), result.GetCancellation())
	wasInterrupted := isInterrupted(report) && !r.hasLostOnlyCancelledTasks(saved)
	report.Interrupted = false
	isTooLate := r.hasEndedUnseen(launch, report, result) && mayBeCutShort(r.view, launch, report)
	if isTooLate || (wasInterrupted && launch != nil) {
		r.addWithoutResult(launch, result.GetComponents(), core.JobReport{})
		return
	}
	if wasInterrupted {
		report = asLostWithTasks(report)
	}
	report, isKnown := r.blameLostNode(cmp.Or(launch, saved), report, result)
	if !isKnown || r.mayBeCancelled(saved, report, result) {
		r.undecided = append(r.undecided, result)
		return
	}

	isOwn := isOwnResult(report)
	isForOthers := namesFailure(report) || report.State == core.JobPreempted
	wasOrdered := report.State == core.JobCancelled || report.State == core.JobPreempted
	cancelledBy := cut(result.GetCancellation().GetCancelledBy(), core.MaxNameBytes)
	wasCancelled := wasOrdered && cancelledBy != ""
	wasRequeued := wasOrdered && result.GetCancellation().GetCause() == wire.KillCause_KILL_CAUSE_REQUEUE
	report.Final = launch == nil && r.isFinal(report, result.GetCancellation())
	switch {
	case launch == nil && saved != nil && (isOwn || wasCancelled):
		r.addLastSuspension(saved, result.GetSuspension(), report.EndedAt)
		r.reports = append(r.reports, report)
		r.addComponentReports(saved, report, result)
	case launch == nil && saved != nil && (isForOthers || wasRequeued):
		r.addLoss(report)
	case launch == nil && saved != nil && saved.State == core.JobSuspended && report.State == core.JobNodeFail:
		r.reports = append(r.reports, report) // the registration would resume it first
	case launch == nil && isOwn && r.hasLateResult(r.view, report):
		r.addLateResult(report, result.GetSuspension())
	case launch == nil && wasCancelled && r.wasRequeuedFromHere(report):
		r.addCancellation(r.view.Job(report.Job), cancelledBy)
	case launch == nil:
	case isOwn && launch.BatchHost() == r.node && r.replacesLoss(report):
		r.addLateResult(report, result.GetSuspension())
	case isOwn && launch.BatchHost() == r.node:
		r.addFinished(launch, report, result)
	case isForOthers && r.startsOnce(launch):
		r.addFinished(launch, report, result)
	case !wasOrdered || launch.BatchHost() != r.node:
		r.addWithoutResult(launch, result.GetComponents(), report)
	case launch.Spec.On().HetOffset > 0: // its leader's node knows why it has ended
	case wasCancelled || r.startsOnce(launch):
		launch.CancelledBy = cancelledBy
		r.addFinished(launch, report, result)
	}
}

// addFinished records an attempt that began after the save. The other components of a heterogeneous job share its end.
func (r *recollection) addFinished(launch *core.Job, report core.JobReport, result *wire.KeptResult) {
	launch.SetPause(core.Pause{Earlier: suspendedUntil(result.GetSuspension(), report.EndedAt)})
	r.noteFailure(launch, report)
	r.add(withResult(launch, report))
	for _, component := range componentsIn(result.GetComponents(), launch) {
		if !component.State.Terminal() {
			component.CancelledBy, component.Pause = launch.CancelledBy, launch.Pause
			r.noteFailure(component, report)
			component = withResult(component, endOf(component, report))
		}
		r.add(component)
	}
}

// running returns the job if the state has an attempt of it whose first node is this one, or nil.
func (r *recollection) running(id core.JobID, number uint32) *core.Job {
	if job := r.view.Job(id); job != nil && job.State.Allocated() && job.Attempt == number && job.BatchHost() == r.node {
		return job
	}
	return nil
}

// wasRequeuedFromHere reports whether a job waits to repeat an attempt that ran on this node, which had been marked down.
// An end from before the save is one that the state knows, and a user has requeued the job since.
func (r *recollection) wasRequeuedFromHere(report core.JobReport) bool {
	job := r.view.Job(report.Job)
	if job == nil || job.State != core.JobPending || job.Attempt != report.Attempt {
		return false
	}
	if !report.EndedAt.After(r.rebuild.SavedAt) {
		return false
	}
	nodes, _ := core.ExpandHosts(job.Paused().EarlierNodes) // the state has folded them
	return slices.Contains(nodes, r.node)
}

// addCancellation cancels a job with all its components. A pending one could not start without one of them.
func (r *recollection) addCancellation(job *core.Job, by string) {
	selection := core.SelectionOf(job)
	if leader := job.HetLeader(); leader != 0 {
		selection = core.JobSelection{Refs: []core.JobRef{{ID: leader}}}
	}
	r.cancellations = append(r.cancellations, core.CancelJobs{JobSelection: selection, By: by})
}

// replacesLoss reports whether a result corrects a NODE_FAIL that the archive has brought. For a record that the rebuild
// has made, the launch is the better source.
func (r *recollection) replacesLoss(report core.JobReport) bool {
	return r.hasLateResult(r.view, report) && !r.view.PresumedLost(report).EndedByRebuild()
}

// addUnfinished ends the attempts that began after the save, and have no result. Without their launch, which an older agent
// does not send, only the jobs that must not start twice get a record.
func (r *recollection) addUnfinished(recalled *wire.Recalled, running []*wire.RunningJob) {
	for _, kept := range recalled.GetUnfinished() {
		launch, order := r.laterLaunch(kept), cancellationOf(recalled, kept)
		switch {
		case launch == nil:
		case order != nil && r.hasScript(launch): // its script has not obeyed yet
			launch.CancelledBy = cut(order.GetCancelledBy(), core.MaxNameBytes)
			r.addFinished(launch, core.JobReport{State: core.JobCancelled}, &wire.KeptResult{Components: recalled.GetComponents()})
		case launch.HetLeader() == 0 && isListed(running, kept.GetId(), kept.GetAttempt()): // its first node may be lost
			r.add(state.EndedByRebuild(launch))
		default:
			r.addWithoutResult(launch, recalled.GetComponents(), core.JobReport{})
		}
	}
	for _, run := range running {
		id, afterSave := core.JobID(run.GetJob()), r.rebuild.SavedAt.Add(time.Millisecond)
		record := state.StartedOnce(r.view.Job(id), run.GetAttempt(), afterSave, []string{r.node})
		if record != nil && !r.hasRecord(id) {
			r.add(record)
		}
	}
}

// cancellationOf returns the order with which a user has cancelled an attempt without a result, or nil.
func cancellationOf(recalled *wire.Recalled, launch *wire.Job) *wire.Terminate {
	for _, order := range recalled.GetCancellations() {
		if order.GetJob() == launch.GetId() && order.GetAttempt() == launch.GetAttempt() && order.GetCancelledBy() != "" {
			return order
		}
	}
	return nil
}

// addWithoutResult leaves an attempt to the node of its script, unless the job must not start twice: that node may be lost.
// The report may name the node that has failed.
func (r *recollection) addWithoutResult(launch *core.Job, components []*wire.Job, report core.JobReport) {
	switch {
	case r.hasScript(launch):
		ended := state.EndedByRebuild(launch)
		r.noteFailure(ended, report)
		r.add(ended)
		r.addKilledComponents(componentsIn(components, launch), report)
	case r.startsOnce(launch) && r.isWaiting(launch):
		r.add(state.EndedByRebuild(launch))
		r.addStartedComponents(launch)
	}
}

// hasScript reports whether the script of a job, which may be nil, has run on this node.
func (r *recollection) hasScript(job *core.Job) bool {
	return job != nil && job.BatchHost() == r.node && job.Spec.On().HetOffset == 0
}

func isListed(running []*wire.RunningJob, job uint64, attempt uint32) bool {
	return slices.ContainsFunc(running, func(run *wire.RunningJob) bool { return run.GetJob() == job && run.GetAttempt() == attempt })
}

func (r *recollection) add(record *core.Job) { r.records = append(r.records, record) }

func (r *recollection) hasRecord(id core.JobID) bool {
	return slices.ContainsFunc(r.records, func(record *core.Job) bool { return record.ID == id })
}

// laterLaunch returns the record of an attempt that began on this node after the save, or nil.
func (r *recollection) laterLaunch(kept *wire.Job) *core.Job {
	launch, err := wire.ToJob(kept)
	if err != nil || !launch.StartedAt.After(r.rebuild.SavedAt) || !slices.Contains(launch.NodeNames(), r.node) {
		return nil
	}
	return launch
}

// saved returns the state's record of a launch's job or array, or nil.
func (r *recollection) saved(launch *core.Job) *core.Job {
	if job := r.view.Job(launch.PayloadID()); job != nil && job.SubmittedAt.Equal(launch.SubmittedAt) {
		return job
	}
	return nil
}

func (r *recollection) startsOnce(launch *core.Job) bool {
	job := r.saved(launch)
	return launch.Spec.NoRequeue || (job != nil && job.Spec.NoRequeue)
}

func (r *recollection) isWaiting(launch *core.Job) bool {
	job := r.saved(launch)
	return job != nil && job.State == core.JobPending
}

// raiseTimeLimits gives the jobs that continue the limits that were raised after the save.
func (r *recollection) raiseTimeLimits(ctx context.Context, limits []*wire.SetTimeLimit) error {
	for _, order := range limits {
		job := r.running(core.JobID(order.GetJob()), order.GetAttempt())
		limit := time.Duration(order.GetSeconds()) * time.Second
		if job == nil || !isLonger(limit, job.Spec.TimeLimit) {
			continue
		}
		result, err := r.term.proposer.Propose(ctx, core.UpdateJobs{
			JobSelection: core.SelectionOf(job), Changes: core.JobChanges{TimeLimit: &limit}, By: "controller", Running: true,
		})
		if err != nil && core.KindOf(err) != core.Invalid { // the next session tries again
			return err
		}
		done, _ := result.(core.Controlled)
		if refusal := errors.Join(err, errors.Join(done.Errors...)); refusal != nil {
			r.term.logger.Warn("time limit that was raised after the backup is refused", "job", job.ID, "limit", limit, "error", refusal)
		}
	}
	return nil
}

func isLonger(limit, than time.Duration) bool {
	return than != core.Unlimited && (limit == core.Unlimited || limit > than)
}

func (r *recollection) store(ctx context.Context) error {
	t := r.term
	records, err := t.config.Records.Unrecorded(ctx, r.view.Index(), r.records)
	if err != nil {
		return err
	}
	var commands []core.Command
	for some := range slices.Chunk(r.suspensions, maxBatch) { // first: they apply only to jobs that nothing has stopped
		commands = append(commands, core.RecoverJobs{Suspensions: some})
	}
	commands = append(commands, r.cancellations...)
	for some := range slices.Chunk(r.reports, maxBatch) {
		commands = append(commands, core.ReportJobs{Reports: some})
	}
	for some := range slices.Chunk(records, maxBatch) {
		packed, err := state.PackHistory(some)
		if err != nil {
			return err
		}
		commands = append(commands, core.RecoverJobs{Records: packed})
	}
	for _, command := range commands {
		if err := t.reports.propose(ctx, command); err != nil {
			return err
		}
	}
	if len(commands) > 0 {
		t.logger.Info("results recovered from a node", "node", r.node, "jobs", len(r.reports)+len(records))
	}
	return nil
}

// withResult gives the record of a launch its result. Only the leader's clock and the measured run time date it.
func withResult(job *core.Job, report core.JobReport) *core.Job {
	job.State, job.Reason, job.Message = report.State, report.Reason, report.Message
	job.ExitCode, job.Signal, job.Usage = report.ExitCode, report.Signal, report.Usage
	wasStopped := job.State == core.JobCancelled || job.State == core.JobPreempted
	if wasStopped && job.ExitCode == 0 && job.Signal == 0 { // programs take 0:0 for success
		job.Signal = int32(syscall.SIGTERM)
	}
	job.EndedAt = job.StartedAt.Add(max(report.Ran, 0))
	first := &job.Placements[0]
	first.SystemTime, first.GPU, first.Counters = report.SystemTime, report.GPU, report.Counters
	return job
}
