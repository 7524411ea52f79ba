package slurmrest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
)

// form describes a record that a request changes. Clients send either the members to change, or all that GET returned,
// so only the members that differ from the current record count.
type form struct {
	attributes []attribute
	schemas    map[string]string // Slurm's names for nested objects

	// These are space-separated paths.
	lacks    string // settings that Rowel does not have: accepted only if empty or unchanged
	readOnly string // ignored with a warning; "*" stands for the other members of the current record
	inert    string // settings that would change nothing in Rowel: ignored with a warning that names the remedy
	marker   string // one member that only a whole record has
}

// attribute is a member that can be set. Its name is a path, such as max/jobs/active.
type attribute struct {
	parameter
	key    string // of the command; empty if the operation translates the member itself
	clears bool   // an empty list is a value, and not only in a whole record
}

// mapping connects the path of a member to the key of a command; see attribute.
type mapping struct{ path, key string }

// attributes returns those of one kind.
func attributes(k kind, mappings ...mapping) (all []attribute) {
	for _, m := range mappings {
		all = append(all, attribute{parameter: parameter{m.path, k}, key: m.key})
	}
	return all
}

func clearing(all []attribute) []attribute {
	for i := range all {
		all[i].clears = true
	}
	return all
}

// fields returns the members of the form, for the API description.
func (f form) fields() []parameter { return f.fieldsBelow("") }

func (f form) fieldsBelow(prefix string) (all []parameter) {
	for _, a := range f.attributes {
		rest, below := strings.CutPrefix(a.name, prefix)
		name, _, nested := strings.Cut(rest, "/")
		if !below || slices.ContainsFunc(all, func(p parameter) bool { return p.name == name }) {
			continue
		}
		if nested {
			a.kind = kind{schema: record(f.schemas[name], f.fieldsBelow(prefix+name+"/"))}
		}
		all = append(all, parameter{name, a.kind})
	}
	return all
}

// posted is a parsed record. Its values are by path.
type posted struct {
	form
	given, current, changed values
	whole                   bool     // it came from GET, so what a list lacks has been removed
	ignored                 []string // read-only members that differ
	unknown, without        []string // members that Slurm does not have, and inert ones
}

// parse compares a record with the current one, which is nil if there is none.
func (f form) parse(body, current object) (*posted, error) {
	p := &posted{form: f, given: values{}, current: values{}, changed: values{}, whole: lookUp(body, f.marker) != nil}
	for _, a := range f.attributes {
		if old := unwrapNumber(lookUp(current, a.name)); old != nil {
			if items, err := a.kind.parse(old); err == nil { // GET may use another type
				p.current[a.name] = append([]string{}, items...)
			}
		}
	}
	return p, p.walk("", body, current)
}

// parseRecord is parse with the status of an invalid request, and with warnings.
func (c *call) parseRecord(f form, body, current object) (*posted, error) {
	p, err := f.parse(body, current)
	if err != nil {
		return nil, invalidf("%w", err)
	}
	c.warnOfFields("ignored read-only fields", p.ignored)
	c.warnOfUnknown(p.unknown)
	for _, member := range p.without {
		c.warnOnce(fmt.Sprintf("ignored field %s, which Rowel does not have: %s", member, acctedit.Remedy(member[strings.LastIndex(member, "/")+1:])))
	}
	return p, nil
}

// warnOfUnknown answers members that Slurm does not know either, as slurmrestd does.
func (c *call) warnOfUnknown(members []string) { c.warnOfFields("ignored unknown fields", members) }

func (c *call) warnOfFields(problem string, members []string) {
	if len(members) > 0 {
		c.warnOnce(fmt.Sprintf("%s: %.2000s", problem, strings.Join(members, ", ")))
	}
}

// maxWarnings bounds the answer to a request whose records all differ in their faults.
const maxWarnings = 100

func (c *call) warnOnce(text string) {
	if len(c.warnings) < maxWarnings && !slices.Contains(c.warnings, text) {
		c.warn(text)
	}
}

