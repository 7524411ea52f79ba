// Package spectree merges and compares specifications key by key. It works on their JSON, so it needs no change for a new key.
package spectree

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// node is a value, an object, or a list whose items have names. nil stands for an absent key.
type node struct {
	value    string // JSON; empty for the other two
	list     bool
	keys     []string
	children map[string]*node
}

// userLists are the lists of names that are merged name by name.
var userLists = []string{"admins", "operators", "viewers", "coordinators"}

func treeOf(spec *core.ClusterSpec) *node {
	text, _ := json.Marshal(spec) // a specification always encodes
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	_ = decoder.Decode(&value) // it was just encoded
	return build(value, "", false)
}

// build converts the value of a key. The lists in a plugin's configuration are plain values.
func build(value any, key string, inConfig bool) *node {
	n := &node{children: map[string]*node{}}
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			n.add(key, build(value[key], key, inConfig || key == "config"))
		}
		return n
	case []any:
		n.list = true
		for _, item := range value {
			name := nameOf(item, key)
			if name == "" || inConfig {
				break
			}
			for n.children[name] != nil { // node blocks may repeat a host list
				name += "'"
			}
			n.add(name, build(item, "", false))
		}
		if len(n.keys) == len(value) && len(value) > 0 {
			return n
		}
	}
	text, _ := json.Marshal(value) // it was just decoded
	return &node{value: string(text)}
}

func nameOf(item any, list string) string {
	if name, is := item.(string); is && slices.Contains(userLists, list) {
		return name
	}
	object, _ := item.(map[string]any)
	text := func(key string) string {
		value, _ := object[key].(string)
		return value
	}
	if account := text("account"); account != "" {
		return (&core.Membership{Account: account, Partition: text("partition")}).Label()
	}
	return cmp.Or(text("name"), text("nodes"))
}

func (n *node) add(key string, child *node) {
	if child != nil {
		n.keys, n.children[key] = append(n.keys, key), child
	}
}

func (n *node) child(key string) *node {
	if n == nil {
		return nil
	}
	return n.children[key]
}

func (n *node) order() []string {
	if n == nil {
		return nil
	}
	return n.keys
}

func (n *node) isValue() bool { return n != nil && n.value != "" }

func (n *node) isList() bool { return n != nil && n.list }

func equal(a, b *node) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.value == b.value && (!a.list || slices.Equal(a.keys, b.keys)) && maps.EqualFunc(a.children, b.children, equal)
}

// union returns the keys of first, and then the others of second.
func union(first, second *node) []string {
	others := slices.DeleteFunc(slices.Clone(second.order()), func(key string) bool { return first.child(key) != nil })
	return slices.Concat(first.order(), others)
}

func (n *node) MarshalJSON() ([]byte, error) {
	switch {
	case n.isValue():
		return []byte(n.value), nil
	case !n.list:
		return json.Marshal(n.children)
	}
	items := make([]*node, len(n.keys))
	for i, key := range n.keys {
		items[i] = n.children[key]
	}
	return json.Marshal(items)
}

// Merge returns ours with the changes that lead from base to theirs. Where both have changed a key, theirs wins.
// With keepBlocks, no block is removed.
func Merge(base, ours, theirs *core.ClusterSpec, keepBlocks bool) (*core.ClusterSpec, error) {
	return decodeTree(merge(treeOf(base), treeOf(ours), treeOf(theirs), keepBlocks))
}

func decodeTree(tree *node) (*core.ClusterSpec, error) {
	text, err := json.Marshal(tree)
	if err != nil {
		return nil, err
	}
	var merged core.ClusterSpec
	err = json.Unmarshal(text, &merged)
	merged.Normalize()
	return &merged, err
}

func merge(base, ours, theirs *node, keepBlocks bool) *node {
	switch {
	case equal(base, theirs):
		return ours
	case ours.isValue() || theirs.isValue() || ours == nil && theirs == nil:
		return theirs
	}
	merged := &node{list: ours.isList() || theirs.isList(), children: map[string]*node{}}
	keys := union(theirs, ours)
	if slices.Equal(base.order(), theirs.order()) {
		keys = union(ours, theirs)
	}
	for _, key := range keys {
		was, own, next := base.child(key), ours.child(key), theirs.child(key)
		switch whole := merged.list && !equal(was, next); {
		case whole && next == nil && keepBlocks && !own.isValue():
			merged.add(key, own)
		case whole && (next == nil || own == nil):
			merged.add(key, next)
		default:
			merged.add(key, merge(was, own, next, keepBlocks))
		}
	}
	if len(merged.keys) == 0 && theirs == nil {
		return nil
	}
	return merged
}

// Keep returns next with the values that ours has for some dotted keys. In a key, * stands for each block that both have.
func Keep(next, ours *core.ClusterSpec, keys []string) (*core.ClusterSpec, error) {
	to, from := treeOf(next), treeOf(ours)
	for _, key := range keys {
		to = keep(to, from, strings.Split(key, "."))
	}
	return decodeTree(to)
}

func keep(to, from *node, path []string) *node {
	switch {
	case from == nil:
		return to
	case len(path) == 0:
		return from
	case path[0] == "*":
		for _, name := range to.order() {
			to.children[name] = keep(to.child(name), from.child(name), path[1:])
		}
		return to
	}
	child := keep(to.child(path[0]), from.child(path[0]), path[1:])
	if child == nil {
		return to
	}
	if to == nil {
		to = &node{children: map[string]*node{}}
	}
	if to.child(path[0]) == nil {
		to.keys = append(to.keys, path[0])
	}
	to.children[path[0]] = child
	return to
}

// Difference is a key that two specifications give different values, or a block that one of them lacks.
type Difference struct {
	Block string // such as "user ann" or "priority"
	Key   string // such as "limits.max.jobs"; empty: the block itself
	A, B  string // JSON, or Present for a block; empty: absent
}

// Present stands for a block's content in a Difference.
const Present = "present"

// Compare lists the differences between two normalized specifications.
func Compare(a, b *core.ClusterSpec) (all []Difference) {
	var walk func(a, b *node, block string, path []string, isItem bool)
	walk = func(a, b *node, block string, path []string, isItem bool) {
		switch {
		case equal(a, b):
		case a.isValue() || b.isValue() || isItem && (a == nil || b == nil):
			all = append(all, Difference{block, strings.Join(path, "."), a.text(), b.text()})
		default:
			list := a.isList() || b.isList()
			if list && len(path) == 1 && path[0] == "accounts" && a != nil && b != nil && a.keys[0] != b.keys[0] {
				all = append(all, Difference{block, "default account", a.keys[0], b.keys[0]})
			}
			for _, key := range union(a, b) {
				switch {
				case block == "":
					walk(a.child(key), b.child(key), key, nil, false)
				case list && len(path) == 0:
					walk(a.child(key), b.child(key), singular(block)+" "+key, nil, true)
				default:
					walk(a.child(key), b.child(key), block, append(slices.Clip(path), key), list)
				}
			}
		}
	}
	walk(treeOf(a), treeOf(b), "", nil, false)
	return all
}

func singular(list string) string {
	if list == "qos" {
		return list
	}
	if list == "topologies" {
		return "topology"
	}
	return strings.TrimSuffix(list, "s")
}

func (n *node) text() string {
	if n == nil {
		return ""
	}
	return cmp.Or(n.value, Present)
}
