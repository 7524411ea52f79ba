// Package abbrev keeps the abbreviations of options that worked in a release, so that a new option cannot make one
// ambiguous. The parsers of command lines and of #SBATCH lines consult it before they look for a unique prefix.
package abbrev

import (
	_ "embed"
	"strings"
)

// Directive is the command name of #SBATCH lines.
const Directive = "#SBATCH"

// released has one line for each range of abbreviations, sorted by command: the command, the shortest and the longest
// abbreviation, and the option, separated by tabs. TestAbbreviations in test/compat generates it.
//
//go:embed released.txt
var released string

// Option returns the option that "--word" selected in a release, or "". The command is named as in "rowel node drain".
func Option(command, word string) string {
	start := strings.Index(released, "\n"+command+"\t")
	for line := range strings.Lines(released[start+1:]) {
		rest, found := strings.CutPrefix(line, command+"\t")
		if !found {
			break
		}
		shortest, rest, _ := strings.Cut(rest, "\t")
		longest, option, _ := strings.Cut(rest, "\t")
		if strings.HasPrefix(word, shortest) && strings.HasPrefix(longest, word) {
			return strings.TrimSpace(option)
		}
	}
	return ""
}
