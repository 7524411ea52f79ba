package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// UserNameStem returns a user's name in lower case and without its domain. Names with one stem may be of one user.
func UserNameStem(name string) string {
	name, _, _ = strings.Cut(name[strings.LastIndexByte(name, '\\')+1:], "@")
	return strings.ToLower(name)
}

// IsUserName reports whether a specification can name a user so, from feature level 9. Directories have names such as
// `DOMAIN\ann` and "Ann Lee". Lists and budgets use commas and colons, so no name has those.
func IsUserName(name string) bool {
	isForbidden := func(r rune) bool {
		isLatinLetter := r >= 0xc0 && r <= 0x24f // not package unicode, whose tables change with Go's version
		return !isLatinLetter && !isWord(string(r)) && !strings.ContainsRune(`\ $'+`, r)
	}
	hasValidLength := name != "" && len(name) <= MaxNameBytes
	return hasValidLength && utf8.ValidString(name) && strings.Trim(name, " ") == name && !strings.ContainsFunc(name, isForbidden)
}

func (c *specChecker) isUserName(name string) bool {
	if c.level < feature.UserSpellings {
		return isWord(name)
	}
	return IsUserName(name)
}

func (c *specChecker) checkUserAliases() {
	for _, alias := range slices.Sorted(maps.Keys(c.UserAliases)) {
		if !IsUserName(alias) || !IsUserName(c.UserAliases[alias]) {
			c.add(BlockUserAliases, "spec_user_name_invalid", alias)
		}
	}
}

// accessLists returns the lists of users in partitions, reservations and accounts.
func (s *ClusterSpec) accessLists() (lists []*[]string) {
	for i := range s.Partitions {
		lists = append(lists, &s.Partitions[i].Allow.Users, &s.Partitions[i].Deny.Users)
	}
	for i := range s.Reservations {
		lists = append(lists, &s.Reservations[i].Users, &s.Reservations[i].DenyUsers)
	}
	for i := range s.Accounts {
		lists = append(lists, &s.Accounts[i].Coordinators)
	}
	return lists
}

func (r *Rights) roleLists() []*[]string { return []*[]string{&r.Admins, &r.Operators, &r.Viewers} }

// UserNames returns every user that the specification names outside its plugins and UserAliases, sorted.
func (s *ClusterSpec) UserNames() (names []string) {
	for i := range s.Users {
		names = append(names, s.Users[i].Name)
	}
	for _, list := range slices.Concat(s.accessLists(), s.Rights.roleLists()) {
		names = append(names, *list...)
	}
	for _, writer := range s.Rights.FeedWriters {
		names = append(names, writer.User)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// RenameUsers replaces each user name that is a key of names with its value, and records that in UserAliases. It changes no
// memory that the specification shares, and keeps it normalized.
func (s *ClusterSpec) RenameUsers(names map[string]string) {
	if len(names)+len(s.UserAliases) == 0 {
		return
	}
	rename := func(name string) string { return cmp.Or(names[name], name) }
	s.Partitions = slices.Clone(s.Partitions)
	s.Reservations = slices.Clone(s.Reservations)
	s.Accounts = slices.Clone(s.Accounts)
	for _, list := range s.accessLists() {
		*list = renamed(*list, rename)
	}
	s.Users = slices.Clone(s.Users)
	for i := range s.Users {
		s.Users[i].Name = rename(s.Users[i].Name)
	}
	slices.SortStableFunc(s.Users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	s.Rights.renameUsers(rename)
	earlier := s.UserAliases
	s.UserAliases = names
	s.InheritUserAliases(earlier)
}

// renameUsers leaves an entry as it is if the user has other rights under the new name: neither is known to be meant.
func (r *Rights) renameUsers(rename func(string) string) {
	for _, list := range r.roleLists() {
		*list = renamed(*list, func(name string) string {
			conflicts := func(other *[]string) bool { return other != list && slices.Contains(*other, rename(name)) }
			if slices.ContainsFunc(r.roleLists(), conflicts) {
				return name
			}
			return rename(name)
		})
	}
	r.FeedWriters = slices.Clone(r.FeedWriters)
	for i, writer := range r.FeedWriters {
		name := rename(writer.User)
		if !slices.ContainsFunc(r.FeedWriters, func(other FeedWriter) bool { return other.User == name }) {
			r.FeedWriters[i].User = name
		}
	}
	slices.SortStableFunc(r.FeedWriters, func(a, b FeedWriter) int { return cmp.Compare(a.User, b.User) })
}

// renamed returns a new list, in which a rename has added no duplicate.
func renamed(list []string, rename func(string) string) (next []string) {
	for _, name := range list {
		to := rename(name)
		isDuplicate := to != name && (slices.Contains(list, to) || slices.Contains(next, to))
		if !isDuplicate {
			next = append(next, to)
		}
	}
	return next
}

// InheritUserAliases adds those that UserAliases lacks, to a copy. It drops each alias that the specification uses as a name.
func (s *ClusterSpec) InheritUserAliases(earlier map[string]string) {
	all := map[string]string{}
	maps.Copy(all, earlier)
	maps.Copy(all, s.UserAliases)
	s.UserAliases = nil
	if len(all) == 0 {
		return
	}
	names := s.UserNames()
	maps.DeleteFunc(all, func(alias, _ string) bool {
		_, isUser := slices.BinarySearch(names, alias)
		return isUser
	})
	if len(all) > 0 {
		s.UserAliases = all
	}
}
