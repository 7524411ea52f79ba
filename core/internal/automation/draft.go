package automation

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxSubmittedBytes bounds the scripts and environments that one call submits, after its first job.
const maxSubmittedBytes = 4 << 20

// Admission treats the updates and submissions of one call as it does an operator's.
type Admission interface {
	// Admit validates a.Update or a.Submit, and lets the admission rules amend it. After an error the call is repeated.
	Admit(view *state.View, user string, a *core.Action) (refusal, err error)
	// Changes returns what the rules have written to their state so far.
	Changes() []core.StateChange
	// End is called when the call has been committed or given up.
	End()
}

func needsDraft(a core.Action) bool {
	return a.Kind == core.ActionUpdate || a.Kind == core.ActionSubmit
}

// draft completes the updates and submissions of a command. The caller calls end after it has proposed the command.
func (r *Runner) draft(ctx context.Context, command *core.ApplyActions, given []abi.Action, now time.Time) (end func(), err error) {
	if !slices.ContainsFunc(command.Actions, needsDraft) {
		r.refuseJoined(command, given, now)
		return func() {}, nil
	}
	if r.PrepareAdmission != nil {
		r.PrepareAdmission(ctx, r.jobsOf(command.Actions, given))
	}
	for {
		var admission Admission = admitAll{}
		if r.BeginAdmission != nil {
			if admission, err = r.BeginAdmission(ctx); err != nil {
				return nil, err
			}
		}
		complete, err := r.draftEach(admission, command, given, now)
		if complete && !r.refuseJoined(command, given, now) {
			command.State = append(command.State, admission.Changes()...)
			slices.SortFunc(command.State, func(a, b core.StateChange) int { return strings.Compare(a.Plugin, b.Plugin) })
			return admission.End, nil
		}
		admission.End()
		if err != nil {
			return nil, err
		}
	}
}

// jobsOf returns the jobs that actions update or copy. For a new job it returns only the user.
func (r *Runner) jobsOf(actions []core.Action, given []abi.Action) (jobs []*core.JobSpec) {
	view := r.View()
	for i, a := range actions {
		if !needsDraft(a) {
			continue
		}
		if job := view.Job(a.Job); job != nil {
			jobs = append(jobs, job.Spec)
		} else if a.Job == 0 {
			jobs = append(jobs, &core.JobSpec{User: given[i].User, UID: core.DelegatedUID})
		}
	}
	return jobs
}

// draftEach drafts each action on the state that those before it leave, so that a job can be requeued and then
// changed. It stops early if rules have written state for an action that is refused, because that must be undone.
func (r *Runner) draftEach(admission Admission, command *core.ApplyActions, given []abi.Action, now time.Time) (complete bool, _ error) {
	view, tried, size := r.View(), 0, 0
	if slot := view.PluginSlot(core.PluginAutomation, r.Slot); slot == nil || slot.Active == nil {
		return true, nil // Apply refuses the command
	}
	for i := range command.Actions {
		a := &command.Actions[i]
		if !needsDraft(*a) || a.Refusal != (core.Message{}) || !slices.Contains(r.Activation.Grants, a.Grants()[0]) {
			continue
		}
		if tried < i {
			view, _ = view.TryActions(r.Slot, command.Actions[tried:i], now)
		}
		tried = i + 1
		written := admission.Changes()
		refusal := r.convert(view, a, &given[i], now)
		if refusal == nil && a.Submit != nil {
			size, refusal = addPayload(size, &a.Submit.Payload)
		}
		if refusal == nil {
			var err error
			if refusal, err = admission.Admit(view, core.PluginUserPrefix+r.Slot, a); err != nil {
				return false, err
			}
		}
		if refusal == nil {
			view, refusal = view.TryActions(r.Slot, command.Actions[i:tried], now)
		}
		if refusal == nil {
			continue
		}
		a.Update, a.Submit, a.Refusal = nil, nil, core.MessageOf(refusal).Shortened(abi.MaxSentence)
		if !reflect.DeepEqual(written, admission.Changes()) {
			return false, nil
		}
	}
	return true, nil
}

// refuseJoined tries each group of joined actions, and refuses all of one if the state refuses any. It reports whether it
// has refused a further action.
func (r *Runner) refuseJoined(command *core.ApplyActions, given []abi.Action, now time.Time) (changed bool) {
	view, tried := r.View(), 0
	if slot := view.PluginSlot(core.PluginAutomation, r.Slot); slot == nil || slot.Active == nil {
		return false
	}
	for first, end := 0, 1; end < len(command.Actions); first, end = end, end+1 {
		for end < len(command.Actions) && given[end].WithPrevious {
			end++
		}
		if end == first+1 {
			continue
		}
		view, _ = view.TryActions(r.Slot, command.Actions[tried:first], now)
		tried = first
		var refusal error
		for after, i := view, first; i < end && refusal == nil; i++ {
			after, refusal = after.TryActions(r.Slot, command.Actions[i:i+1], now)
		}
		for i := first; i < end && refusal != nil; i++ {
			if a := &command.Actions[i]; a.Refusal == (core.Message{}) {
				a.Update, a.Submit, a.Refusal, changed = nil, nil, core.MessageOf(refusal).Shortened(abi.MaxSentence), true
			}
		}
	}
	return changed
}

