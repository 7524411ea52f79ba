package command

import (
	"strings"

	"github.com/urfave/cli/v2"
)

func unknownCommand(l *Line, commands []*cli.Command, word string) error {
	hint := ""
	if near := nearest(word, commandNames(commands)); near != "" {
		hint = "; did you mean \"" + near + "\"?"
	}
	return UsageErrorf("%sno command %.80q%s Type \"%s --help\" for what there is", l.errorPrefix(), word,
		endSentence(hint), l.name())
}

func unknownOption(l *Line, flags []cli.Flag, word string) error {
	name, _, _ := strings.Cut(word, "=")
	var names []string
	for _, f := range flags {
		for _, n := range f.Names() {
			if len(n) > 1 {
				names = append(names, n)
			}
		}
	}
	hint := ""
	if near := nearest(strings.TrimLeft(name, "-"), names); near != "" {
		hint = "; did you mean --" + near + "?"
	}
	return UsageErrorf("%sno option %.80q%s Type \"%s --help\" for what there is", l.errorPrefix(), name,
		endSentence(hint), l.name())
}

func endSentence(hint string) string {
	if hint == "" {
		return "."
	}
	return hint
}

// nearest returns the candidate that word most likely misspells, or "".
func nearest(word string, candidates []string) string {
	best, bestDistance := "", 1+max(1, len(word)/3)
	for _, c := range candidates {
		if d := editDistance(word, c); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}

// editDistance is the number of letters to change, add, drop or swap with a neighbour.
func editDistance(a, b string) int {
	if len(a) > 40 || len(b) > 40 {
		return 40
	}
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			d := min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(a)][len(b)]
}
