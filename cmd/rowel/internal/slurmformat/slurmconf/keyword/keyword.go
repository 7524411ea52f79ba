// Package keyword checks the spelling of Slurm's configuration files against the keys and values of Slurm 22.05 to 26.05.
// It does not know what they mean. Package slurmimport calls it, and a reconfiguration refuses what it finds.
package keyword

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core/inputfile"
)

// maxFaults bounds the work on a file that repeats one typo in every line.
const maxFaults = 100

// Syntax has the keys of a file, or of one kind of its lines.
type Syntax struct {
	names  []string
	checks map[string]valueCheck // by lower-case key; nil for a key that takes any text
	lines  map[string]*Syntax    // by the lower-case key that starts such a line
}

// keys maps names, separated by spaces, to the check of their values.
type keys map[string]valueCheck

func newSyntax(table keys) *Syntax {
	syntax := &Syntax{checks: map[string]valueCheck{}, lines: map[string]*Syntax{}}
	for names, check := range table {
		for name := range strings.FieldsSeq(names) {
			syntax.names = append(syntax.names, name)
			syntax.checks[strings.ToLower(name)] = check
		}
	}
	return syntax
}

// addLine adds a key after which the rest of the line has its own keys.
func (syntax *Syntax) addLine(first string, rest keys) {
	syntax.names = append(syntax.names, first)
	syntax.lines[strings.ToLower(first)] = newSyntax(rest)
}

// Check returns an error with the file and line for each unknown key or value, up to a limit.
func (syntax *Syntax) Check(records ...slurmconf.Record) (faults []error) {
	for _, record := range records {
		current := syntax
		for _, s := range record {
			if line := current.lines[s.Name()]; line != nil {
				current = line
			} else if err := current.checkSetting(s); err != nil {
				faults = append(faults, s.Errorf("%w", err))
			}
			if len(faults) == maxFaults {
				return faults
			}
		}
	}
	return faults
}

func (syntax *Syntax) checkSetting(s *slurmconf.Setting) error {
	check, known := syntax.checks[s.Name()]
	if !known {
		return fmt.Errorf("unknown key %.80s: %s", s.Key, Remedy(s.Key, syntax.names))
	}
	if check == nil || s.Value == "" {
		return nil
	}
	if err := check(s.Value); err != nil {
		return fmt.Errorf("invalid %s %w", s.Key, err)
	}
	return nil
}

// Remedy ends the error for an unknown word. It names the nearest known word, if one is near.
func Remedy(word string, known []string) string {
	if name := nearest(word, known, max(1, len(word)/3)); name != "" {
		return "did you mean " + name + "?"
	}
	return "correct or remove it"
}

// maxTypoBytes is the length of the longest word that is compared with others.
const maxTypoBytes = 64

// nearest returns the known word with the fewest edits, and of those the first in alphabetical order. It returns "" if
// all need more than limit.
func nearest(word string, known []string, limit int) (best string) {
	if len(word) > maxTypoBytes {
		return ""
	}
	for _, name := range known {
		if max(len(name)-len(word), len(word)-len(name)) > limit {
			continue
		}
		edits := inputfile.TypoDistance(strings.ToLower(word), strings.ToLower(name))
		winsTie := edits == limit && (best == "" || name < best)
		if edits < limit || winsTie {
			best, limit = name, edits
		}
	}
	return best
}
