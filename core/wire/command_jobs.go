package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

func fromSubmitJobs(c core.SubmitJobs) (*SubmitJobs, error) {
	m := &SubmitJobs{RequestKey: c.RequestKey, State: fromStateChanges(c.State)}
	for i := range c.Jobs {
		job := &c.Jobs[i]
		if job.Spec.TimeLimit < 0 || job.Spec.TimeLimit%time.Second != 0 {
			return nil, core.Errorf(core.Invalid, "time limit %v is not a number of seconds", job.Spec.TimeLimit)
		}
		m.Jobs = append(m.Jobs, FromSubmission(job))
	}
	return m, nil
}

func toSubmitJobs(m *SubmitJobs) (core.Command, error) {
	jobs, err := parseAll(m.GetJobs(), ToSubmission)
	if err != nil {
		return nil, err
	}
	if !restoreRepeatedVariables(jobs, m.GetRepeatedVariables()) {
		return nil, core.Errorf(core.Invalid, "decode command: its repeated variables do not fit its jobs")
	}
	return core.SubmitJobs{RequestKey: m.GetRequestKey(), Jobs: jobs, State: toStateChanges(m.GetState())}, nil
}

// ToSubmission returns the submission in m, not yet validated beyond what core's types
// can hold.
func ToSubmission(m *Submission) (core.Submission, error) {
	spec, err := ToSpec(m.GetSpec())
	if err != nil {
		return core.Submission{}, err
	}
	return core.Submission{Spec: *spec, Payload: *ToPayload(m.GetPayload())}, nil
}

// FromSubmission returns the message of a submission whose time limit is valid.
func FromSubmission(s *core.Submission) *Submission {
	return &Submission{Spec: FromSpec(&s.Spec), Payload: FromPayload(&s.Payload)}
}

func fromApplyPlan(c core.ApplyPlan) *ApplyPlan {
	m := &ApplyPlan{Policy: c.Plan.Policy, Cycle: c.Plan.Cycle, State: fromStateChanges(c.Plan.State)}
	m.Starts, m.Promises = convertAll(c.Plan.Starts, fromStart), convertAll(c.Plan.Promises, FromPromise)
	for _, p := range c.Plan.Preempts {
		preempt := &Preempt{Start: fromStart(p.Start)}
		for _, victim := range p.Victims {
			preempt.Victims = append(preempt.Victims, uint64(victim))
		}
		m.Preempts = append(m.Preempts, preempt)
	}
	for _, w := range c.Plan.Waits {
		m.Waits = append(m.Waits, &Wait{Job: uint64(w.Job), Reason: string(w.Reason), Message: w.Message, Coded: FromMessage(w.Coded)})
	}
	for _, a := range c.Plan.Accruals {
		m.Accruals = append(m.Accruals, &Accrual{Job: uint64(a.Job), Stops: a.Stops})
	}
	for _, id := range c.Plan.Expired {
		m.Expired = append(m.Expired, uint64(id))
	}
	return m
}

func toApplyPlan(m *ApplyPlan) (_ core.Command, err error) {
	c := core.ApplyPlan{Plan: core.Plan{Policy: m.GetPolicy(), Cycle: m.GetCycle(), State: toStateChanges(m.GetState())}}
	if c.Plan.Starts, err = parseAll(m.GetStarts(), toStart); err != nil {
		return nil, err
	}
	for _, p := range m.GetPreempts() {
		start, err := toStart(p.GetStart())
		if err != nil {
			return nil, err
		}
		preempt := core.Preempt{Start: start}
		for _, victim := range p.GetVictims() {
			preempt.Victims = append(preempt.Victims, core.JobID(victim))
		}
		c.Plan.Preempts = append(c.Plan.Preempts, preempt)
	}
	for _, w := range m.GetWaits() {
		c.Plan.Waits = append(c.Plan.Waits, core.Wait{
			Job: core.JobID(w.GetJob()), Reason: core.Reason(w.GetReason()), Message: w.GetMessage(), Coded: ToMessage(w.GetCoded()),
		})
	}
	for _, a := range m.GetAccruals() {
		c.Plan.Accruals = append(c.Plan.Accruals, core.Accrual{Job: core.JobID(a.GetJob()), Stops: a.GetStops()})
	}
	for _, id := range m.GetExpired() {
		c.Plan.Expired = append(c.Plan.Expired, core.JobID(id))
	}
	if c.Plan.Promises, err = parseAll(m.GetPromises(), ToPromise); err != nil {
		return nil, err
	}
	return c, nil
}

