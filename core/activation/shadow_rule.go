package activation

import (
	"context"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
)

// maxShadowed is how many jobs may wait for the shadow admission rule. No submission waits for it.
const maxShadowed = 256

// shadowRule returns the activation of the shadow admission rule, or nil while none is loaded.
func (r *Registry) shadowRule() *core.Activation {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slots[slotKey{core.PluginAdmission, core.ShadowSlot}]; s != nil && s.guest != nil {
		return new(s.activation)
	}
	return nil
}

// offerToShadow queues a copy of a job for the shadow rule, or counts it as skipped.
func (r *Registry) offerToShadow(shadow *core.Activation, c *candidate) {
	job := *c.job
	if job.Spec.Terms != nil {
		job.Spec.Terms = new(*job.Spec.Terms)
	}
	copied := &candidate{user: c.user, job: &job, given: c.given}
	if c.update != nil {
		copied.update = new(*c.update)
	}
	if !chans.Offer(r.shadowed, copied) {
		r.NoteShadow(core.PluginAdmission, shadow, core.ShadowFinding{Outcome: "skipped"})
	}
}

// runShadowRule has the shadow rule review the queued jobs until ctx is done.
func (r *Registry) runShadowRule(ctx context.Context) {
	for c := range chans.Values(ctx, r.shadowed) {
		r.applyShadowRule(ctx, c)
	}
}

// applyShadowRule notes what the shadow rule would do to a job. ctx has no Transaction, so the rule's writes are dropped.
func (r *Registry) applyShadowRule(ctx context.Context, c *candidate) {
	r.mu.Lock()
	s := r.slots[slotKey{core.PluginAdmission, core.ShadowSlot}]
	if s == nil || s.guest == nil {
		r.mu.Unlock()
		return
	}
	active := rule{activation: s.activation, guest: s.guest, release: r.acquire(s.guest), shadow: true}
	r.mu.Unlock()
	defer active.release()

	view := r.config.View()
	view.Rules().Assign(&c.job.Spec)
	before := *c.job
	finding := core.ShadowFinding{Subject: fmt.Sprintf("new job %.80q of %s", before.Spec.Name, c.user)}
	if c.update != nil {
		finding.Subject = fmt.Sprintf("update of job %d", c.update.JobID)
	}
	note, err := r.applyRule(ctx, active, view, c)
	switch changed := plugin.ChangedFields(&before, c.job); {
	case c.fault != nil:
		finding.Outcome, finding.Reason = "fault", c.fault.Error()
	case core.KindOf(err) == core.Denied:
		finding.Outcome, finding.Reason = "reject", err.Error()
	case err != nil:
		return // the controller is stopping
	case len(changed) > 0:
		finding.Outcome, finding.Reason = "amend", strings.TrimSuffix("sets "+strings.Join(changed, ", ")+": "+note, ": ")
	default:
		finding = core.ShadowFinding{Outcome: "accept"}
	}
	r.NoteShadow(core.PluginAdmission, &active.activation, finding)
}
