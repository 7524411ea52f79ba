package command

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core/inputfile"
)

func unknownCommand(l *Line, commands []*cli.Command, word string) error {
	hint := "."
	if near := suggest(word, commandNames(commands)); near != "" {
		hint = "; did you mean \"" + near + "\"?"
	}
	return UsageErrorf(`%sunknown command %.80q%s Type "%s --help" for a list`, l.errorPrefix(), word,
		hint, l.name())
}

// renamedOptions has the present names of the options that an earlier manual shows.
var renamedOptions = map[string]string{"--patience": "retry-timeout", "--gate": "rule"}

func unknownOption(l *Line, flags []cli.Flag, word string) error {
	name, _, _ := strings.Cut(word, "=")
	if now, renamed := renamedOptions[name]; renamed && findFlag(flags, now) != nil {
		return UsageErrorf("%sunknown option %q: it is now --%s", l.errorPrefix(), name, now)
	}
	var names []string
	for _, f := range flags {
		for _, n := range f.Names() {
			if len(n) > 1 {
				names = append(names, n)
			}
		}
	}
	hint := "."
	if near := suggest(strings.TrimLeft(name, "-"), names); near != "" {
		hint = "; did you mean --" + near + "?"
	}
	return UsageErrorf(`%sunknown option %.80q%s Type "%s --help" for a list`, l.errorPrefix(), name,
		hint, l.name())
}

// suggest returns the candidate that other tools call word, or else the nearest.
func suggest(word string, candidates []string) string {
	known := map[string]string{
		"ls": "queue", "list": "queue", "ps": "queue", "jobs": "queue", "kill": "cancel", "rm": "cancel", "stop": "cancel",
		"memory": "mem", "ram": "mem", "name": "job-name", "image": "container-image", "walltime": "time", "queue": "partition",
	}[word]
	if known != "" && slices.Contains(candidates, known) {
		return known
	}
	return nearest(word, candidates)
}

// maxTypoLength is the length of the longest word that gets a suggestion.
const maxTypoLength = 40

// nearest returns the candidate that word most likely misspells, or "".
func nearest(word string, candidates []string) string {
	if len(word) > maxTypoLength {
		return ""
	}
	best, bestDistance := "", 1+max(1, len(word)/3)
	for _, c := range candidates {
		if d := inputfile.TypoDistance(word, c); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}