// FromPromise returns the promise's message.
func FromPromise(p core.Promise) *Promise {
	return &Promise{
		Job: uint64(p.Job), At: FromTime(p.At), Nodes: p.Nodes, Partition: p.Partition, Shares: fromShares(p.Shares.Unpack()),
	}
}

// ToPromise returns the promise in m.
func ToPromise(m *Promise) (core.Promise, error) {
	at, err := ToTime(m.GetAt())
	return core.Promise{
		Job: core.JobID(m.GetJob()), At: at, Nodes: m.GetNodes(), Partition: m.GetPartition(),
		Shares: core.PackShares(toShares(m.GetShares())),
	}, err
}

func fromStart(s core.Start) *Start {
	return &Start{
		Job: uint64(s.Job), Nodes: s.Nodes, Partition: s.Partition, TimeLimitSeconds: fromTimeLimit(s.TimeLimit),
		Shares: fromShares(s.Shares), Gpus: convertAll(s.GPUs, fromSharedGPU),
	}
}

func toStart(m *Start) (core.Start, error) {
	limit, err := toTimeLimit(m.GetTimeLimitSeconds())
	return core.Start{
		Job: core.JobID(m.GetJob()), Nodes: m.GetNodes(), Partition: m.GetPartition(), TimeLimit: limit,
		Shares: toShares(m.GetShares()), GPUs: convertAll(m.GetGpus(), toSharedGPU),
	}, err
}

func fromSharedGPU(g core.SharedGPU) *SharedGPU {
	return &SharedGPU{Type: g.Type, Device: uint32(g.Device)}
}

func toSharedGPU(m *SharedGPU) core.SharedGPU {
	return core.SharedGPU{Type: m.GetType(), Device: uint16(m.GetDevice())}
}

func fromShares(shares []core.Share) (messages []*NodeShare) {
	for _, share := range shares {
		messages = append(messages, &NodeShare{Tasks: share.Tasks, Gres: share.Gres})
	}
	return messages
}

func toShares(messages []*NodeShare) (shares []core.Share) {
	for _, m := range messages {
		shares = append(shares, core.Share{Tasks: m.GetTasks(), Gres: m.GetGres()})
	}
	return shares
}

func fromReportJobs(c core.ReportJobs) (*ReportJobs, error) {
	m := &ReportJobs{}
	for _, r := range c.Reports {
		if !r.State.Known() {
			return nil, core.Errorf(core.Invalid, "report of job %d: unknown state %d", r.Job, r.State)
		}
		m.Reports = append(m.Reports, FromReport(r))
	}
	return m, nil
}

func toReportJobs(m *ReportJobs) (core.Command, error) {
	reports, err := parseAll(m.GetReports(), ToReport)
	if err != nil {
		return nil, err
	}
	return core.ReportJobs{Reports: reports}, nil
}

func fromReportUsage(c core.ReportUsage) *ReportUsage {
	return &ReportUsage{Nodes: fromNodeUsage(c.Nodes), Cleared: fromNodeUsage(c.Cleared)}
}

func fromNodeUsage(nodes []core.NodeUsage) (m []*NodeUsage) {
	for _, on := range nodes {
		m = append(m, &NodeUsage{
			Job: uint64(on.Job), Attempt: on.Attempt, Node: on.Node, Usage: fromUsage(on.Usage, on.SystemTime, on.GPU),
		})
	}
	return m
}

func toReportUsage(m *ReportUsage) core.Command {
	return core.ReportUsage{Nodes: toNodeUsage(m.GetNodes()), Cleared: toNodeUsage(m.GetCleared())}
}

func toNodeUsage(m []*NodeUsage) (nodes []core.NodeUsage) {
	for _, on := range m {
		nodes = append(nodes, core.NodeUsage{
			Job: core.JobID(on.GetJob()), Attempt: on.GetAttempt(), Node: on.GetNode(),
			Usage: toUsage(on.GetUsage()), SystemTime: toSystemTime(on.GetUsage()),
			GPU: toGPUUsage(on.GetUsage().GetGpu()),
		})
	}
	return nodes
}
