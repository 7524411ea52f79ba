package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
)

// inOwnGroup reports whether a job's user is a member of the job's group. The error is Unavailable if the user's groups
// cannot be listed, unless the user has had no account here.
func (s *Server) inOwnGroup(job *core.JobSpec) (bool, error) {
	groups, err := s.accounts.lookupGroupsOf(job.UID)
	if err == nil {
		return slices.Contains(groups, decimal(job.GID)), nil
	}
	byName, _ := s.accounts.lookupName(job.User) // these are the last known accounts
	byUID, _ := s.accounts.lookupUID(job.UID)
	if isNotFound(err) && byUID.name == "" && (byName.name == "" || byName.uid != job.UID) {
		return false, nil
	}
	return false, s.accountUnavailable(job.User)
}

// checkGroups returns Unavailable if a job's admission may depend on groups that cannot be looked up now.
func (s *Server) checkGroups(view *state.View, job *core.JobSpec) error {
	named := view.Rules().Groups()
	if len(named) == 0 && len(view.ActiveSlots(core.PluginAdmission)) == 0 {
		return nil
	}
	for _, name := range named {
		if _, err := s.accounts.lookupGroup(name); err != nil && !isNotFound(err) {
			return s.accountUnavailable(job.User)
		}
	}
	_, err := s.inOwnGroup(job)
	return err
}

// groupsOf returns the value of core.Terms.Groups for a job. Where a lookup fails, the job keeps the groups that it has.
func (s *Server) groupsOf(view *state.View, job *core.JobSpec) string {
	var joined []string
	for _, name := range view.Rules().Groups() {
		gid, groupErr := s.accounts.lookupGroup(name)
		groups, userErr := s.accounts.lookupGroupsOf(job.UID)
		if gid == decimal(job.GID) || slices.Contains(groups, gid) || (groupErr != nil || userErr != nil) && job.InGroup([]string{name}) {
			joined = append(joined, name)
		}
	}
	return strings.Join(joined, ",")
}

// recordGroups sets a submission's groups, in place of any that the client has sent.
func (d commandBuilder) recordGroups(job *core.JobSpec) {
	if groups := d.server.groupsOf(d.view, &core.JobSpec{UID: job.UID, GID: job.GID}); groups != job.On().Groups {
		job.Terms = new(*job.On())
		job.Terms.Groups = groups
	}
}

// refreshGroups adds the present groups of a job's user to an update after which access is checked again.
func (s *Server) refreshGroups(view *state.View, job *core.JobSpec, c *core.JobChanges) {
	moves := c.Partition != nil || c.Reservation != nil || c.Account != nil || c.QOS != nil
	if moves && len(view.Rules().Groups()) > 0 {
		c.Groups = new(s.groupsOf(view, job))
	}
}

// groupsInterval is the longest time for which a pending job keeps the groups that were looked up for it.
const groupsInterval = time.Minute

// WatchGroups keeps the groups of pending jobs current, as far as their partitions name any. It is a leader-only task.
func (s *Server) WatchGroups(ctx context.Context) error {
	tick := time.Tick(groupsInterval)
	var checked *cluster.Rules
	for {
		view := s.config.View()
		if view.Rules() != checked {
			checked = view.Rules()
			if err := s.updateGroups(ctx, view); err != nil && ctx.Err() == nil {
				s.log.Warn("updating the groups of pending jobs failed, retrying", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			checked = nil
		case <-view.Changed():
		}
	}
}

func (s *Server) updateGroups(ctx context.Context, view *state.View) error {
	if len(view.Rules().Groups()) == 0 {
		return nil
	}
	namesGroups := func(name string) bool {
		p, err := view.Rules().Partition(name)
		return err == nil && len(p.Allow.Groups)+len(p.Deny.Groups) > 0
	}
	type membership struct {
		uid, gid uint32
		recorded string
	}
	present, stale := map[membership]string{}, map[string][]core.JobRef{}
	for job := range view.Pending() {
		owner := membership{job.Spec.UID, job.Spec.GID, job.Spec.On().Groups}
		groups := lazymap.Get(&present, owner, func() string { return s.groupsOf(view, job.Spec) })
		if groups != job.Spec.On().Groups && slices.ContainsFunc(job.Spec.Partitions(), namesGroups) {
			stale[groups] = append(stale[groups], core.JobRef{ID: job.ID})
		}
	}
	for groups, refs := range stale {
		for part := range slices.Chunk(refs, 1000) {
			_, err := s.proposeInParts(ctx, core.JobSelection{Refs: part}, func(jobs core.JobSelection) core.Command {
				return core.UpdateJobs{JobSelection: jobs, Changes: core.JobChanges{Groups: &groups}, By: "rowel"}
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// keptOut returns an error if none of an updated job's partitions would accept it now. Slurm reports that although it has
// applied the update; see core.JobRules.ReportLostAccess.
func (s *Server) keptOut(view *state.View, preview *state.UpdatePreview) error {
	if len(preview.Jobs) == 0 || preview.Jobs[0].State.Terminal() || !*view.Rules().JobRules(preview.Jobs[0].Spec.Partition).ReportLostAccess {
		return nil
	}
	job := *preview.Jobs[0].Spec
	job.Terms = new(*job.On())
	job.Terms.Groups = s.groupsOf(view, &job)
	var why cluster.Verdict
	for _, name := range job.Partitions() {
		p, err := view.Rules().Partition(name)
		if err != nil {
			return nil
		}
		if why = p.Refuses(&job); why == (cluster.Verdict{}) {
			return nil
		}
	}
	return core.Refuse(core.Conflict, "updated_but_kept_out", preview.Ref, why.Error(core.Conflict))
}
