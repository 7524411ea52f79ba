package scheduler

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// asked is what a job's own terms say about where it runs, as it was written.
type asked struct {
	constraint, nodeList, exclude string

	tmpMiB     uint64
	contiguous bool
	layout     core.CPULayout // only if it rules out nodes
}

func askedBy(t *core.Terms) asked {
	a := asked{t.Constraint, t.NodeList, t.Exclude, t.TmpMiB, t.Contiguous, core.CPULayout{}}
	if t.Layout.Selective() {
		a.layout = t.Layout
	}
	return a
}

// String names it in a sentence, behind a set of nodes; empty: nothing is asked.
func (a asked) String() string {
	var b strings.Builder
	for _, part := range []struct{ word, text string }{
		{" with ", a.constraint}, {" among ", a.nodeList}, {" without ", a.exclude},
	} {
		if part.text != "" {
			b.WriteString(part.word + quoted(part.text))
		}
	}
	if a.tmpMiB > 0 {
		fmt.Fprintf(&b, " with %d MiB for temporary files", a.tmpMiB)
	}
	if a.layout.Selective() {
		b.WriteString(" with " + a.layout.Minimum())
	}
	if a.contiguous {
		b.WriteString(" with contiguous names")
	}
	return b.String()
}

// site is what was asked, made ready for one picture.
type site struct {
	where  *core.Where
	listed []bool // by row; nil: none is
}

// sites knows what jobs' terms mean for the nodes of a picture, once for each distinct
// combination.
type sites struct {
	nodes    []*core.Node
	features func(*core.Node) []string
	known    map[asked]*site
	ofRow    [][]string // features by row, as far as somebody asked
}

func (s *sites) reset(nodes []*core.Node, features func(*core.Node) []string) {
	s.nodes, s.features = nodes, features
	clear(s.known)
	s.ofRow = nil
}

// of returns the site of what was asked; nil asks for nothing.
func (s *sites) of(a asked) *site {
	if a == (asked{}) {
		return nil
	}
	known := s.known[a]
	if known != nil {
		return known
	}
	terms := core.Terms{
		Constraint: a.constraint, NodeList: a.nodeList, Exclude: a.exclude, TmpMiB: a.tmpMiB, Contiguous: a.contiguous,
		Layout: a.layout,
	}
	known = &site{where: terms.Where()}
	if names := known.where.Listed(); len(names) > 0 {
		set := make(map[string]struct{}, len(names))
		for _, name := range names {
			set[name] = struct{}{}
		}
		known.listed = make([]bool, len(s.nodes))
		for row, node := range s.nodes {
			_, known.listed[row] = set[node.Name]
		}
	}
	if s.known == nil {
		s.known = map[asked]*site{}
	}
	s.known[a] = known
	return known
}

// featuresOf returns what jobs can ask for of the node of a row.
func (s *sites) featuresOf(row int) []string {
	if s.ofRow == nil {
		s.ofRow = make([][]string, len(s.nodes))
	}
	if s.ofRow[row] == nil {
		s.ofRow[row] = s.features(s.nodes[row])
	}
	return s.ofRow[row]
}

// lets reports whether one node by itself may be among those of a job. Which of several
// options holds for all of them, and how many of a kind there must be, is another matter.
func (s *sites) lets(at *site, row int) bool {
	if at == nil {
		return true
	}
	if at.where.Excludes(s.nodes[row].Name) || at.where.Lacks(s.featuresOf(row)) {
		return false
	}
	options := at.where.Options()
	for i := range options {
		if options[i].Match(s.featuresOf(row)) {
			return true
		}
	}
	return len(options) == 0
}
