package slurmimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
)

// Kind says how much attention a Note needs.
type Kind string

// The kinds of notes.
const (
	Restriction Kind = "restriction" // an access rule or a limit that Rowel does not enforce as Slurm did
	Changed     Kind = "changed"     // carried over with a different meaning
	Unsupported Kind = "unsupported" // Rowel has no equivalent
	Unneeded    Kind = "unneeded"    // concerns Slurm's own daemons, or has no effect in Slurm either
)

// Kinds lists the kinds, the most important first.
func Kinds() []Kind { return []Kind{Restriction, Changed, Unsupported, Unneeded} }

// Heading returns the title of a kind's notes.
func (kind Kind) Heading() string {
	switch kind {
	case Restriction:
		return "Access rules and limits to review"
	case Changed:
		return "Carried over with a different meaning"
	case Unsupported:
		return "Not supported"
	}
	return "Not needed"
}

// Note is a setting that was not carried over as it is.
type Note struct {
	Kind   Kind   `json:"kind"`   // restriction (an access rule or limit to review), changed, unsupported or unneeded
	File   string `json:"file"`   // Slurm file with the setting
	Line   int    `json:"line"`   // line number; 0: a default that the file does not override
	Key    string `json:"key"`    // name of the setting
	Value  string `json:"value"`  // its value, with passwords masked
	Reason string `json:"reason"` // explanation
}

// String returns the note as a line of the report.
func (n Note) String() string {
	if n.Line == 0 {
		return fmt.Sprintf("%s: %s=%s (Slurm's default): %s", n.File, n.Key, n.Value, n.Reason)
	}
	return fmt.Sprintf("%s:%d: %s=%.200s: %s", n.File, n.Line, n.Key, n.Value, n.Reason)
}

type setting = slurmconf.Setting

// settings holds the effective settings of one object by lower-case key.
type settings map[string]*setting

// report tracks what has become of each setting.
type report struct {
	all      []*setting
	handled  map[*setting]bool
	notes    map[*setting][]Note
	problems []error
}

// maxProblems bounds the errors that are printed at once.
const maxProblems = 50

func (r *report) register(records ...slurmconf.Record) {
	if r.handled == nil {
		r.handled, r.notes = map[*setting]bool{}, map[*setting][]Note{}
	}
	for _, record := range records {
		r.all = append(r.all, record...)
	}
}

// take removes the settings with these keys, which are aliases, and returns the first. It returns nil if there is none
// or its value is empty.
func (r *report) take(from settings, keys ...string) (found *setting) {
	for _, key := range keys {
		if s := from[key]; s != nil && found == nil {
			found, r.handled[s] = s, true
		}
		delete(from, key)
	}
	if found != nil && found.Value == "" {
		return nil
	}
	return found
}

// note reports a setting. A DEFAULT line's setting is reported once, however many lines inherit it.
func (r *report) note(kind Kind, s *setting, format string, args ...any) {
	n := Note{kind, s.File, s.Line, s.Key, s.Value, fmt.Sprintf(format, args...)}
	if name := s.Name(); strings.Contains(name, "pass") || strings.Contains(n.Value, "://") ||
		strings.Contains(strings.ToLower(n.Value), "password") {
		n.Value = "***"
	}
	if r.handled[s] = true; !slices.Contains(r.notes[s], n) {
		r.notes[s] = append(r.notes[s], n)
	}
}

// noteAll reports every setting of a line for one reason.
func (r *report) noteAll(kind Kind, record slurmconf.Record, format string, args ...any) {
	for _, s := range record {
		r.note(kind, s, format, args...)
	}
}

// rest reports the settings that no converter has taken, by the first rule that names them.
func (r *report) rest(of settings, rules []rule, unknown Kind) {
	for key, s := range of {
		at := slices.IndexFunc(rules, func(rule rule) bool { return inList(rule.keys, key) })
		switch {
		case at < 0:
			r.note(unknown, s, "unknown key")
		case s.Value == "" || inList(rules[at].neutral, strings.ToLower(s.Value)):
			r.handled[s] = true
		default:
			r.note(rules[at].kind, s, "%s", rules[at].reason)
		}
	}
}

func (r *report) fail(err error) {
	if len(r.problems) <= maxProblems &&
		!slices.ContainsFunc(r.problems, func(p error) bool { return p.Error() == err.Error() }) {
		r.problems = append(r.problems, err)
	}
}

func (r *report) invalid(s *setting, expected string) {
	r.fail(s.Errorf("invalid %s %.80q: expected %s", s.Key, s.Value, expected))
}

// err returns the problems so far, one a line.
func (r *report) err() error {
	if len(r.problems) == 0 {
		return nil
	}
	lines := strings.SplitN(errors.Join(r.problems...).Error(), "\n", maxProblems+1)
	if len(lines) > maxProblems {
		lines[maxProblems] = "further errors are not shown"
	}
	return errors.New(strings.Join(lines, "\n"))
}

// finish returns the notes. A setting that no converter has seen was replaced before it took effect.
func (r *report) finish() []Note {
	notes := []Note{}
	for _, s := range r.all {
		if !r.handled[s] {
			r.note(Unneeded, s, "has no effect: another setting replaces it, or no line inherits it")
		}
		notes = append(notes, r.notes[s]...)
	}
	kinds := Kinds()
	slices.SortStableFunc(notes, func(a, b Note) int {
		return cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind))
	})
	return notes
}

// rule explains why some keys are not carried over.
type rule struct {
	kind    Kind
	keys    string // lower case, separated by spaces; a final * matches any ending
	neutral string // likewise: the values that describe what Rowel does anyway, and need no note
	reason  string
}

func inList(list, word string) bool {
	for item := range strings.FieldsSeq(list) {
		if prefix, open := strings.CutSuffix(item, "*"); item == word || open && strings.HasPrefix(word, prefix) {
			return true
		}
	}
	return false
}
