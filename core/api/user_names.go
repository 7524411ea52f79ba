package api

import (
	"context"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/spelling"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/state"
)

// userNames returns the resolver of spellings.
func (s *Server) userNames() *spelling.Names {
	view := s.config.View()
	names := s.spellings.Load()
	if names == nil || names.Rules != view.Rules() {
		names = spelling.New(view.Rules(), s.config.Names, func(uid uint32) bool { return s.privileged(uid) || uid == nobodyID })
		s.spellings.Store(names)
	}
	return names
}

// callersUID returns the caller's UID if it is among some names. A command sends it for "my jobs" while its machine
// cannot look its user up.
func callersUID(ctx context.Context, names []string) (uid string, isNamed bool) {
	id := callerOf(ctx)
	uid = strconv.FormatUint(uint64(id.UID), 10)
	return uid, id.UID != noID && id.User != uid && slices.Contains(names, uid)
}

// usersOfFilter returns all names under which the jobs of a filter's users may be stored.
func (s *Server) usersOfFilter(ctx context.Context, names []string) []string {
	if _, isNamed := callersUID(ctx, names); isNamed {
		names = append(slices.Clip(names), callerOf(ctx).User)
	}
	return s.withFormerNames(s.userNames().All(ctx, names))
}

// withFormerNames adds the names that some users had before a rename: their aliases that have no account any more.
func (s *Server) withFormerNames(names []string) []string {
	all, aliases := slices.Clip(names), owner.Aliases(s.config.View().Rules().Spec().UserAliases)
	for _, name := range names {
		for _, other := range aliases.Others(name) {
			if slices.Contains(all, other) {
				continue
			}
			if _, err := s.config.Names.User(other); nameservice.IsNotFound(err) {
				all = append(all, other)
			}
		}
	}
	return all
}

// resolveUsers returns the cluster's name for each of some names that is another spelling.
func (s *Server) resolveUsers(ctx context.Context, names []string) map[string]string {
	changed := s.userNames().Changed(ctx, names)
	if uid, isNamed := callersUID(ctx, names); isNamed {
		lazymap.Set(&changed, uid, callerOf(ctx).User)
	}
	return changed
}

// resolveEditedUsers gives the names that an edit adds the cluster's spelling. The blocks are those of the edit.
func (s *Server) resolveEditedUsers(ctx context.Context, view *state.View, before, after *core.ClusterSpec) error {
	known := before.UserNames()
	added := slices.DeleteFunc(after.UserNames(), func(name string) bool {
		_, isKnown := slices.BinarySearch(known, name)
		return isKnown
	})
	if err := s.userNames().CheckKnown(added); err != nil {
		return err
	}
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
