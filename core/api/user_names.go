package api

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/spelling"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// userNames returns the resolver of spellings. It is nil, and changes no name, while a controller may be too old for that.
func (s *Server) userNames() *spelling.Names {
	view := s.config.View()
	if !view.Has(feature.UserSpellings) {
		return nil
	}
	names := s.spellings.Load()
	if names == nil || names.Rules != view.Rules() {
		names = spelling.New(view.Rules(), s.config.Names, func(uid uint32) bool { return s.privileged(uid) || uid == nobodyID })
		s.spellings.Store(names)
	}
	return names
}

// resolveEditedUsers gives the names that an edit adds the cluster's spelling. The blocks are those of the edit.
func (s *Server) resolveEditedUsers(ctx context.Context, view *state.View, before, after *core.ClusterSpec) error {
	known := before.UserNames()
	added := slices.DeleteFunc(after.UserNames(), func(name string) bool {
		_, isKnown := slices.BinarySearch(known, name)
		return isKnown
	})
	changed := s.userNames().Changed(ctx, added)
	blocks := map[string]bool{}
	for _, user := range after.Users {
		blocks[user.Name] = true
	}
	for _, user := range after.Users {
		own, isChanged := changed[user.Name]
		if isChanged && (blocks[own] || view.Rules().User(own) != nil) { // it would replace that block
			return core.Refuse(core.Conflict, "user_spelling_exists", user.Name, own)
		}
		blocks[own] = true
	}
	aliases := after.UserAliases // only a file is applied again, and needs them
	after.RenameUsers(changed)
	after.UserAliases = aliases
	return nil
}

// spellingsInterval is how soon a name is resolved that was unknown when it entered the specification.
const spellingsInterval = time.Minute

// WatchUserNames gives the cluster's spelling to the names in roles, reservations and other lists that have entered
// without it: before an upgrade, during an outage, or before their account existed. It is a leader-only task.
func (s *Server) WatchUserNames(ctx context.Context) error {
	for view := s.config.View(); !view.Has(feature.UserSpellings); view = s.config.View() {
		if !chans.Await(ctx, view.Changed()) {
			return nil
		}
	}
	for {
		watchdog.Busy(ctx)
		if err := s.respellUsers(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("resolving the user names of the specification failed, retrying", "error", err)
		}
		watchdog.Idle(ctx)
		if !retry.Sleep(ctx, spellingsInterval) {
			return nil
		}
	}
}

func (s *Server) respellUsers(ctx context.Context) error {
	current, index := s.config.View().Spec()
	names, changed := s.userNames(), map[string]string{}
	for _, name := range current.UserNames() {
		watchdog.Advance(ctx)
		maps.Copy(changed, names.Changed(ctx, []string{name}))
	}
	if len(changed) == 0 {
		return nil
	}
	next := current
	next.RenameUsers(changed)
	edit := current.EditTo(&next)
	if len(edit.Keys) == 0 {
		return nil
	}
	if _, err := s.config.Replica.Propose(ctx, core.EditSpec{SpecEdit: edit, Seen: index, By: "rowel"}); err != nil {
		return err
	}
	s.log.Info("user names in the specification now have the name service's spelling", "blocks", editedText(edit.Keys))
	return nil
}