func (p *posted) walk(prefix string, body, current object) error {
	for _, name := range slices.Sorted(maps.Keys(body)) {
		path, value, old := prefix+name, unwrapNumber(body[name]), unwrapNumber(current[name])
		nested, isObject := value.(object)
		_, isShown := current[name]
		at := slices.IndexFunc(p.attributes, func(a attribute) bool { return a.name == path })
		var err error
		switch {
		case value == nil, isObject && len(nested) == 0:
		case reflect.DeepEqual(value, old) && !isObject:
			if p.current.has(path) {
				p.given[path] = p.current[path]
			}
		case at >= 0:
			err = p.set(p.attributes[at], value)
		case isObject && p.hasGroup(path):
			below, _ := old.(object)
			err = p.walk(path+"/", nested, below)
		case isListed(path, p.lacks):
			if !reflect.DeepEqual(value, old) && (!isBlank(value) || p.whole && !isBlank(old)) {
				err = fmt.Errorf("unsupported field %q: it cannot be changed in Rowel; leave it out", path)
			}
		case isListed(path, p.readOnly), isShown && p.readOnly == "*":
			if !reflect.DeepEqual(value, old) && !isBlank(value) {
				p.ignored = append(p.ignored, path)
			}
		case isListed(path, p.inert):
			if !isBlank(value) {
				p.without = append(p.without, path)
			}
		case !isEmptyList(value):
			p.unknown = append(p.unknown, path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *posted) set(a attribute, value any) error {
	if isEmptyList(value) && !p.whole && !a.clears { // generated clients send one for each list that is not set
		return nil
	}
	items, err := a.kind.parse(value)
	if err != nil {
		return fmt.Errorf("invalid field %s: %w", a.name, err)
	}
	p.given[a.name] = append([]string{}, items...)
	if !p.current.has(a.name) || !slices.Equal(items, p.current[a.name]) {
		p.changed[a.name] = p.given[a.name]
	}
	return nil
}

func (f form) hasGroup(path string) bool {
	return strings.Contains(" "+f.lacks+" "+f.readOnly, " "+path+"/") ||
		slices.ContainsFunc(f.attributes, func(a attribute) bool { return strings.HasPrefix(a.name, path+"/") })
}

// eachChange calls use for the changed attributes that have a key, in the order of the form.
func (p *posted) eachChange(use func(a attribute, value string)) {
	for _, a := range p.attributes {
		if a.key != "" && p.changed.has(a.name) {
			use(a, p.changed.text(a.name))
		}
	}
}

// difference returns the items that a changed list has gained and lost.
func (p *posted) difference(path string) (added, removed []string) {
	if !p.changed.has(path) {
		return nil, nil
	}
	return except(p.changed[path], p.current[path]...), except(p.current[path], p.changed[path]...)
}

func except(list []string, items ...string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(items, item) })
}

func isListed(word, words string) bool { return slices.Contains(strings.Fields(words), word) }

func lookUp(value any, path string) any {
	for name := range strings.SplitSeq(path, "/") {
		o, _ := value.(object)
		value = o[name]
	}
	return value
}

func isEmptyList(value any) bool {
	items, isList := value.([]any)
	return isList && len(items) == 0
}

// isBlank reports whether a value asks for nothing.
func isBlank(value any) bool {
	switch v := unwrapNumber(value).(type) {
	case object:
		return !slices.ContainsFunc(slices.Collect(maps.Values(v)), func(member any) bool { return !isBlank(member) })
	case []any:
		return len(v) == 0
	case json.Number:
		n, _ := v.Float64() // infinity if it is out of range
		return n == 0
	default:
		return v == nil || v == "" || v == false || v == infinite
	}
}

// These bound a request, whose changes are computed before the controller checks the caller's role.
const (
	maxRecords = 20_000 // accounting records or jobs
	maxBlocks  = 500    // partitions or reservations
)

func checkCount(n, most int, noun string) error {
	if n > most {
		return invalidf("too many %s (%d): send at most %d in one request", noun, n, most)
	}
	return nil
}

// recordsIn returns the records of a body that has those lists, and perhaps the members of any response.
func (c *call) recordsIn(body object, keys ...string) (map[string][]object, error) {
	lists := map[string][]object{}
	for _, key := range slices.Sorted(maps.Keys(body)) {
		items, isList := body[key].([]any)
		switch {
		case body[key] == nil, isListed(key, "meta errors warnings last_update"):
			continue
		case !slices.Contains(keys, key):
			c.warnOfUnknown([]string{key})
			continue
		case !isList:
			return nil, invalidf("invalid field %s: expected a list of objects", key)
		}
		lists[key] = []object{}
		for i, item := range items {
			o, isObject := item.(object)
			if !isObject {
				return nil, invalidf("invalid field %s[%d]: expected an object", key, i)
			}
			lists[key] = append(lists[key], o)
		}
	}
	if len(lists) == 0 {
		return nil, invalidf("missing field %s: give a list of objects", keys[0])
	}
	return lists, nil
}

// readRecords is recordsIn for the request's body.
func (c *call) readRecords(keys ...string) (map[string][]object, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	return c.recordsIn(body, keys...)
}

// inRecord adds a record's place in the request to an error.
func inRecord(key string, i int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s[%d]: %w", key, i, err)
}

// textOf returns a member that identifies a record, or "".
func textOf(record object, name string) string {
	s, _ := scalarText(record[name]) // the form reports an invalid one
	return s
}

// shown returns records of a type as a client reads them, by the name that nameOf gives to each.
func (c *call) shown(schema string, records iter.Seq[object], nameOf func(object) string) (map[string]object, error) {
	byName := map[string]object{}
	for record := range records {
		var encoded bytes.Buffer
		if err := c.version.Layout().Type(schema).Encode(&encoded, record); err != nil {
			return nil, err
		}
		decoded, err := parseBody(encoded.Bytes())
		if err != nil {
			return nil, err
		}
		byName[nameOf(decoded)] = decoded
	}
	return byName, nil
}

func ownName(record object) string { return textOf(record, "name") }

// tableAttribute returns the attribute for a row of package slurmattr, unless that is irregular.
func tableAttribute(k slurmattr.Kind, member, key string) []attribute {
	if k == slurmattr.Irregular {
		return nil
	}
	return attributes([]kind{
		slurmattr.Text: text, slurmattr.List: list, slurmattr.Names: nameSet, slurmattr.FlagSet: flagSet,
		slurmattr.Number: number, slurmattr.Bound: bound, slurmattr.Decimal: decimal, slurmattr.Amounts: amounts,
	}[k], mapping{path: member, key: key})
}
