package abi

import (
	"slices"
	"strings"
)

// State is an immutable copy of a plugin's state. The zero value is empty.
type State struct {
	entries []Entry // sorted by key, without empty values
	size    int
}

// Entries returns the entries, sorted by key. The caller must not change them.
func (s State) Entries() []Entry { return s.entries }

// Size returns how much the entries count toward MaxStateSize.
func (s State) Size() int { return s.size }

// Get returns a key's value, or nil. The caller must not change it.
func (s State) Get(key string) []byte {
	if at, found := search(s.entries, key); found {
		return s.entries[at].Value
	}
	return nil
}

// With returns the state after changes, which are sorted by key, each key once. It keeps their values. A malformed
// list or a result above MaxStateSize is an error.
func (s State) With(changes []Entry) (State, error) {
	for i, change := range changes {
		if err := checkKey(change.Key); err != nil {
			return s, err
		}
		if i > 0 && change.Key <= changes[i-1].Key {
			return s, malformed("state change # is out of order", i)
		}
	}
	next := s.merge(changes)
	if err := checkStateSize(next.size); err != nil {
		return s, err
	}
	return next, nil
}

// Encode returns the entries in order, each as a u8 size and its key, then a little-endian u32 size and its value.
func (s State) Encode() []byte {
	out := make([]byte, 0, s.size)
	for _, entry := range s.entries {
		n := len(entry.Value)
		out = append(append(out, byte(len(entry.Key))), entry.Key...)
		out = append(append(out, byte(n), byte(n>>8), byte(n>>16), byte(n>>24)), entry.Value...)
	}
	return out
}

// DecodeState is the inverse of State.Encode. The state keeps src.
func DecodeState(src []byte) (State, error) {
	var entries []Entry
	for len(src) > 0 {
		end := 1 + int(src[0])
		if len(src) < end+4 {
			return State{}, malformed("state entry # is truncated", len(entries))
		}
		size, rest := src[end:end+4], src[end+4:]
		n := uint64(size[0]) | uint64(size[1])<<8 | uint64(size[2])<<16 | uint64(size[3])<<24
		if n == 0 || n > uint64(len(rest)) {
			return State{}, malformed("state entry # has an invalid size", len(entries))
		}
		entries, src = append(entries, Entry{string(src[1:end]), rest[:n:n]}), rest[n:]
	}
	return State{}.With(entries)
}

func (s State) merge(changes []Entry) State {
	if len(changes) == 0 {
		return s
	}
	next, rest := State{make([]Entry, 0, len(s.entries)+len(changes)), s.size}, s.entries
	for _, change := range changes {
		at, found := search(rest, change.Key)
		next.entries, rest = append(next.entries, rest[:at]...), rest[at:]
		if found {
			next.size, rest = next.size-rest[0].Size(), rest[1:]
		}
		if len(change.Value) > 0 {
			next.size, next.entries = next.size+change.Size(), append(next.entries, change)
		}
	}
	next.entries = append(next.entries, rest...)
	return next
}

// ChangesSince returns the changes that turn an earlier state into s.
func (s State) ChangesSince(earlier State) (changes []Entry) {
	for old, now := earlier.entries, s.entries; len(old)+len(now) > 0; {
		switch {
		case len(now) == 0 || len(old) > 0 && old[0].Key < now[0].Key:
			changes, old = append(changes, Entry{Key: old[0].Key}), old[1:]
		case len(old) == 0 || now[0].Key < old[0].Key:
			changes, now = append(changes, now[0]), now[1:]
		default:
			if string(old[0].Value) != string(now[0].Value) {
				changes = append(changes, now[0])
			}
			old, now = old[1:], now[1:]
		}
	}
	return changes
}

func search(entries []Entry, key string) (at int, found bool) {
	return slices.BinarySearchFunc(entries, key, func(e Entry, key string) int { return strings.Compare(e.Key, key) })
}

func checkKey(key string) error {
	if key == "" || len(key) > MaxKeySize {
		return malformed("invalid state key of # bytes: a key has 1 to #", len(key), MaxKeySize)
	}
	return nil
}

func checkStateSize(size int) error {
	if size > MaxStateSize {
		return malformed("state limit exceeded: # bytes, the limit is #; delete old keys first", size, MaxStateSize)
	}
	return nil
}
