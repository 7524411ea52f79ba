package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/spelling"
	"github.com/rowelhq/rowel/core/internal/feature"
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
