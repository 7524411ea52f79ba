package config

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// SpecDiff is what a change of a cluster's specification does.
type SpecDiff struct {
	Text    string // the blocks that differ, whole, each line behind "+ ", "- " or two spaces
	Added   int    // blocks
	Changed int
	Removed int
}

// Empty reports whether nothing changes.
func (d *SpecDiff) Empty() bool { return d.Text == "" }

// DiffSpecs compares two normalized specifications.
func DiffSpecs(before, after *core.ClusterSpec) SpecDiff {
	var d SpecDiff
	changed := before.EditTo(after).Keys
	write := func(spec core.ClusterSpec) []specBlock { // equal users, who may be many, are not written
		spec.Users = spec.Blocks(changed...).Users
		return specBlocks(&spec)
	}
	was, is := write(*before), write(*after)
	var parts []string
	tell := func(old, next string) { parts = append(parts, diffLines(lines(old), lines(next))) }
	oldTexts, newTexts := textsByKey(was), textsByKey(is)
	for _, block := range is {
		switch old, found := oldTexts[block.key]; {
		case !found:
			d.Added++
			tell("", block.text)
		case old != block.text:
			d.Changed++
			tell(old, block.text)
		}
	}
	for _, block := range was {
		if _, found := newTexts[block.key]; !found {
			d.Removed++
			tell(block.text, "")
		}
	}
	d.Text = strings.Join(parts, "\n")
	return d
}

// textsByKey returns the text of the first block with each key.
func textsByKey(blocks []specBlock) map[string]string {
	texts := make(map[string]string, len(blocks))
	for _, block := range slices.Backward(blocks) {
		texts[block.key] = block.text
	}
	return texts
}

// lines returns the lines of a text without the spaces that align its values: a key that
// comes or goes would move them all.
func lines(text string) []string {
	var list []string
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if key, value, found := strings.Cut(line, " = "); found {
			line = strings.TrimRight(key, " ") + " = " + value
		}
		list = append(list, line)
	}
	return list
}

// diffLines writes all lines of both sides, those that they have in common once.
func diffLines(a, b []string) string {
	common := make([][]int, len(a)+1) // length of the longest common part of a[i:] and b[j:]
	for i := range common {
		common[i] = make([]int, len(b)+1)
	}
	for i := len(a) - 1; i >= 0; i-- {
		for j := len(b) - 1; j >= 0; j-- {
			if common[i][j] = max(common[i+1][j], common[i][j+1]); a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	var out strings.Builder
	i, j := 0, 0
	for i < len(a) || j < len(b) {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			out.WriteString("  " + a[i] + "\n")
			i, j = i+1, j+1
		case i < len(a) && (j == len(b) || common[i+1][j] >= common[i][j+1]):
			out.WriteString("- " + a[i] + "\n")
			i++
		default:
			out.WriteString("+ " + b[j] + "\n")
			j++
		}
	}
	return out.String()
}
