package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

func codeOf(err error) core.Code { return core.MessageOf(err).Specific().Code() }

// code applies a command, and returns the code with which it or one of its references is refused, or "".
func (r *replica) code(command core.Command) core.Code {
	r.t.Helper()
	switch result := r.apply(command)[0].(type) {
	case error:
		return codeOf(result)
	case core.Controlled:
		return codeOf(cmp.Or(result.Errors...))
	}
	return ""
}

// act applies one action of an automation, and returns the code of its refusal, or "".
func (r *replica) act(name string, a core.Action) core.Code {
	r.t.Helper()
	_, refusal := r.View().TryActions(name, []core.Action{a}, r.now)
	r.accepted(actions(r.View(), name, a))
	return codeOf(refusal)
}

// operator activates an automation with the grants of feature level 6.
func (r *replica) operator(name string) {
	r.install(plugin(core.PluginAutomation, name, "1.0.0"), name)
	r.activate(activationAsOperator(name))
}

// eventsOf returns the events that a function causes.
func (r *replica) eventsOf(do func()) (events []core.AutomationEvent) {
	from := r.View().NextEvent()
	do()
	for batch := range r.View().EventsFrom(from) {
		events = append(events, batch.Events...)
	}
	return events
}

func kinds(events []core.AutomationEvent) string {
	var list []string
	for _, event := range events {
		list = append(list, event.Kind)
	}
	return strings.Join(list, " ")
}

// setNode puts a node into a state that would take many commands to reach.
func (r *replica) setNode(name string, change func(*core.Node)) {
	r.index++
	e := newEntry(db.Begin(&r.View().state, r.index, r.now, &r.hasher, r.codec))
	e.SetLevel(r.level)
	change(e.EditNode(name))
	r.publish(e.Commit())
}

// tell sends a report about a job's present attempt.
func (r *replica) tell(id core.JobID, report core.JobReport) core.Reported {
	r.t.Helper()
	report.Job, report.Attempt = id, r.View().Job(id).Attempt
	return one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{report}})
}

// runAs submits a job with changes, and starts it on the nodes n1, n2 and so on.
func (r *replica) runAs(changes ...func(*core.JobSpec)) core.JobID {
	r.t.Helper()
	spec := job(changes...)
	return r.mustStart(r.submit(spec)[0], []string{"n1", "n2", "n3"}[:spec.Nodes]...)
}

// allocate starts what salloc submits.
func (r *replica) allocate(changes ...func(*core.JobSpec)) core.JobID {
	r.t.Helper()
	spec := job(changes...)
	c := core.SubmitJobs{RequestKey: r.now.String(), Jobs: []core.Submission{{Spec: spec, Payload: lifecycle.HoldPayload(nil)}}}
	return r.mustStart(one[core.Submitted](r, c).Jobs[0], []string{"n1", "n2", "n3"}[:spec.Nodes]...)
}

// withNodes registers n1 to n3, with 4 CPUs and 1000 MiB each.
func withNodes(r *replica) *replica {
	for _, name := range []string{"n1", "n2", "n3"} {
		r.addNode(name, 4, 1000)
	}
	return r
}

func (r *replica) commands() []*core.CommandCall { return slices.Collect(r.View().CommandCalls()) }

// finish ends every queued command, with an error unless that is empty.
func (r *replica) finish(failure string) {
	var c core.FinishCalls
	for _, call := range r.commands() {
		c.Outcomes = append(c.Outcomes, core.CommandOutcome{ID: call.ID, Error: failure})
	}
	r.accepted(c)
}

func (r *replica) requeue(id core.JobID) {
	r.t.Helper()
	want(r.t, "requeue", r.code(core.RequeueJobs{JobSelection: selected(id), By: "ada"}), "")
}

func (r *replica) suspend(id core.JobID) {
	r.t.Helper()
	want(r.t, "suspension", r.code(core.SuspendJobs{JobSelection: selected(id), By: "ada"}), "")
}

func noRequeue(s *core.JobSpec) { s.NoRequeue = true }

func cpus(n uint32) func(*core.JobSpec) { return func(s *core.JobSpec) { s.CPUsPerTask = n } }
