package match

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/format"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// constraintKey is the options of a job that restrict its nodes, as the user wrote them.
type constraintKey struct {
	features, nodeList, exclude string

	tmpMiB     uint64
	contiguous bool
	choice     bool           // see core.JobSpec.ListOffersChoice
	layout     core.CPULayout // only if it rules out nodes
}

func constraintKeyOf(job *core.JobSpec) constraintKey {
	t := job.On()
	key := constraintKey{
		features: t.Constraint, nodeList: t.NodeList, exclude: t.Exclude, tmpMiB: t.TmpMiB, contiguous: t.Contiguous,
		choice: job.ListOffersChoice(),
	}
	if t.Layout.Selective() {
		key.layout = t.Layout
	}
	return key
}

// String returns a phrase to follow the name of a set of nodes, or "" for no constraint.
func (k constraintKey) String() string {
	var b strings.Builder
	for _, part := range []struct{ word, text string }{
		{" with ", k.features}, {" among ", k.nodeList}, {" without ", k.exclude},
	} {
		if part.text != "" {
			b.WriteString(part.word + format.Shorten(part.text, maxQuotedBytes))
		}
	}
	if k.tmpMiB > 0 {
		fmt.Fprintf(&b, " with %d MiB for temporary files", k.tmpMiB)
	}
	if k.layout.Selective() {
		b.WriteString(" with " + k.layout.Minimum())
	}
	if k.contiguous {
		b.WriteString(" with contiguous names")
	}
	return b.String()
}

// constraint is a parsed constraintKey. A nil constraint allows every node.
type constraint struct {
	*core.Where
	listed inventory.Set // the nodes of --nodelist
}

// couplesNodes reports whether the choice of one node restricts the others.
func (c *constraint) couplesNodes() bool {
	return c != nil && (c.Contiguous() || len(c.Options()) > 1 || len(c.Counts()) > 0 || len(c.Listed()) > 0)
}

// constraints caches parsed constraints and the nodes' features.
type constraints struct {
	nodes    *inventory.Table
	lookup   func(*core.Node) []string
	known    map[constraintKey]*constraint
	features [][]string // by row, filled on demand
}

func (cs *constraints) parse(key constraintKey) *constraint {
	c := cs.known[key]
	if c != nil || key == (constraintKey{}) {
		return c
	}
	terms := core.Terms{
		Constraint: key.features, NodeList: key.nodeList, Exclude: key.exclude, TmpMiB: key.tmpMiB,
		Contiguous: key.contiguous, Layout: key.layout,
	}
	c = &constraint{terms.Where(), cs.nodes.NewSet()}
	if key.choice {
		c.Where = terms.WhereAmongListed()
	}
	for _, name := range c.Listed() {
		if row, known := cs.nodes.Rows[name]; known {
			c.listed.Insert(int(row))
		}
	}
	cs.known[key] = c
	return c
}

func (cs *constraints) featuresOf(row int) []string {
	if cs.features == nil {
		cs.features = make([][]string, len(cs.nodes.List))
	}
	if cs.features[row] == nil {
		cs.features[row] = cs.lookup(cs.nodes.List[row])
	}
	return cs.features[row]
}

// allows reports whether a node, taken alone, meets a constraint. Matcher.choose handles the conditions on several.
func (cs *constraints) allows(c *constraint, row int) bool {
	if c == nil {
		return true
	}
	if c.Excludes(cs.nodes.List[row].Name) || c.Lacks(cs.featuresOf(row)) {
		return false
	}
	options := c.Options()
	for i := range options {
		if options[i].Match(cs.featuresOf(row)) {
			return true
		}
	}
	return len(options) == 0
}
