package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// pair is a field of a message with its counterpart.
type pair struct {
	message value
	plain   value // its text is a path such as "Pause.Since"
	codec   string
}

// unit matches the end of a message's field that core's name may lack.
var unit = regexp.MustCompile(`(Mib|Seconds|Milliseconds|Microseconds|Nanoseconds|UnixNano)$`)

// match pairs the fields of a message with those of a struct. parts are the flattened fields that are pointers.
func (g *generator) match(message, plain string) (pairs []pair, parts []value) {
	unmatched, parts := g.leaves(message, plain, "")
	for _, m := range g.structs[message] {
		key := message + "." + m.text
		if slices.Contains(byHand, key) {
			continue
		}
		i := slices.IndexFunc(unmatched, func(v value) bool {
			name := v.text[strings.LastIndex(v.text, ".")+1:]
			if renamed[key] != "" {
				return v.text == renamed[key]
			}
			return strings.EqualFold(name, m.text) || strings.EqualFold(name, unit.ReplaceAllString(m.text, ""))
		})
		if i < 0 {
			g.refuse("message field %s has no counterpart in %s: add it there, or to core/internal/wiregen/table.go", key, plain)
			continue
		}
		element := strings.TrimLeft(unmatched[i].kind, "[]*")
		pairs = append(pairs, pair{m, unmatched[i], cmp.Or(codecs[key], codecs[element+" "+unit.FindString(m.text)])})
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	for _, v := range unmatched {
		if key := plain + "." + v.text; !slices.Contains(byHand, key) {
			g.refuse("%s has no counterpart in message %s: add it to the .proto file and run make proto", key, message)
		}
	}
	return pairs, parts
}

// leaves returns the paths of a struct's fields, with those of flattened structs in place of the structs.
func (g *generator) leaves(message, plain, prefix string) (leaves, parts []value) {
	for _, f := range g.structs[plain] {
		f.text = prefix + cmp.Or(f.text, strings.TrimPrefix(f.kind, "core."))
		if !slices.Contains(flattened, message+"."+f.text) {
			leaves = append(leaves, f)
			continue
		}
		kind, pointer := strings.CutPrefix(f.kind, "*")
		if pointer {
			parts = append(parts, value{f.text, kind})
		}
		inner, _ := g.leaves(message, kind, f.text+".")
		leaves = append(leaves, inner...)
	}
	return leaves, parts
}
