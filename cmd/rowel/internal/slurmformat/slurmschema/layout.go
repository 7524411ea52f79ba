package slurmschema

import (
	"cmp"
	"slices"
	"strings"
	"sync"
)

// Layout is the set of types of one version. It is immutable.
type Layout struct {
	version Version
	types   map[string]*Type // by name, with the scalars and lists
}

// Type is a scalar, a list or an object.
type Type struct {
	name    string    // empty for a list or a nested object
	zero    string    // the encoding of a missing value; empty for an object that has the zero values of its members
	item    *Type     // of a list
	members []*member // of an object, by name
	unused  []string  // the keys of a record that only other versions use
}

type member struct {
	name, source       string
	label              string // the name as it is encoded
	of                 *Type
	required, optional bool
	repeats            bool // an earlier member has the same source
}

const unsetNumber = `{"set":false,"infinite":false,"number":0}`

// layouts are built on first use, so that a command without --json does not pay for them.
var layouts = sync.OnceValue(func() map[Version]*Layout {
	all := map[Version]*Layout{}
	for _, v := range Versions() {
		all[v] = newLayout(v)
	}
	for _, l := range all {
		for name, t := range l.types {
			var versions []*Type
			for _, other := range all {
				versions = append(versions, other.types[name])
			}
			t.finish(versions)
		}
	}
	return all
})

// Layout returns the types of a supported version.
func (v Version) Layout() *Layout { return layouts()[v] }

// Type returns the type with Slurm's name, without the version, or nil.
func (l *Layout) Type(name string) *Type { return l.types[name] }

func newLayout(v Version) *Layout {
	l := &Layout{version: v, types: map[string]*Type{}}
	for name, zero := range map[string]string{
		"string": `""`, "bool": "false", "int32": "0", "int64": "0", "double": "0", "job_res": "null",
		"uint16_no_val_struct": unsetNumber, "uint32_no_val_struct": unsetNumber, "uint64_no_val_struct": unsetNumber,
		"float64_no_val_struct": unsetNumber,
	} {
		l.types[name] = &Type{name: name, zero: zero}
	}
	l.define(base)
	for step := Default; step != v; {
		step += Version(cmp.Compare(v, step))
		l.define(differences(step))
	}
	for name, t := range l.types {
		if strings.HasPrefix(name, "openapi_") && strings.Contains(name, "_resp") {
			l.edit(t, strings.Fields("openapi_meta: meta  []openapi_error: errors  []openapi_warning: warnings }"))
		}
	}
	return l
}

// lookup returns a type, which may be defined later.
func (l *Layout) lookup(name string) *Type {
	if item, isList := strings.CutPrefix(name, "[]"); isList {
		return &Type{item: l.lookup(item), zero: "[]"}
	}
	if size, ok := strings.CutPrefix(name, "opt"); ok {
		name = strings.Replace("uint"+size, "uintfloat", "float64", 1) + "_no_val_struct"
	}
	if l.types[name] == nil {
		l.types[name] = &Type{name: name}
	}
	return l.types[name]
}

func (l *Layout) define(text string) {
	for words := strings.Fields(text); len(words) > 0; {
		words = l.edit(l.lookup(words[0]), words[2:])
	}
}

// edit applies words to an object up to its closing brace, and returns the remaining ones.
func (l *Layout) edit(t *Type, words []string) []string {
	var current *Type
	for words[0] != "}" {
		word := words[0]
		words = words[1:]
		switch {
		case strings.HasSuffix(word, ":"):
			current = l.lookup(strings.TrimSuffix(word, ":"))
		case word[0] == '-':
			at := slices.Index(t.members, t.member(word[1:]))
			t.members = slices.Delete(t.members, at, at+1)
		case words[0] == "{" && t.member(word) != nil:
			words = l.edit(t.member(word).of, words[1:])
		case words[0] == "{":
			nested := &Type{}
			t.add(word, nested)
			words = l.edit(nested, words[1:])
		default:
			t.add(word, current)
		}
	}
	return words[1:]
}

func (t *Type) add(word string, of *Type) {
	marked, source, _ := strings.Cut(word, "<")
	name := strings.TrimRight(marked, "!?")
	t.members = append(t.members, &member{
		name: name, source: cmp.Or(source, name), label: `"` + name + `":`, of: of,
		required: strings.HasSuffix(marked, "!"), optional: strings.HasSuffix(marked, "?"),
	})
}

func (t *Type) member(name string) *member {
	if at := slices.IndexFunc(t.members, func(m *member) bool { return m.name == name }); at >= 0 {
		return t.members[at]
	}
	return nil
}

// finish prepares an object for encoding, given the same object in all versions.
func (t *Type) finish(versions []*Type) {
	slices.SortFunc(t.members, func(a, b *member) int { return strings.Compare(a.name, b.name) })
	seen := map[string]bool{}
	for _, m := range t.members {
		m.repeats, seen[m.source] = seen[m.source], true
		if m.of.name != "" || m.of.item != nil {
			continue
		}
		var nested []*Type
		for _, other := range versions {
			if same := other.member(m.name); same != nil {
				nested = append(nested, same.of)
			}
		}
		m.of.finish(nested)
	}
	for _, other := range versions {
		for _, m := range other.members {
			if !seen[m.source] {
				t.unused, seen[m.source] = append(t.unused, m.source), true
			}
		}
	}
}

// Name returns the type's name, which is empty for a list or a nested object.
func (t *Type) Name() string { return t.name }