func addPayload(before int, p *core.Payload) (size int, refusal error) {
	size = before + 1 + len(p.Script)
	for _, text := range slices.Concat(p.Argv, p.Environment) {
		size += len(text)
	}
	if before > 0 && size > maxSubmittedBytes {
		return before, core.Refuse(core.Exhausted, "submissions_too_large", maxSubmittedBytes)
	}
	return size, nil
}

// convert sets a.Update or a.Submit from the plugin's fields.
func (r *Runner) convert(view *state.View, a *core.Action, given *abi.Action, now time.Time) (refusal error) {
	job := view.Job(a.Job)
	switch {
	case a.Job != 0 && job == nil:
		return core.Refuse(core.NotFound, "job_unknown", a.Job)
	case job != nil && a.Attempt != 0 && a.Attempt != job.Attempt:
		return core.Refuse(core.Conflict, "job_restarted", job.DisplayID())
	case a.Kind == core.ActionSubmit:
		a.Submit, refusal = r.submission(view, job, given)
		return refusal
	}
	changes, refusal := plugin.JobChanges(given.Set)
	a.Update = &core.UpdateJobs{
		JobSelection: core.SelectionOf(job), Changes: changes, By: core.PluginUserPrefix + r.Slot, Running: changes.TimeLimit != nil,
	}
	if refusal == nil && changes.TimeLimit != nil {
		return checkExtension(view, job, *changes.TimeLimit, now)
	}
	return refusal
}

// submission returns a copy of a job, or without one a new job of the action's user.
func (r *Runner) submission(view *state.View, original *core.Job, a *abi.Action) (*core.Submission, error) {
	job := core.Submission{
		Spec:    core.JobSpec{Name: r.Slot, User: a.User, UID: core.DelegatedUID, Nodes: 1, Tasks: 1, CPUsPerTask: 1},
		Payload: core.Payload{Environment: []string{"PATH=/usr/local/bin:/usr/bin:/bin", "ROWEL_GET_USER_ENV=0"}},
	}
	var set abi.Amendment
	if a.Set != nil {
		set = *a.Set
	}
	if original != nil {
		var err error
		if job, err = r.copyOf(view, original, &set); err != nil {
			return nil, err
		}
	}
	if set.Nodes != nil && set.Tasks == nil {
		job.Spec.Tasks = max(job.Spec.Tasks, *set.Nodes)
	}
	job, err := plugin.AmendSubmission(job, &set)
	if a.Key != "" && a.Value != "" {
		terms := *job.Spec.On()
		terms.Hints = terms.Hints.With(r.Slot+"."+a.Key, a.Value)
		job.Spec.Terms = &terms
	}
	return &job, err
}

// copyOf returns a job's request as its owner would submit it again. The copy waits for nothing that the job did.
func (r *Runner) copyOf(view *state.View, job *core.Job, set *abi.Amendment) (core.Submission, error) {
	payload := view.Payload(job.PayloadID())
	if payload == nil || job.Interactive || len(payload.Script)+len(payload.Argv) == 0 {
		return core.Submission{}, core.Refuse(core.Conflict, "copy_without_script", job.DisplayID())
	}
	for _, field := range plugin.AmendedFields(*set) {
		if job.Spec.UID == 0 && slices.Contains([]string{"script", "argv", "environment", "chdir", "input", "output", "error"}, field) {
			return core.Submission{}, core.Refuse(core.Denied, "copy_of_root_changed", job.DisplayID(), field)
		}
	}
	spec := *job.Spec
	spec.RestoreRequest()
	terms, origin := *spec.On(), spec.From()
	terms.Dependencies, terms.AnyOf, terms.Begin, terms.AdminComment, origin.Attached = nil, false, time.Time{}, "", false
	terms.Hints = slices.DeleteFunc(slices.Clone(terms.Hints), func(hint string) bool {
		name := view.Annotator(hint)
		return name != "" && name != r.Slot
	})
	spec.Terms, spec.Origin, spec.Hold = &terms, &origin, false
	if job.ArrayID != 0 && !job.ArrayMaster() && set.Array == nil {
		_, index, _ := strings.Cut(job.DisplayID(), "_")
		set.Array = &index
	}
	return core.Submission{Spec: spec, Payload: *payload}, nil
}

// admitAll is the Admission of a cluster without rules or accounts, as in a simulation.
type admitAll struct{}

func (admitAll) Admit(view *state.View, _ string, a *core.Action) (refusal, _ error) {
	if job := a.Submit; job != nil {
		if job.Spec.UID == core.DelegatedUID {
			job.Spec.UID, job.Spec.GID = 65534, 65534
		}
		view.Rules().Assign(&job.Spec)
		view.Rules().ApplyDefaults(job)
	}
	return nil, nil
}

func (admitAll) Changes() []core.StateChange { return nil }
func (admitAll) End()                        {}
