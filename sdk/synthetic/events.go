package synthetic

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Declared returns the part of a request that the leader sends to an automation with these inputs.
func Declared(r abi.AutomationRequest, inputs []string) *abi.AutomationRequest {
	r.Timer = r.Timer || r.Behind
	r.Events = slices.DeleteFunc(slices.Clone(r.Events), func(e abi.Event) bool {
		input := EventInput(e.Kind)
		return input != "" && !slices.Contains(inputs, input)
	})
	if !r.Timer || !slices.Contains(inputs, abi.InputNodes) {
		r.Nodes = nil
	}
	if !r.Timer || !slices.Contains(inputs, abi.InputMeasured) {
		r.Running = nil
	}
	if !r.Timer || !slices.Contains(inputs, abi.InputPending) {
		r.Pending, r.MorePending = nil, false
	}
	if !slices.Contains(inputs, abi.InputAllowances) {
		r.Allowances = nil
	}
	if !slices.Contains(inputs, abi.InputBudgets) {
		r.Budgets = nil
	}
	if !slices.Contains(inputs, abi.InputReservations) {
		r.Reservations = nil
	}
	r.Running, r.Pending = declaredOf(r.Running, inputs), declaredOf(r.Pending, inputs)
	for i, e := range r.Events {
		if e.Job != nil {
			r.Events[i].Job = &declaredOf([]abi.JobInfo{*e.Job}, inputs)[0]
		}
	}
	return &r
}

// Granted adds an automation's grants to the result of Declared, and removes the events that require another.
func Granted(r *abi.AutomationRequest, grants []string) *abi.AutomationRequest {
	r.Grants = grants
	r.Events = slices.DeleteFunc(r.Events, func(e abi.Event) bool { return !IsGranted(&e, grants) })
	return r
}

// IsGranted reports whether an automation with these grants can get an event.
func IsGranted(e *abi.Event, grants []string) bool {
	if e.Kind == abi.EventTaskFailed {
		return slices.Contains(grants, abi.GrantActionPrefix+abi.ActionBlame)
	}
	return e.Kind != abi.EventEnding || abi.HoldsEnds(grants, cmp.Or(e.Job, &abi.JobInfo{}).State)
}

func declaredOf(jobs []abi.JobInfo, inputs []string) []abi.JobInfo {
	jobs = slices.Clone(jobs)
	for i := range jobs {
		if !slices.Contains(inputs, abi.InputRequests) {
			jobs[i].Request = nil
		}
		if !slices.Contains(inputs, abi.InputBudgets) {
			jobs[i].Charge = nil
		}
	}
	return jobs
}

// EventInput returns the input that selects a kind of event, or "" if none is required.
func EventInput(kind string) string { return abi.EventInput(kind) }
