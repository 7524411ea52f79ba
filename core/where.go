package core

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// Site holds the attributes of a node that job constraints test.
type Site struct {
	Name     string
	Features []string
}

// Where is a job's node constraints, parsed for repeated evaluation. A nil Where accepts all nodes.
type Where struct {
	constraint Constraint
	listed     []string
	among      hostPatterns // nil: any node
	excluded   hostPatterns
	tmpMiB     uint64
	contiguous bool
	layout     CPULayout
}

// Where returns the node constraints of valid terms, or nil if there are none.
func (t *Terms) Where() *Where {
	if t.Constraint == "" && t.NodeList == "" && t.Exclude == "" && t.TmpMiB == 0 && !t.Contiguous && !t.Layout.Selective() {
		return nil
	}
	w := &Where{tmpMiB: t.TmpMiB, contiguous: t.Contiguous, layout: t.Layout}
	w.constraint, _ = ParseConstraint(t.Constraint)
	if t.NodeList != "" {
		w.listed, _ = ExpandHosts(t.NodeList)
	}
	if t.Exclude != "" {
		w.excluded, _ = parseHosts(t.Exclude)
	}
	return w
}

// ListOffersChoice reports whether the job's node list has more nodes than the job may have. It then runs on any of them.
func (s *JobSpec) ListOffersChoice() bool {
	list := s.On().NodeList
	return list != "" && CountHosts(list) > uint64(s.MostNodes()) && len(s.On().Where().Listed()) > int(s.MostNodes())
}

// Where returns the node constraints of a valid job, or nil if there are none.
func (s *JobSpec) Where() *Where {
	if s.ListOffersChoice() {
		return s.On().WhereAmongListed()
	}
	return s.On().Where()
}

// WhereAmongListed is Where for a node list that offers a choice, and requires none of its nodes.
func (t *Terms) WhereAmongListed() *Where {
	w := t.Where()
	if t.NodeList != "" {
		w.listed = nil
		w.among, _ = parseHosts(t.NodeList)
	}
	return w
}

// Listed returns the job's required nodes.
func (w *Where) Listed() []string {
	if w == nil {
		return nil
	}
	return w.listed
}

// Options returns alternative tests, of which all nodes of the job must pass the same one. Without any, every
// node passes.
func (w *Where) Options() []FeatureTest {
	if w == nil {
		return nil
	}
	return w.constraint.Options
}

// Counts returns the number of nodes that the job needs of each kind.
func (w *Where) Counts() []FeatureCount {
	if w == nil {
		return nil
	}
	return w.constraint.Counted
}

// Contiguous reports whether the job's nodes must be numbered consecutively.
func (w *Where) Contiguous() bool { return w != nil && w.contiguous }

// Lacks reports whether a node has too few sockets, cores or threads, or too little temporary disk space.
func (w *Where) Lacks(features []string) bool {
	if w != nil && !w.layout.fits(features) {
		return true
	}
	if w == nil || w.tmpMiB == 0 {
		return false
	}
	for _, feature := range features {
		if size, told := strings.CutPrefix(feature, LabelTmp+"="); told {
			mib, err := strconv.ParseUint(size, 10, 64)
			return err != nil || mib < w.tmpMiB
		}
	}
	return true
}

// Excludes reports whether a node is excluded, or is none of those that the job chooses from.
func (w *Where) Excludes(node string) bool {
	return w != nil && (w.excluded.has(node) || (w.among != nil && !w.among.has(node)))
}

// Kinds returns the counts toward which a node can count: bit i is set for count i.
func (w *Where) Kinds(features []string) uint {
	kinds := uint(0)
	for i, c := range w.Counts() {
		if c.Test.Match(features) {
			kinds |= 1 << i
		}
	}
	return kinds
}

// Refuses returns an error if the job may not run on this set of nodes.
func (w *Where) Refuses(sites []Site) error {
	if w == nil {
		return nil
	}
	given := make(map[string]struct{}, len(sites))
	for _, site := range sites {
		given[site.Name] = struct{}{}
		if w.Excludes(site.Name) {
			return Refuse(Conflict, "node_excluded", site.Name)
		}
		if !w.layout.fits(site.Features) {
			return Refuse(Conflict, "node_layout_too_small", site.Name, w.layout.Minimum())
		}
		if w.Lacks(site.Features) {
			return Refuse(Conflict, "node_tmp_too_small", site.Name, w.tmpMiB)
		}
	}
	if w.contiguous && !Neighbours(slices.Sorted(maps.Keys(given))) {
		return Refuse(Conflict, "nodes_not_contiguous")
	}
	for _, name := range w.listed {
		if _, ok := given[name]; !ok {
			return Refuse(Conflict, "required_node_missing", name)
		}
	}
	if !w.matches(sites) {
		return Refuse(Conflict, "constraint_unsatisfied")
	}
	return nil
}

func (w *Where) matches(sites []Site) bool {
	choice := NewChoice(uint32(len(sites)), w.constraint.Counted)
	for _, site := range sites {
		if !choice.Take(w.Kinds(site.Features)) {
			return false
		}
	}
	return len(w.constraint.Options) == 0 || slices.ContainsFunc(w.constraint.Options, func(option FeatureTest) bool {
		return !slices.ContainsFunc(sites, func(site Site) bool { return !option.Match(site.Features) })
	})
}

// validateWhere refuses terms that no choice of nodes could meet.
func (s *JobSpec) validateWhere(level uint32) error {
	w := s.On().Where()
	if level >= feature.NodeChoice {
		w = s.Where()
	}
	if listed := len(w.Listed()); listed > int(s.Nodes) {
		return Refuse(Invalid, "node_list_exceeds_count", listed, s.Nodes)
	}
	counted := uint64(0)
	for _, c := range w.Counts() {
		counted += uint64(c.Nodes)
	}
	if counted > uint64(s.Nodes) {
		return Refuse(Invalid, "constraint_exceeds_count", counted, s.Nodes)
	}
	for _, name := range w.Listed() {
		if w.Excludes(name) {
			return Refuse(Invalid, "node_required_and_excluded", name)
		}
	}
	return nil
}
