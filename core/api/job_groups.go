package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// inOwnGroup reports whether a job's user is a member of the job's group. The error is Unavailable if the user's groups
// cannot be listed, unless the user has had no account here.
func (s *Server) inOwnGroup(job *core.JobSpec) (bool, error) {
	groups, err := s.config.Names.GroupIDs(job.UID)
	if err == nil {
		return slices.Contains(groups, job.GID), nil
	}
	if s.hasNoAccount(job, err) {
		return false, nil
	}
	return false, s.accountUnavailable(job.User)
}

// hasNoAccount reports whether the lookup of a job's user has failed because the user has had no account here.
func (s *Server) hasNoAccount(job *core.JobSpec, lookupErr error) bool {
	if !nameservice.IsNotFound(lookupErr) {
		return false
	}
	byName, _ := s.config.Names.User(job.User) // these are the last known accounts
	byUID, _ := s.config.Names.UserByID(job.UID)
	hadAccount := byUID.Name != "" || (byName.Name != "" && byName.UID == job.UID)
	return !hadAccount
}

// checkGroups returns Unavailable if a job's admission may depend on groups that cannot be looked up now.
func (s *Server) checkGroups(view *state.View, job *core.JobSpec) error {
	named := view.Rules().Groups()
	hasRules := s.config.Plugins.ReadsGroups() || len(view.ActiveSlots(core.PluginAdmission)) > 0
	if len(named) == 0 && !hasRules {
		return nil
	}
	for _, name := range named {
		// The list of a user's groups has no error: it lacks those of a directory that fails.
		group, err := s.config.Names.Group(name)
		hasVanished := group.Name != "" && mayRecover(err)
		if hasVanished || (err != nil && !nameservice.IsNotFound(err)) {
			return s.groupUnavailable(name, err)
		}
	}
	if _, err := s.inOwnGroup(job); err != nil {
		return err
	}
	if err := s.config.Names.VanishedGroup(job.UID); s.config.Plugins.ReadsGroups() && mayRecover(err) {
		return s.vanishedGroupUnavailable(job, err)
	}
	return s.checkGroupNames(job)
}

// checkGroupNames returns Unavailable if an admission rule would see a group's number because its name is not known now.
func (s *Server) checkGroupNames(job *core.JobSpec) error {
	if !s.config.Plugins.ReadsGroups() {
		return nil
	}
	others, _ := s.config.Names.GroupIDs(job.UID) // the caller has handled a failure
	for _, gid := range append([]uint32{job.GID}, others...) {
		if group, err := s.config.Names.GroupByID(gid); group.Name == "" && !nameservice.IsNotFound(err) {
			return s.groupUnavailable(decimal(gid), err)
		}
	}
	return nil
}

// outageLimit is for how long "no such user" or "no such group" may be an outage of the name service. Other users' jobs
// wait meanwhile, so a deletion must not count as one for longer.
const outageLimit = 2 * time.Minute

// mayRecover reports whether a lookup has failed, and is worth waiting for.
func mayRecover(err error) bool {
	return err != nil && (!nameservice.IsNotFound(err) || nameservice.FailingFor(err) < outageLimit)
}

// checkGroupsOfAction is checkGroups for an automation's action. All its actions would wait with this one, so the
// last known groups suffice.
func (s *Server) checkGroupsOfAction(view *state.View, job *core.JobSpec) error {
	named := view.Rules().Groups()
	if len(named) == 0 && !s.config.Plugins.ReadsGroups() {
		return nil
	}
	for _, name := range named {
		if group, err := s.config.Names.Group(name); group.Name == "" && !nameservice.IsNotFound(err) {
			return s.groupUnavailable(name, err)
		}
	}
	if groups, err := s.config.Names.GroupIDs(job.UID); groups == nil && mayRecover(err) {
		return s.accountUnavailable(job.User)
	}
	if err := s.vanishedGroup(view, job); s.config.Plugins.ReadsGroups() && mayRecover(err) {
		return s.vanishedGroupUnavailable(job, err)
	}
	return s.checkGroupNames(job)
}

