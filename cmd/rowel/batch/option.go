// Package batch builds a job from sbatch's inputs: command-line options, a script's #SBATCH lines and SBATCH_
// variables. It contacts no controller and prints nothing.
package batch

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Option is one of sbatch's or srun's options. It means the same wherever it is given.
type Option struct {
	Name     string // long, without dashes
	Alias    string // another long name, or empty
	Short    string // one letter, or empty
	Value    string // what help calls its value; empty: it takes none
	Bare     string // what it means without a value; empty: a value is required
	Where    Place
	Variable string // of submit's environment; empty: none
	Usage    string

	Repeatable bool // every occurrence counts, not only the last

	// Lacks says why the cluster does not act on the option, and what will do instead. It
	// is refused then, wherever it is given.
	Lacks string

	set func(*Request, string) error
}

// Place says where an option may be given.
type Place uint8

// The places. The zero value stands for all of them.
const (
	OnSubmit Place = 1 << iota // the command line of submit
	OnRun                      // the command line of run
	InScript                   // an #SBATCH line
	OnAlloc                    // the command line of alloc
)

// At reports whether the option may be given at a place.
func (o *Option) At(p Place) bool { return o.Where == 0 || o.Where&p != 0 }

// Refusal returns the error of an option that is refused.
func (o *Option) Refusal() error {
	return fmt.Errorf("--%s is not supported: %s", o.Name, o.Lacks)
}

// Setting is one option with the value it was given.
type Setting struct {
	Option *Option
	Value  string
}

// match reads words as options with their values, as getopt_long does: "--name=value",
// "--name value", "--na=value" if no other name begins so, "-Nvalue", "-N value".
func (site Site) match(words []string) ([]Setting, error) {
	var settings []Setting
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		if beginsComponent(word) || word == ":" {
			return nil, fmt.Errorf(`unexpected %q: begin each further component with a line "#SBATCH hetjob"`, word)
		}
		if !strings.HasPrefix(word, "-") {
			return nil, fmt.Errorf("unexpected argument %.80q: expected an option", word)
		}
		s, takesNext, err := ReadOption(word)
		if err != nil {
			if words, err = site.Expand(append([]string{word}, words...), err); err != nil {
				return nil, err
			}
			continue
		}
		o, given := s.Option, strings.Contains(word, "=")
		if len(words) > 0 && (takesNext || !given && o.AcceptsEmpty() && s.Value == o.Bare && words[0] == "") {
			s.Value, words, given = words[0], words[1:], true
		}
		switch {
		case o.AcceptsEmpty() && given && s.Value == "":
			continue
		case o.Lacks != "":
			return nil, o.Refusal()
		case !o.At(InScript):
			return nil, fmt.Errorf("--%s can only be given on the command line", o.Name)
		case o.Value == "" && (given || s.Value != ""):
			return nil, fmt.Errorf("--%s takes no value", o.Name)
		case takesNext && !given:
			return nil, fmt.Errorf("--%s needs a value", o.Name)
		}
		settings = append(settings, s)
	}
	return settings, nil
}

// find returns the option that a word names, and the value that the word itself gives it.
func find(options []Option, word string) (o *Option, value string, hasValue bool, err error) {
	long, isLong := strings.CutPrefix(word, "--")
	if !isLong {
		letter, rest := shortOption(word)
		for i := range options {
			if letter != "" && options[i].Short == letter {
				return &options[i], strings.TrimPrefix(rest, "="), rest != "", nil
			}
		}
		return nil, "", false, fmt.Errorf("unknown option %.80q: remove it", "-"+letter)
	}
	name, value, hasValue := strings.Cut(long, "=")
	names := make([]string, len(options))
	for i := range options {
		names[i] = options[i].Name
		if name != "" && name == options[i].Alias {
			return &options[i], value, hasValue, nil
		}
	}
	found := Complete(name, names)
	if len(found) == 0 && name != "" {
		for i := range options {
			names[i] = options[i].Alias
		}
		found = Complete(name, names)
	}
	if len(found) > 1 { // what cannot stand in a script is not meant
		found = slices.DeleteFunc(found, func(i int) bool { return !options[i].At(InScript) })
	}
	switch len(found) {
	case 0:
		return nil, "", false, fmt.Errorf("unknown option %.80q: remove it", "--"+name)
	case 1:
		return &options[found[0]], value, hasValue, nil
	default:
		return nil, "", false, fmt.Errorf("ambiguous option %.80q: use --%s or --%s", "--"+name, names[found[0]], names[found[1]])
	}
}

// addedOptions are those that Rowel offers beside a Slurm 24.11 command's own. They must not make a prefix ambiguous that
// Slurm accepts.
var addedOptions = [...]string{"consolidate-segments", "federation", "local", "retry-timeout", "spread-segments"}

// Complete returns which names a word stands for: the one that equals it, else all that begin with it. One of
// addedOptions counts only if no other name does.
func Complete(word string, names []string) []int {
	var found []int
	for i, name := range names {
		if name == word {
			return []int{i}
		}
		if word != "" && strings.HasPrefix(name, word) {
			found = append(found, i)
		}
	}
	isAdded := func(i int) bool { return slices.Contains(addedOptions[:], names[i]) }
	if others := slices.DeleteFunc(slices.Clone(found), isAdded); len(others) > 0 {
		return others
	}
	return found
}

// shortOption cuts a word such as "-n4" behind its letter.
func shortOption(word string) (letter, rest string) {
	_, size := utf8.DecodeRuneInString(word[1:])
	return word[1 : 1+size], word[1+size:]
}
