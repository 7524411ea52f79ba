package automation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxJobBytes ends a request early if the texts of its jobs are so long. An answer can then repeat them all.
const maxJobBytes = 96 << 10

// inputOf returns the input that selects a kind of event.
func inputOf(kind string) string { return cmp.Or(abi.EventInput(kind), abi.InputNodeEvents) }

func (r *Runner) reads(input string) bool { return slices.Contains(r.Inputs, input) }

// request builds the input of the next call, and returns the position after its events.
func (r *Runner) request(view *state.View, now time.Time) (request *abi.AutomationRequest, next uint64) {
	request = &abi.AutomationRequest{Now: now.UnixMilli()}
	next = r.addEvents(request, view, now)
	request.Timer = request.Behind || !r.timer.IsZero() && !now.Before(r.timer) && !r.timerHeld
	if r.reads(abi.InputBudgets) {
		if r.budgets.note(view, r.Activation.Name, request); !request.More {
			request.Budgets = r.budgets.list(view, r.Activation.Name, now)
		}
	}
	if !hasNews(request) {
		return request, next
	}
	request.Grants = r.Activation.Grants
	if request.Data = r.data.Read(view, r.Activation.Name, r.Inputs); r.shadowData != nil {
		request.Data = abi.NewData(r.shadowData.State(), request.Data.Feeds()...)
	}
	if request.Timer && r.reads(abi.InputNodes) {
		for node := range view.Nodes() {
			if !node.Awaited() {
				request.Nodes = append(request.Nodes, *r.nodeInfo(view, node, now))
			}
		}
	}
	if request.Timer && r.reads(abi.InputMeasured) {
		for job := range view.Allocated() {
			request.Running = append(request.Running, *r.measuredInfo(view, job, now))
		}
	}
	if request.Timer && r.reads(abi.InputPending) {
		r.addPending(request, view, now)
	}
	if r.reads(abi.InputReservations) {
		request.Reservations = reservationsOf(view, now)
	}
	if r.reads(abi.InputAllowances) {
		request.Allowances = allowancesOf(view, r.Activation.Name)
	}
	return request, next
}

// hasNews reports whether a request is worth a call.
func hasNews(request *abi.AutomationRequest) bool {
	return request.Timer || len(request.Events)+len(request.Budgets) > 0
}

