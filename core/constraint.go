package core

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// Constraint is a parsed --constraint expression on node features: "a&b", "a|b" or "a&(b|c)"; "[a|b]", for
// which all nodes must have the same one; or "a*2&b*4", which counts nodes. The zero value matches all nodes.
type Constraint struct {
	// Options are alternative tests. All nodes of a job must pass the same one.
	Options []FeatureTest
	// Counted holds tests that only a number of the nodes must pass. Each node counts toward only one of
	// them.
	Counted []FeatureCount
}

// FeatureCount is a test and the number of nodes that must pass it.
type FeatureCount struct {
	Test  FeatureTest
	Nodes uint32 // at least 1
}

// FeatureTest tests one node, which must have all the features in at least one element of Any.
type FeatureTest struct{ Any [][]string }

// Match reports whether a node with these features passes.
func (t FeatureTest) Match(features []string) bool {
	return len(t.Any) == 0 || slices.ContainsFunc(t.Any, func(all []string) bool {
		return !slices.ContainsFunc(all, func(feature string) bool { return !slices.Contains(features, feature) })
	})
}

// maxCounts bounds the kinds of which so many nodes are asked for: a Choice looks at every
// set of them.
const maxCounts = 8

// maxConstraint bounds how many combinations an expression may stand for.
const maxConstraint = 64

// ParseConstraint parses a constraint. As in Slurm, & and | have equal precedence and associate to the left;
// parentheses group, and a comma stands for &.
func ParseConstraint(text string) (Constraint, error) {
	return parseConstraintAt(text, feature.SlurmFeatures)
}

func parseConstraintAt(text string, level uint32) (Constraint, error) {
	if text == "" {
		return Constraint{}, nil
	}
	p := &constraintParser{text: text, rest: text, level: level}
	if level >= feature.SlurmFeatures {
		p.rest = strings.ReplaceAll(text, ",", "&")
	}
	c := p.expression()
	if p.err == nil && p.rest != "" {
		p.fail("constraint_unexpected", p.rest[:1])
	}
	if p.err != nil {
		return Constraint{}, p.err
	}
	return c, nil
}

// JoinConstraints returns the conjunction of two constraints. Either may be empty.
func JoinConstraints(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return "(" + a + ")&(" + b + ")"
}

type constraintParser struct {
	text, rest string
	depth      int
	level      uint32
	err        error // the first
}

func (p *constraintParser) fail(code Code, operands ...any) {
	if p.err == nil {
		p.err = Refuse(Invalid, "constraint_invalid", p.text, NewMessage(code, operands...))
	}
}

// take removes one of the characters from the front of what is left, or returns 0.
func (p *constraintParser) take(of string) byte {
	if p.rest == "" || strings.IndexByte(of, p.rest[0]) < 0 {
		return 0
	}
	c := p.rest[0]
	p.rest = p.rest[1:]
	return c
}

func (p *constraintParser) expression() Constraint {
	left := p.operand()
	for p.err == nil {
		operator := p.take("&|")
		if operator == 0 {
			break
		}
		left = p.join(operator, left, p.operand())
	}
	return left
}

func (p *constraintParser) operand() Constraint {
	if p.depth++; p.depth > maxConstraint {
		p.fail("constraint_too_deep")
		return Constraint{}
	}
	defer func() { p.depth-- }()
	var c Constraint
	switch {
	case p.take("(") != 0:
		c = p.expression()
		if p.err == nil && p.take(")") == 0 {
			p.fail("constraint_parenthesis_open")
		}
	case p.take("[") != 0:
		return p.matching()
	default:
		end := strings.IndexAny(p.rest, "&|()[]*")
		if end < 0 {
			end = len(p.rest)
		}
		name := p.rest[:end]
		p.rest = p.rest[end:]
		if !isFeatureAt(name, p.level) {
			p.fail("constraint_feature_invalid", name)
		}
		c = Constraint{Options: []FeatureTest{{Any: [][]string{{name}}}}}
	}
	return p.counted(c)
}

// counted reads *COUNT behind an operand, if it is there.
func (p *constraintParser) counted(c Constraint) Constraint {
	if p.err != nil || p.take("*") == 0 {
		return c
	}
	end := strings.IndexFunc(p.rest, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(p.rest)
	}
	nodes, err := strconv.ParseUint(p.rest[:end], 10, 32)
	p.rest = p.rest[end:]
	if err != nil || nodes == 0 || nodes > MaxNodesPerJob || len(c.Options) != 1 {
		p.fail("constraint_count_missing")
		return c
	}
	return Constraint{Counted: []FeatureCount{{c.Options[0], uint32(nodes)}}}
}

// matching reads what stands in brackets: alternatives of which all nodes have one, or
// counts.
func (p *constraintParser) matching() Constraint {
	all := p.operand()
	for p.err == nil {
		operator := p.take("&|")
		if operator == 0 {
			break
		}
		next := p.operand()
		switch {
		case operator == '&' || len(next.Counted) > 0:
			all = p.join(operator, all, next)
		default:
			all.Options = append(all.Options, next.Options...)
		}
	}
	if p.err == nil && p.take("]") == 0 {
		p.fail("constraint_bracket_open")
	}
	return all
}

// join combines two parts. Only plain tests can be alternatives of each other.
func (p *constraintParser) join(operator byte, a, b Constraint) Constraint {
	if len(a.Counted)+len(b.Counted) > 0 {
		if operator == '|' || len(a.Options)+len(b.Options) > 0 {
			p.fail("constraint_counts_joined")
		}
		if len(a.Counted)+len(b.Counted) > maxCounts {
			p.fail("constraint_counts_too_many", maxCounts)
			return a
		}
		return Constraint{Counted: append(a.Counted, b.Counted...)}
	}
	if operator == '|' {
		if len(a.Options) != 1 || len(b.Options) != 1 {
			p.fail("constraint_brackets_joined")
			return a
		}
		return Constraint{Options: []FeatureTest{{Any: p.bound(append(slices.Clone(a.Options[0].Any), b.Options[0].Any...))}}}
	}
	var both Constraint
	for _, x := range a.Options {
		for _, y := range b.Options {
			var any [][]string
			for _, s := range x.Any {
				for _, t := range y.Any {
					any = append(any, append(slices.Clone(s), t...))
				}
			}
			both.Options = append(both.Options, FeatureTest{Any: p.bound(any)})
		}
	}
	if len(both.Options) > maxConstraint {
		p.fail("constraint_combinations_too_many", maxConstraint)
	}
	return both
}

func (p *constraintParser) bound(any [][]string) [][]string {
	if len(any) > maxConstraint {
		p.fail("constraint_combinations_too_many", maxConstraint)
		return nil
	}
	return any
}

// isFeatureAt reports whether s can be a feature of a node, such as GPU_MEM:32GB.
func isFeatureAt(s string, level uint32) bool {
	if level >= feature.SlurmFeatures {
		s = strings.Map(func(r rune) rune {
			switch r {
			case ':', '+', '%', '#', '~', '^', '<', '>', '?', ';', '$', '{', '}':
				return '_'
			}
			return r
		}, s)
	}
	return isFeature(s)
}

// isFeature reports whether s is a feature at every level: a word, or a label as NAME=VALUE.
func isFeature(s string) bool {
	name, value, labelled := strings.Cut(s, "=")
	return isWord(name) && (!labelled || isWord(value))
}
