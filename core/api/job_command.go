package api

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/admit"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// commandBuilder turns one caller's request into a SubmitJobs command, on one view of the state.
type commandBuilder struct {
	server *Server
	view   *state.View
	caller identity
}

// buildCommand normalizes, validates and admits the jobs of a request. It returns their command, and the response without the
// job IDs. For a test or a retry the response is complete, and the command must not be proposed.
func (s jobService) buildCommand(
	ctx context.Context, id identity, q *wire.SubmitRequest,
) (command core.SubmitJobs, _ *wire.SubmitResponse, err error) {
	d := commandBuilder{server: s.server, view: s.server.config.View(), caller: id}
	if jobs := d.view.SubmittedWith(q.GetRequestKey()); jobs != nil && !q.GetTestOnly() {
		return command, &wire.SubmitResponse{Ids: rpc.FromJobIDs(jobs), Duplicate: true}, nil // a check below may fail by now
	}
	if err := s.server.config.Admit(); err != nil { // the controller's own condition; d.admit calls the admission rules
		return command, nil, err
	}
	if command, err = d.normalize(q); err != nil {
		return command, nil, err
	}
	if err := d.validate(command); err != nil {
		return command, nil, err
	}
	notes, err := d.admit(ctx, command.Jobs)
	if err != nil {
		return command, nil, err
	}
	if q.GetTestOnly() {
		forecast, err := d.forecast(command.Jobs)
		return command, &wire.SubmitResponse{Notes: notes, Forecast: forecast}, err
	}
	wantsMail := func(job *wire.Submission) bool { return job.GetSpec().GetTerms().GetMailOn() != "" }
	if !s.server.config.SendsMail && slices.ContainsFunc(q.GetJobs(), wantsMail) {
		notes = append(notes, "no mail will be sent: mail.program is not set on the controllers")
	}
	expedited := func(job core.Submission) bool { return slices.Contains(job.Spec.On().Hints, core.HintExpedite) }
	if slices.ContainsFunc(command.Jobs, expedited) && !blamesNodes(d.view) {
		notes = append(notes, "--requeue=expedite acts like --requeue: no automation has the grant action:blame; see docs/failures.md")
	}
	return command, &wire.SubmitResponse{Notes: notes}, nil
}

// blamesNodes reports whether an active automation may end a failed job as its node's failure.
func blamesNodes(view *state.View) bool {
	return slices.ContainsFunc(view.ActiveSlots(core.PluginAutomation), func(slot *core.PluginSlot) bool {
		return slot.Name != core.ShadowSlot && slices.Contains(slot.Active.Grants, "action:"+core.ActionBlame)
	})
}

// admit runs the admission rules and the checks that follow them. It returns the notes for the caller.
func (d commandBuilder) admit(ctx context.Context, jobs []core.Submission) (notes []string, err error) {
	return admit.Jobs(ctx, d.view, d.callAdmissionRules, jobs)
}

func (d commandBuilder) admitJob(ctx context.Context, job *core.Submission) (notes []string, err error) {
	return admit.Job(ctx, d.view, d.callAdmissionRules, job)
}

func (d commandBuilder) callAdmissionRules(ctx context.Context, job *core.Submission) (notes []string, err error) {
	user := job.Spec.User
	if job.Spec.UID == d.caller.UID {
		user = d.caller.User // whatever the job says
	}
	ctx, finish := d.server.admissionLoop.Request(ctx)
	defer finish()
	return d.server.config.Plugins.Admit(ctx, user, job)
}

// forecast says when a job would start if it were queued.
func (d commandBuilder) forecast(jobs []core.Submission) (*wire.ExplainResponse, error) {
	if len(jobs) != 1 {
		return nil, core.Refuse(core.Invalid, "test_needs_one_job", len(jobs))
	}
	job, err := d.view.TrySubmit(jobs[0], time.Now())
	if err != nil {
		return nil, err
	}
	return wire.FromExplanation(new(d.server.config.Forecast.Foresee(job))), nil
}
