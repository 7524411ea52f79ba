package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

const (
	spellingsInterval = 30 * time.Second // between two passes
	usersPerPass      = 250              // of those with associations or usage; a leader's first pass takes all
)

// WatchUserNames resolves the stored names that have entered without the cluster's spelling: before an upgrade, during an
// outage, or before their account existed or was renamed. It is a leader-only task.
func (s *Server) WatchUserNames(ctx context.Context) error {
	for pass := 0; ; pass++ {
		watchdog.Busy(ctx)
		if err := s.respellUsers(ctx, pass); err != nil && ctx.Err() == nil {
			s.log.Warn("resolving the user names of the specification failed, retrying", "error", err)
		}
		watchdog.Idle(ctx)
		if !retry.Sleep(ctx, spellingsInterval) {
			return nil
		}
	}
}

// respellUsers makes one pass. A name with data stays, and gets an alias. One in a role or another list is replaced.
func (s *Server) respellUsers(ctx context.Context, pass int) error {
	view := s.config.View()
	current, index := view.Spec()
	names, inUse := s.userNames().Keeping(), usersWithData(view, pass == 0)
	for _, name := range shareOfPass(slices.Sorted(maps.Keys(inUse)), pass) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		watchdog.Advance(ctx)
		if other := names.Keep(name, inUse); other != "" {
			s.duplicateUsers.Store(name, other)
		} else {
			s.duplicateUsers.Delete(name)
		}
	}

	named := current.UserNames()
	for _, token := range view.Tokens("") {
		if token.Role == core.TokenUser && pass == 0 { // new ones have the cluster's spelling
			named = append(named, token.Name)
		}
		inUse[names.Aliases[token.Name]] = true
	}
	changed := map[string]string{}
	for _, name := range named {
		watchdog.Advance(ctx)
		maps.Copy(changed, names.Changed(ctx, []string{name}))
		inUse[name] = true
	}
	maps.DeleteFunc(names.Aliases, func(alias, user string) bool { return !inUse[user] && !s.isRename(alias, user) })
	maps.DeleteFunc(changed, func(alias, _ string) bool { return !core.IsUserName(alias) }) // a token's name may be anything
	if len(changed) == 0 && maps.Equal(names.Aliases, current.UserAliases) {
		return nil
	}

	next := current
	next.UserAliases = names.Aliases
	next.RenameUsers(changed)
	next.InheritUserAliases(nil)
	edit := current.EditTo(&next)
	if len(edit.Keys) == 0 {
		return nil
	}
	if _, err := s.config.Replica.Propose(ctx, core.EditSpec{SpecEdit: edit, Seen: index, By: "rowel"}); err != nil {
		return err
	}
	s.log.Info("spellings of user names recorded in the specification", "blocks", editedText(edit.Keys))
	return nil
}

// isRename reports whether an alias links the former and the present name of an account. It stays as long as the account,
// because the history has jobs under the former name.
func (s *Server) isRename(alias, user string) bool {
	hasAccount := func(name string) bool {
		account, _ := s.config.Names.User(name) // during an outage, the last known one
		return account.Name != ""
	}
	return core.UserNameStem(alias) != core.UserNameStem(user) && (hasAccount(alias) || hasAccount(user))
}

// duplicateUserWarnings tells an operator of the users with a block under each of two spellings, as earlier releases allowed.
func (s *Server) duplicateUserWarnings(id identity) []string {
	rules := s.config.View().Rules()
	var pairs []string
	for name, other := range s.duplicateUsers.Range {
		if rules.User(name.(string)) != nil && rules.User(other.(string)) != nil {
			pairs = append(pairs, fmt.Sprintf("%s is %s", name, other))
		}
	}
	if len(pairs) == 0 || id.Role < core.RoleOperator {
		return nil
	}
	return []string{fmt.Sprintf("duplicate users: %d, such as: %s; only the second name's associations and reservations apply, "+
		"so move the first name's to it, and delete the first", len(pairs), slices.Min(pairs))}
}

// usersWithData returns the names with associations, usage or jobs. Without allJobs, it finds a user who has only pending
// jobs only if an alias names them.
func usersWithData(view *state.View, allJobs bool) map[string]bool {
	users := map[string]bool{}
	for _, user := range view.Rules().Spec().Users {
		users[user.Name] = true
	}
	for payer := range view.Bills() {
		users[payer.User] = true
	}
	for _, user := range view.Rules().Spec().UserAliases {
		for range view.PendingOf(user) {
			users[user] = true
			break
		}
	}
	jobs := view.Allocated()
	if allJobs {
		jobs = view.Jobs()
	}
	for job := range jobs {
		users[job.Spec.User] = true
	}
	delete(users, "")
	return users
}

// shareOfPass returns the users whose turn it is.
func shareOfPass(users []string, pass int) []string {
	shares := slices.Collect(slices.Chunk(users, usersPerPass))
	if pass == 0 || len(shares) == 0 {
		return users
	}
	return shares[pass%len(shares)]
}