// addPending lists pending jobs in the order of their IDs, from where the last list has stopped.
func (r *Runner) addPending(request *abi.AutomationRequest, view *state.View, now time.Time) {
	const maxBytes = 1 << 20
	var jobs []*core.Job
	for job := range view.Pending() {
		if job.ID > r.listed {
			jobs = append(jobs, job)
		}
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	size := 0
	for _, job := range jobs {
		if len(request.Pending) == abi.MaxPending || size >= maxBytes {
			request.MorePending = true
			return
		}
		info := r.jobInfo(view, job, now)
		request.Pending, size = append(request.Pending, *info), size+textBytes(info)
	}
}

func (r *Runner) addEvents(request *abi.AutomationRequest, view *state.View, now time.Time) (next uint64) {
	next, size := r.next, 0
	r.missed, r.awaited = false, false
	for batch := range view.EventsFrom(next) {
		if batch.First > next {
			request.Behind, r.missed, next = true, true, batch.First
		}
		for ; next < batch.End(); next++ {
			if len(request.Events) == abi.MaxEvents || size >= maxJobBytes {
				request.More = true
				return next
			}
			stored := &batch.Events[next-batch.First]
			event, intact := r.eventOf(view, batch, stored, now)
			r.missed = r.missed || !intact
			r.awaited = r.awaited || (stored.Slot == r.Slot && stored.AwaitsAnswer())
			request.Behind = request.Behind || !intact || stored.Kind == core.EventRestored
			if event == nil {
				continue
			}
			if request.Events = append(request.Events, *event); event.Job != nil {
				size += textBytes(event.Job)
			}
			for _, fault := range event.Faults {
				size += len(fault.Node) + len(fault.Reason)
			}
		}
	}
	return next
}

func textBytes(job *abi.JobInfo) int {
	size := len(job.Name) + len(job.Comment) + len(job.WorkDir) + len(job.Message)
	for _, text := range slices.Concat(job.Hints, job.Nodes) {
		size += len(text)
	}
	if q := job.Request; q != nil {
		size = 2*size + len(q.Dependency) + len(q.NodeList) + len(q.Exclude) + len(q.Constraint) + len(q.Output) + len(q.Error)
	}
	return size
}

// eventOf returns an event as the plugin sees it, or nil if it does not. intact is false if it should, but cannot.
func (r *Runner) eventOf(
	view *state.View, batch *core.EventBatch, e *core.AutomationEvent, now time.Time,
) (event *abi.Event, intact bool) {
	job, ends := view.Job(e.Job), inputOf(e.Kind) == abi.InputJobEnds && e.Tag != core.TagTableEntry
	if ends {
		job = view.RecordOf(batch.Index, e)
	}
	if ends && job != nil && (r.reads(abi.InputNodes) || r.reads(abi.InputNodeEvents)) {
		r.idle.note(job, batch.At)
	}
	general := e.Slot == "" || ends || e.Kind == core.EventUsageReset // a restore addresses these to one automation too
	switch {
	case e.Kind == core.EventLost:
		return nil, false
	case e.Kind == core.EventRestored, e.Slot != "" && e.Slot != r.Slot, general && !r.reads(inputOf(e.Kind)):
		return nil, true
	case general && e.Job != 0 && job == nil:
		return nil, batch.Index == view.Restored() // a restore has removed the job
	case e.Kind == core.EventEnding && (job == nil || job.Attempt != e.Attempt || r.Shadow == nil && !job.EndHeld()):
		return nil, true // its time is up, or another has decided
	case e.Kind == core.EventEnding && job.Interactive && !r.reads(abi.InputTaskFailures):
		return nil, true
	case e.Kind == core.EventTaskFailed && (job == nil || job.Attempt != e.Attempt || !r.reads(abi.InputTaskFailures)):
		return nil, true
	case e.Kind == core.EventChecked && job != nil && job.Attempt != e.Attempt:
		job = nil // it has started again
	case e.Node != "" && view.Node(e.Node) == nil: // it was removed
		return nil, true
	}
	event = &abi.Event{
		Kind: e.Kind, At: batch.At.UnixMilli(), Check: e.Check, Reason: e.Reason, Tag: e.Tag, ExitCode: e.ExitCode, Output: e.Output,
	}
	if event.Nodes, _ = core.ExpandHosts(e.Nodes); job != nil { // a refused list may be invalid
		event.Job = r.jobInfo(view, job, now)
		if e.Split && (r.reads(abi.InputAllowances) || r.reads(abi.InputBudgets)) { // it adds up the run times
			event.Job.RunSeconds = e.RunSeconds
		}
	}
	if e.Faults != nil {
		r.addFaults(event, view, e.Faults)
	}
	if e.Kind == core.EventUsageReset {
		event.Reset = plugindata.Reset(view.Rules(), e)
	}
	if e.Node != "" {
		event.Node = r.nodeInfo(view, view.Node(e.Node), now)
	}
	return event, true
}

func (r *Runner) addFaults(event *abi.Event, view *state.View, found *core.NodeFaults) {
	event.Nodes, _ = core.ExpandHosts(found.Unchecked) // FoldHosts has made the list
	for _, fault := range found.List {
		node := view.Node(fault.Node)
		inService := node != nil && node.Schedulable()
		if results, known := r.Measurements.(Results); known && inService {
			inService = !results.Suspended(view)[node.Name]
		}
		event.Faults = append(event.Faults, abi.NodeFault{
			Node: fault.Node, Cause: fault.Cause, Reason: fault.Reason, InService: inService, Closed: fault.Closed,
		})
	}
}

// allowancesOf lists an automation's allowances, with what running jobs have reserved of them.
func allowancesOf(view *state.View, name string) (list []abi.Allowance) {
	rows := map[string][]int{}
	for a := range view.Allowances() {
		if a.Slot == name && a.Holder == "" {
			rows[a.Account] = append(rows[a.Account], len(list))
			list = append(list, abi.Allowance{Account: a.Account, Resource: a.Resource, Left: a.Left})
		}
	}
	if len(list) == 0 {
		return nil
	}
	for job := range view.Allocated() {
		for account := range view.Rules().AccountPath(job.Spec.Account) {
			for _, row := range rows[account] {
				if held := cluster.Held(job.Spec, job.Placements); job.Spec.TimeLimit != core.Unlimited {
					list[row].Reserved += view.Rules().ResourceSeconds(job.Spec, &held, list[row].Resource)
				}
			}
		}
	}
	return list
}
