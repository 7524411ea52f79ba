package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// report sums up what jobs took in a span of time.
func (s jobService) report(ctx context.Context, q *wire.ReportRequest) (*wire.ReportResponse, error) {
	past, err := s.server.historyStore(q.GetArchive())
	if err != nil {
		return nil, err
	}
	since, until := moment(q.GetSince()), moment(q.GetUntil())
	now := s.server.config.View().Time()
	if clock := time.Now(); until.After(now) && clock.After(now) { // jobs run on while nothing is logged
		now = clock
	}
	if until.IsZero() || until.After(now) {
		until = now
	}
	if !since.Before(until) {
		return nil, core.Refuse(core.Invalid, "report_period_invalid", since.Format(time.RFC3339), until.Format(time.RFC3339))
	}
	if own := s.server.config.Imports; own != nil && !q.GetArchive() {
		if err := own.History.CheckPeriod(since); err != nil {
			return nil, err
		}
	}
	report, usages := history.NewReport(since, until), map[string]history.Usages{} // by QOS, or all under ""
	filter := report.Filter()
	filter.Users, filter.Accounts, filter.Partitions = q.GetUsers(), q.GetAccounts(), q.GetPartitions()
	filter.Users = s.server.usersOfFilter(ctx, filter.Users)
	filter.Accounts, _ = s.server.config.View().Rules().FoldFilter(filter.Accounts, nil)
	access := s.server.jobAccessOf(ctx)
	live := s.server.unarchivedJobs(filter)
	known := history.Known(live)
	add := func(job *core.Job) {
		if access.seesFullRecord(job) { // sums would tell what others do
			if report.Add(job); q.GetUsages() {
				qos := ""
				if q.GetUsagesByQos() {
					qos = job.Spec.QOS
				}
				if usages[qos] == nil {
					usages[qos] = history.Usages{}
				}
				usages[qos].Add(job, report.Since, report.Until, now)
			}
		}
	}
	for _, job := range live {
		add(job)
	}
	if err := past.Each(ctx, filter, func(job *core.Job) {
		if !known(job) {
			add(job)
		}
	}); err != nil {
		return nil, err
	}
	report.Finish()
	answer := s.fromReport(report)
	for qos, ofQOS := range usages {
		for key, u := range ofQOS {
			answer.Usages = append(answer.Usages, &wire.AssociationUsage{
				Account: key.Account, User: key.User, Qos: qos, Cpus: key.CPUs, Jobs: u.Jobs, Seconds: u.Seconds,
			})
		}
	}
	answer.FormerParents = formerParents(s.server.config.View().FormerAccounts(), answer.GetUsages())
	return answer, nil
}

// formerParents returns the parents of the deleted accounts that have usage, or are above one that has.
func formerParents(former []core.FormerAccount, usages []*wire.AssociationUsage) (parents map[string]string) {
	all := map[string]string{}
	for _, account := range former {
		all[account.Name] = account.Parent
	}
	for _, usage := range usages {
		for account := usage.GetAccount(); all[account] != "" && parents[account] == ""; account = all[account] {
			lazymap.Set(&parents, account, all[account])
		}
	}
	return parents
}

func (s jobService) fromReport(r *history.Report) *wire.ReportResponse {
	m := &wire.ReportResponse{
		Since: wire.FromTime(r.Since), Until: wire.FromTime(r.Until), All: fromSum(r.All),
		Step: durationpb.New(r.Step), Busy: r.Busy, Waiting: r.Waiting, BusyGpus: r.BusyGPUs,
	}
	for node := range s.server.config.View().Nodes() {
		m.Cpus += uint64(node.Capacity.CPUs)
		m.Gpus += uint64(node.Capacity.Gres.Count(core.GresGPU))
	}
	for _, by := range []struct {
		sums []history.Sum
		to   *[]*wire.ReportSum
	}{{r.Users, &m.Users}, {r.Accounts, &m.Accounts}, {r.Partitions, &m.Partitions}} {
		for _, sum := range by.sums {
			*by.to = append(*by.to, fromSum(sum))
		}
	}
	for _, f := range r.NodeFailures {
		m.NodeFailures = append(m.NodeFailures, &wire.FailureSum{
			Node: f.Node, Cause: f.Cause, Attempts: f.Attempts, CpuSeconds: f.CPUSeconds, GpuSeconds: f.GPUSeconds,
		})
	}
	for _, job := range r.Waits {
		record := wire.FromJob(job)
		omitCommandLine(record)
		m.Waits = append(m.Waits, record)
	}
	return m
}

func fromSum(s history.Sum) *wire.ReportSum {
	return &wire.ReportSum{
		Name: s.Name, Jobs: s.Jobs, Failed: s.Failed, CpuSeconds: s.CPUSeconds, GpuSeconds: s.GPUSeconds,
		UsedCpuSeconds: s.Used, WaitSeconds: s.Wait, LongestWaitSeconds: s.LongestWait,
	}
}
