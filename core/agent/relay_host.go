package agent

import (
	"os"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/wire"
)

// hostedJob is a job whose host can be started.
type hostedJob struct {
	*core.Job
	account *wire.JobAccount // nil from a controller of 0.7.0
}

func (a *Agent) localJobs() localJobs {
	return localJobs{
		running: func(attempt spool.Attempt) <-chan struct{} {
			if j := a.registry.find(attempt); j != nil {
				return j.done
			}
			return nil
		},
		ended:     a.outbox.holds,
		admitHost: a.admitHost,
		opened:    a.opened,
		startHost: func(attempt spool.Attempt) {
			if j := a.registry.find(attempt); j != nil {
				j.startHost()
			}
		},
		postStep: func(attempt spool.Attempt, m *wire.StepMessage) bool {
			j := a.registry.find(attempt)
			return j == nil || j.postStep(m)
		},
	}
}

// startHostAtAllocation starts a job's host, and with it the prolog, unless the attempt has had one here.
func (a *Agent) startHostAtAllocation(record *wire.Job, account *wire.JobAccount) {
	name := endName{attempt: spool.Attempt{Job: core.JobID(record.GetId()), Number: record.GetAttempt()}}
	info, err := wire.ToJob(record)
	a.relay.mu.Lock()
	defer a.relay.mu.Unlock()
	if j := a.relay.jobs[name.attempt]; j != nil && record.GetSpec() == nil { // the leader does not repeat a wide job
		info, account, err = j.job, j.news.GetAccount(), nil
	}
	if err != nil {
		a.logger.Error("step host not started", "job", record.GetId(), "error", err)
		return
	}
	if !a.registry.hasSeen(name.attempt) {
		a.relay.expectHost(name, &hostedJob{Job: info, account: account})
	}
}

// admitHost takes on the host of a job whose script, if it has one, runs on another node. The caller must call run,
// which is hostOf. It returns nil if an earlier host still runs.
func (a *Agent) admitHost(info *hostedJob) (run func() *core.JobReport) {
	j := newJob(spool.Attempt{Job: info.ID, Number: info.Attempt})
	j.hooked = a.cfg.Hooks.atAllocation()
	j.hosted = info.Job
	if !a.registry.admitHost(j) {
		return nil
	}
	return func() *core.JobReport { return a.hostOf(j, info.Job, info.account) }
}

// hostOf runs a host with the job's share of this node. It returns how the host ended, or nil if the next agent takes
// it over.
func (a *Agent) hostOf(j *job, info *core.Job, account *wire.JobAccount) *core.JobReport {
	defer a.registry.remove(j)
	if a.obstacles.isShuttingDown() { // nothing would end its tasks before the mounts are removed
		return &core.JobReport{State: core.JobNodeFail, Message: "the node is shutting down"}
	}
	// Only the shim will write to the spool, and it cannot report that this hangs. Another error recurs there.
	_ = a.obstacles.useSpool(func() error { return os.Chtimes(a.spool.Dir(), time.Time{}, time.Now()) })
	if info.Spec.NoRequeue {
		a.keepLaunchElsewhere(wire.FromJob(info))
	}
	spec := *info.Spec // its files and signals are for the script
	spec.Output, spec.Error, spec.TimeLimit, spec.Terms = "", "", core.Unlimited, nil
	if hints := info.Spec.On().Hints; len(hints) > 0 { // for the node's hooks
		spec.Terms = &core.Terms{Hints: hints}
	}
	host := *info
	host.Spec = &spec
	launch := &wire.Launch{Job: wire.FromJob(&host), Payload: wire.FromPayload(&core.Payload{Argv: a.cfg.Host}), Account: account}
	order := a.shimRequest(launch, j.attempt, demandOf(info, a.cfg.NodeName))
	order.Host, order.HetLeader = true, uint64(info.HetLeader())
	if a.cfg.Hooks.aroundJobs() {
		order.WholeJob = wire.FromJob(info)
	}
	report, mustReport := a.runInShim(j, order)
	if !mustReport {
		return nil
	}
	a.finish(j.attempt, report)
	if report.FaultyNode != "" || report.UnknownUser || report.Reason == owner.ReasonChanged {
		// The leader must hear of the fault first, or the step fails and the job ends as FAILED.
		for late := time.Now().Add(a.timing.resend); a.outbox.holds(j.attempt) && !j.isDetached() && time.Now().Before(late); {
			time.Sleep(a.timing.outputPoll)
		}
	}
	return &report
}

// runsOnlyStepHost reports whether a job runs nothing but a step host on its first node.
func runsOnlyStepHost(launch *wire.Launch) bool {
	return slices.Equal(launch.GetPayload().GetArgv(), []string{core.HoldCommand}) && len(launch.GetPayload().GetScript()) == 0
}
