package config

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// maxExpansion bounds the values that a file's for expressions produce: nested ones grow exponentially.
const maxExpansion = 1_000_000

// overexpands estimates that number without evaluating anything, and returns where it passes the limit.
func overexpands(body *hclsyntax.Body) (at hcl.Range, exceeded bool) {
	e := &expansion{open: []estimate{{}}}
	_ = hclsyntax.Walk(body, e)
	return e.at, e.total > maxExpansion
}

// expansion is the hclsyntax.Walker of overexpands.
type expansion struct {
	open  []estimate // from the root to the current node
	total float64
	at    hcl.Range
}

// estimate is an upper bound of a node's size, in values.
type estimate struct {
	size, largest float64 // of all children, and of the largest
	children      float64

	loop            *hclsyntax.ForExpr
	rounds, element float64 // of its collection: length, and size of an element
}

// Enter implements hclsyntax.Walker.
func (e *expansion) Enter(node hclsyntax.Node) hcl.Diagnostics {
	loop, _ := node.(*hclsyntax.ForExpr)
	e.open = append(e.open, estimate{loop: loop})
	return nil
}

// Exit implements hclsyntax.Walker.
func (e *expansion) Exit(node hclsyntax.Node) hcl.Diagnostics {
	own := e.open[len(e.open)-1]
	e.open = e.open[:len(e.open)-1]
	size := 1 + own.size
	rounds, element := size, size
	switch node := node.(type) {
	case *hclsyntax.LiteralValueExpr:
		size += float64((node.SrcRange.End.Byte - node.SrcRange.Start.Byte) / 64)
	case *hclsyntax.TupleConsExpr, *hclsyntax.ObjectConsExpr:
		rounds, element = max(own.children, 1), own.largest
	case *hclsyntax.ScopeTraversalExpr:
		size = e.variable(node.Traversal)
		rounds, element = size, size
	case *hclsyntax.ForExpr:
		size, rounds = size*own.rounds, own.rounds
		if e.total <= maxExpansion {
			e.total, e.at = e.total+size, node.Range()
		}
	}
	parent := &e.open[len(e.open)-1]
	if parent.children++; parent.loop != nil && parent.children == 1 {
		parent.rounds, parent.element = rounds, element
	} else {
		parent.size, parent.largest = parent.size+size, max(parent.largest, size)
	}
	return nil
}

// variable returns the size of a variable's value.
func (e *expansion) variable(path hcl.Traversal) float64 {
	name := path.RootName()
	for i := len(e.open) - 1; i >= 0; i-- {
		if o := &e.open[i]; o.loop != nil && o.children > 0 && (o.loop.ValVar == name || o.loop.KeyVar == name) {
			return max(o.element, 1)
		}
	}
	if name == "env" && len(path) == 1 {
		return 100 // a typical environment
	}
	return 1
}
