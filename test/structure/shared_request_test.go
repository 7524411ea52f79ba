package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestSchedulerChangesNoSharedRequest guards the scheduler's cache. Jobs that ask for the same share one
// eligible.Request, which a Candidate embeds by pointer. So an assignment to c.Set would change other jobs too.
func TestSchedulerChangesNoSharedRequest(t *testing.T) {
	exports := exportsOf(t, "./core/scheduler/...")
	for path := range exports {
		pkg := strings.TrimPrefix(path, module+"/")
		if !within(pkg, "core/scheduler") {
			continue
		}
		files, places := parse(t, filepath.Join(root, pkg))
		for _, at := range sharedWrites(typesOf(t, places, files, exports), files) {
			t.Errorf("%v changes a request that other jobs share: give the candidate a copy", places.Position(at))
		}
	}
}

func TestWritesToASharedRequestAreFound(t *testing.T) {
	const source = `package p
type Request struct { Set int; Need struct{ CPUs int } }
type Candidate struct { *Request; Count int }
func f(c *Candidate, own *Request) {
	c.Set = 1
	c.Need.CPUs++
	c.Request.Set = 1
	*c.Request = *own
	c.Count = c.Set
	c.Request = own
	own.Set = 1
}`
	places := token.NewFileSet()
	file, err := parser.ParseFile(places, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	files := []*ast.File{file}
	var lines []int
	for _, at := range sharedWrites(typesOf(t, places, files, nil), files) {
		lines = append(lines, places.Position(at).Line)
	}
	if diff := cmp.Diff([]int{5, 6, 7, 8}, lines); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}

// sharedWrites returns where the files assign to a part of a Candidate's Request.
func sharedWrites(info *types.Info, files []*ast.File) (found []token.Pos) {
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			var targets []ast.Expr
			switch statement := n.(type) {
			case *ast.AssignStmt:
				targets = statement.Lhs
			case *ast.IncDecStmt:
				targets = []ast.Expr{statement.X}
			}
			for _, target := range targets {
				if isInsideRequest(info, target) {
					found = append(found, target.Pos())
				}
			}
			return true
		})
	}
	return found
}

// isInsideRequest reports whether the path to a target follows a Candidate's pointer to its Request.
func isInsideRequest(info *types.Info, target ast.Expr) bool {
	var parent ast.Expr
	switch e := ast.Unparen(target).(type) {
	case *ast.SelectorExpr:
		isPromoted := startsAtRequest(info, e) && len(info.Selections[e].Index()) > 1
		if isPromoted {
			return true
		}
		parent = e.X
	case *ast.IndexExpr:
		parent = e.X
	case *ast.StarExpr:
		parent = e.X
	default:
		return false
	}
	if selector, ok := ast.Unparen(parent).(*ast.SelectorExpr); ok && startsAtRequest(info, selector) {
		return true
	}
	return isInsideRequest(info, parent)
}

// startsAtRequest reports whether a selector picks the Request of a Candidate, or a field that is promoted from it.
func startsAtRequest(info *types.Info, selector *ast.SelectorExpr) bool {
	selection := info.Selections[selector]
	if selection == nil || selection.Kind() != types.FieldVal {
		return false
	}
	receiver := selection.Recv()
	if pointer, ok := receiver.(*types.Pointer); ok {
		receiver = pointer.Elem()
	}
	named, ok := receiver.(*types.Named)
	if !ok || named.Obj().Name() != "Candidate" {
		return false
	}
	return named.Underlying().(*types.Struct).Field(selection.Index()[0]).Name() == "Request"
}
