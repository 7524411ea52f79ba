package core

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"sort"
	"strings"
	"time"
)

// BlockKey names a block of a specification.
type BlockKey struct {
	Kind string
	Name string // empty for the kinds that are edited as a whole
}

// The kinds of block that an edit can change, by their names in a file.
const (
	BlockAccount     = "account"
	BlockPartition   = "partition"
	BlockQOS         = "qos"
	BlockReservation = "reservation"
	BlockTopology    = "topology" // feature level 8
	BlockUser        = "user"

	BlockUserAliases = "user_aliases" // feature level 9

	BlockFallbackQOS      = "fallback_qos"
	BlockFirstJobID       = "first_job_id"
	BlockNodes            = "node" // all of them, because their order matters
	BlockOptionalAccounts = "optional_accounts"
	BlockRights           = "rights"
	BlockSlurm            = "slurm" // only in stored logs: the retired key strict
)

// String returns the key as messages name it.
func (k BlockKey) String() string { return strings.TrimSpace(k.Kind + " " + k.Name) }

// SpecEdit replaces the blocks that Keys names with those in Blocks, and removes those that Blocks lacks. It changes no plugin.
type SpecEdit struct {
	Keys   []BlockKey
	Blocks ClusterSpec // each list is sorted by name
}

// EditSpec applies an edit. It is refused like ReplaceSpec, and requires feature level 5. Result: SpecReplaced.
type EditSpec struct {
	SpecEdit
	Seen uint64
	By   string
}

func (EditSpec) command() {}

// EditedBlock says that a command has changed a block since a whole specification last did.
type EditedBlock struct {
	BlockKey
	By string
	At time.Time
}

// section is one kind of block. Its functions take sorted lists.
type section struct {
	kind    string
	replace func(to, from *ClusterSpec, names []string) // leaves the memory that to shares unchanged
	changed func(a, b *ClusterSpec) (names []string)
}

var sections = [...]section{
	listSection(BlockAccount, func(s *ClusterSpec) *[]Account { return &s.Accounts }, func(a *Account) string { return a.Name }),
	listSection(BlockPartition, func(s *ClusterSpec) *[]Partition { return &s.Partitions }, func(p *Partition) string { return p.Name }),
	listSection(BlockQOS, func(s *ClusterSpec) *[]QOS { return &s.QOS }, func(q *QOS) string { return q.Name }),
	listSection(BlockReservation,
		func(s *ClusterSpec) *[]Reservation { return &s.Reservations }, func(r *Reservation) string { return r.Name }),
	listSection(BlockTopology, func(s *ClusterSpec) *[]Topology { return &s.Topologies }, func(t *Topology) string { return t.Name }),
	listSection(BlockUser, func(s *ClusterSpec) *[]User { return &s.Users }, func(u *User) string { return u.Name }),
	wholeSection(BlockFallbackQOS, func(s *ClusterSpec) *string { return &s.FallbackQOS }),
	wholeSection(BlockFirstJobID, func(s *ClusterSpec) *uint32 { return &s.FirstJobID }),
	wholeSection(BlockNodes, func(s *ClusterSpec) *[]NodeSpec { return &s.Nodes }),
	wholeSection(BlockOptionalAccounts, func(s *ClusterSpec) *bool { return &s.OptionalAccounts }),
	wholeSection(BlockRights, func(s *ClusterSpec) *Rights { return &s.Rights }),
	wholeSection(BlockSlurm, func(s *ClusterSpec) *bool { return &s.Slurm.Strict }),
	wholeSection(BlockUserAliases, func(s *ClusterSpec) *map[string]string { return &s.UserAliases }),
}

func listSection[T any](kind string, list func(*ClusterSpec) *[]T, nameOf func(*T) string) section {
	find := func(in []T, name string) (at int, found bool) {
		return sort.Find(len(in), func(i int) int { return cmp.Compare(name, nameOf(&in[i])) })
	}
	replace := func(to, from *ClusterSpec, names []string) {
		old, given := *list(to), *list(from)
		next := make([]T, 0, len(old)+len(names))
		for _, name := range names {
			at, found := find(old, name)
			if next, old = append(next, old[:at]...), old[at:]; found {
				old = old[1:]
			}
			if at, found = find(given, name); found {
				next = append(next, given[at])
			}
		}
		if *list(to) = append(next, old...); len(*list(to)) == 0 {
			*list(to) = nil
		}
	}
	changed := func(a, b *ClusterSpec) (names []string) {
		before, after := *list(a), *list(b)
		for i := range before {
			if at, found := find(after, nameOf(&before[i])); !found || !sameBlock(&before[i], &after[at]) {
				names = append(names, nameOf(&before[i]))
			}
		}
		for i := range after {
			if _, found := find(before, nameOf(&after[i])); !found {
				names = append(names, nameOf(&after[i]))
			}
		}
		return names
	}
	return section{kind, replace, changed}
}

func wholeSection[T any](kind string, value func(*ClusterSpec) *T) section {
	return section{kind, func(to, from *ClusterSpec, _ []string) { *value(to) = *value(from) }, func(a, b *ClusterSpec) []string {
		if sameBlock(value(a), value(b)) {
			return nil
		}
		return []string{""}
	}}
}

// sameBlock compares by the stored form, in which an empty list equals none.
func sameBlock(a, b any) bool {
	if reflect.DeepEqual(a, b) {
		return true
	}
	textOfA, _ := json.Marshal(a)
	textOfB, _ := json.Marshal(b)
	return bytes.Equal(textOfA, textOfB)
}

// Edited returns a normalized specification with an edit applied. The result shares memory with both.
func (s *ClusterSpec) Edited(edit *SpecEdit) ClusterSpec {
	next := *s
	for _, section := range sections {
		var names []string
		for _, key := range edit.Keys {
			if key.Kind == section.kind {
				names = append(names, key.Name)
			}
		}
		if slices.Sort(names); names != nil {
			section.replace(&next, &edit.Blocks, slices.Compact(names))
		}
	}
	return next
}

// Blocks returns only the named blocks of a normalized specification.
func (s *ClusterSpec) Blocks(keys ...BlockKey) ClusterSpec {
	return new(ClusterSpec).Edited(&SpecEdit{keys, *s})
}

// EditTo returns the smallest edit that gives one normalized specification the blocks of another.
func (s *ClusterSpec) EditTo(next *ClusterSpec) (edit SpecEdit) {
	for _, section := range sections {
		for _, name := range section.changed(s, next) {
			edit.Keys = append(edit.Keys, BlockKey{section.kind, name})
		}
	}
	edit.Blocks = next.Blocks(edit.Keys...)
	return edit
}