// vanishedGroupUnavailable returns the refusal for the error of a vanished group, which it names if it can.
func (s *Server) vanishedGroupUnavailable(job *core.JobSpec, cause error) error {
	listed, _ := s.config.Names.GroupIDs(job.UID) // it has no error for such a group
	for _, gid := range s.config.Names.KnownGroupIDs(job.UID) {
		if !slices.Contains(listed, gid) {
			last, _ := s.config.Names.GroupByID(gid)
			return s.groupUnavailable(cmp.Or(last.Name, decimal(gid)), cause)
		}
	}
	return s.accountUnavailable(job.User)
}

// vanishedGroup returns the error for a group that a job or its user was found to have, and that cannot be looked up now.
// That is the only sign of an outage for a local account, whose list then lacks the directory's groups.
func (s *Server) vanishedGroup(view *state.View, job *core.JobSpec) error {
	for _, name := range view.Rules().Groups() {
		if _, err := s.config.Names.Group(name); err != nil && job.InGroup([]string{name}) {
			return err
		}
	}
	return s.config.Names.VanishedGroup(job.UID)
}

// checkGroupsForRules is checkGroupsOfAction for an update that leaves a job where it is. The groups that are recorded
// in the job then serve for its partition, so a deleted user's job does not make the automation wait.
func (s *Server) checkGroupsForRules(view *state.View, job *core.JobSpec) error {
	if !s.config.Plugins.ReadsGroups() {
		return nil
	}
	return s.checkGroupsOfAction(view, job)
}

// groupCheck is checkGroups or one of its variants.
type groupCheck func(view *state.View, job *core.JobSpec) error

// lookUpOwners fills the resolver's cache for some jobs, so that the holder of the lock of updates waits for no
// lookup. It stops at one that times out: the others would too, and the resolver then waits only briefly.
func (s *Server) lookUpOwners(ctx context.Context, view *state.View, jobs []*core.JobSpec, check groupCheck) {
	seen := map[uint32]bool{}
	for _, job := range jobs {
		if seen[job.UID] || ctx.Err() != nil {
			continue
		}
		seen[job.UID] = true
		watchdog.Advance(ctx)
		if check(view, job) == nil {
			continue
		}
		if _, err := s.config.Names.GroupIDs(job.UID); errors.Is(err, nameservice.ErrNoAnswer) {
			return
		}
	}
}

// groupsOf returns the value of core.Terms.Groups for a job. Where a lookup fails, the job keeps the groups that it has.
func (s *Server) groupsOf(view *state.View, job *core.JobSpec) string {
	var joined []string
	for _, name := range view.Rules().Groups() {
		group, groupErr := s.config.Names.Group(name)
		groups, userErr := s.config.Names.GroupIDs(job.UID)
		isMember := group.Name != "" && (group.GID == job.GID || slices.Contains(groups, group.GID))
		wasMember := (groupErr != nil || userErr != nil) && job.InGroup([]string{name})
		if isMember || wasMember {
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
	if movesJob(c) && len(view.Rules().Groups()) > 0 {
		c.Groups = new(s.groupsOf(view, job))
	}
}

func movesJob(c *core.JobChanges) bool {
	return c.Partition != nil || c.Reservation != nil || c.Account != nil || c.QOS != nil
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
			watchdog.Busy(ctx)
			if err := s.updateGroups(ctx, view); err != nil && ctx.Err() == nil {
				s.log.Warn("updating the groups of pending jobs failed, retrying", "error", err)
			}
			watchdog.Idle(ctx)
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
		if ctx.Err() != nil {
			return ctx.Err()
		}
		groups := lazymap.Get(&present, owner, func() string {
			watchdog.Advance(ctx)
			return s.groupsOf(view, job.Spec)
		})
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
// applied the update.
func (s *Server) keptOut(view *state.View, preview *state.UpdatePreview) error {
	if len(preview.Jobs) == 0 || preview.Jobs[0].State.Terminal() {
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
