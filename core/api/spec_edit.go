package api

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// resetUsage clears fair-share usage.
func (s specEditService) resetUsage(ctx context.Context, _ identity, q *wire.ResetUsageRequest) (*wire.ResetUsageResponse, error) {
	if q.GetImported() != nil {
		_, err := s.server.config.Replica.Propose(ctx, wire.ToImportUsage(q.GetImported()))
		if err == nil {
			s.server.awaitBudget(ctx)
		}
		return &wire.ResetUsageResponse{Imported: true}, err
	}
	reset := core.ResetUsage{Account: q.GetAccount(), User: q.GetUser(), Partition: q.GetPartition(), QOS: q.GetQos()}
	if reset.User != "" {
		reset.User = s.server.userNames().OfCaller(reset.User)
	}
	if err := reset.Seconds.UnmarshalText([]byte(q.GetSeconds())); err != nil {
		return nil, err
	}
	_, err := s.server.config.Replica.Propose(ctx, reset)
	if err == nil && q.GetSeconds() != "" { // no job that the caller submits next may miss a starting value
		s.server.awaitBudget(ctx)
	}
	return &wire.ResetUsageResponse{}, err
}

// edit changes blocks of the specification.
func (s specEditService) edit(ctx context.Context, id identity, q *wire.EditSpecRequest) (*wire.EditSpecResponse, error) {
	sent, err := wire.ToSpecEdit(q.GetEdit())
	if err != nil {
		return nil, err
	}
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	view, answer := s.server.config.View(), &wire.EditSpecResponse{}
	current, index := view.Spec()
	if answer.Outdated = index != q.GetSeen(); answer.Outdated {
		return answer, nil
	}
	before, after := current.Blocks(sent.Keys...), sent.Blocks.Blocks(sent.Keys...)
	if ignored := sent.Blocks.EditTo(&after).Keys; len(ignored) > 0 {
		return nil, core.Refuse(core.Invalid, "edit_order_invalid", ignored[0])
	}
	if after, err = wire.SpecFromClient(after, before, q.GetFeatureLevel()); err != nil {
		return nil, err
	}
	if err := s.server.resolveEditedUsers(ctx, view, &before, &after); err != nil {
		return nil, err
	}
	command := core.EditSpec{SpecEdit: before.EditTo(&after), Seen: index, By: id.User}
	if len(command.Keys) == 0 {
		return answer, nil
	}
	if err := mayEdit(id, view, command); err != nil {
		return nil, err
	}
	if err := cmp.Or(view.CheckCost(command), checkUnused(view, &before, &after)); err != nil {
		return nil, err
	}
	switch users := len(current.Users); {
	case users == 0 && len(after.Users) > 0:
		answer.Notes = []string{"the cluster now has users, so only they can submit jobs"}
	case users > 0 && len(before.Users) == users && len(after.Users) == 0:
		answer.Notes = []string{"the cluster has no users now, so anyone can submit jobs"}
	}
	writeOf(ctx).setReply(answer)
	_, err = s.server.config.Replica.Propose(ctx, command)
	if _, now := s.server.config.View().Spec(); core.KindOf(err) == core.Conflict && now != index {
		return &wire.EditSpecResponse{Outdated: true}, nil
	}
	return answer, err
}

// checkUnused refuses to remove a membership or a reservation that an unfinished job uses, or a pending job's access.
func checkUnused(view *state.View, before, after *core.ClusterSpec) error {
	if len(before.Users)+len(before.Reservations) == 0 {
		return nil
	}
	old, next := view.Rules().WithUsers(before.Users), view.Rules().WithUsers(after.Users)
	lists := []iter.Seq[*core.Job]{view.Allocated()}
	for _, u := range before.Users {
		lists = append(lists, view.PendingOf(u.Name))
	}
	if len(before.Reservations) > 0 {
		lists = append(lists, view.Pending())
	}
	for _, jobs := range lists {
		for job := range jobs {
			if key := cluster.KeyOf(job.Spec); old.Membership(key) != nil && next.Membership(key) == nil {
				return core.Refuse(core.Conflict, "association_in_use", key.User, key.Account, job.DisplayID())
			}
			for _, name := range job.Spec.Reservations() {
				own := func(r core.Reservation) bool { return r.Name == name }
				from, to := slices.IndexFunc(before.Reservations, own), slices.IndexFunc(after.Reservations, own)
				exited := job.State == core.JobCompleting && job.RequeuedBy == ""
				if from >= 0 && to < 0 && !exited {
					return core.Refuse(core.Conflict, "reservation_in_use", name, job.DisplayID())
				}
				if from >= 0 && job.State == core.JobPending && losesAccess(view.Rules(), job.Spec, &before.Reservations[from], &after.Reservations[to]) {
					return core.Refuse(core.Conflict, "reservation_access_in_use", name, job.DisplayID())
				}
			}
		}
	}
	return nil
}

// losesAccess reports whether a change of a reservation certainly excludes a job. Its record does not say yet whether
// its user is in a group that the change adds.
func losesAccess(rules *cluster.Rules, job *core.JobSpec, before, after *core.Reservation) bool {
	added := func(group string) bool { return !slices.Contains(rules.Groups(), group) }
	return rules.Admits(before, job) && !rules.Admits(after, job) && !slices.ContainsFunc(after.Groups, added)
}

// editedText names the first blocks of an edit.
func editedText(keys []core.BlockKey) string {
	const most = 5
	var names []string
	for _, key := range keys[:min(len(keys), most)] {
		names = append(names, key.String())
	}
	if len(keys) > most {
		names = append(names, fmt.Sprint(len(keys)-most, " more"))
	}
	return strings.Join(names, ", ")
}
