package planted

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// switches is compiled into the package. Each function gives a value, or the faulty one if its fault is active. It also
// marks the fault as reached where the two can differ, in a file that the test shares with its runner.
const switches = `package %s

import ("cmp"; "os"; "strconv"; "syscall")

var plantedFault, _ = strconv.Atoi(os.Getenv("PLANTED_FAULT"))

var plantedMarks = func() []byte {
	if file, err := os.OpenFile(os.Getenv("PLANTED_MARKS"), os.O_RDWR, 0); err == nil {
		defer file.Close()
		marks, _ := syscall.Mmap(int(file.Fd()), 0, %[2]d, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
		return marks
	}
	return make([]byte, %[2]d)
}()

func planted(id int) bool { plantedMarks[id] = 1; return plantedFault == id }
func plantedFalse[B ~bool](id int, c B) B { return c && B(!planted(id)) }
func plantedTrue[B ~bool](id int, c B) B { return c || B(planted(id)) }
func plantedLess[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && planted(id) }
func plantedMore[T cmp.Ordered](id int, a, b T) bool { return a > b || a == b && planted(id) }
func plantedAtMost[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && !planted(id) }
func plantedAtLeast[T cmp.Ordered](id int, a, b T) bool { return a > b || a == b && !planted(id) }
func plantedMin[T cmp.Ordered](id int, a, b T) T { if b < a && !planted(id) { return b }; return a }
func plantedMax[T cmp.Ordered](id int, a, b T) T { if b > a && !planted(id) { return b }; return a }
func plantedZero[T any](id int, v T) (zero T) { if planted(id) { return zero }; return v }
`

var (
	dropped = map[token.Token]string{token.LAND: "True", token.LOR: "False"}
	moved   = map[token.Token]string{token.LSS: "Less", token.GTR: "More", token.LEQ: "AtMost", token.GEQ: "AtLeast"}
	bounds  = map[string]string{"min": "Min", "max": "Max"}

	// keptCalls matches the calls that are never dropped: a function may have to end with panic, and tests need not
	// read the log.
	keptCalls = regexp.MustCompile(`^panic$|\.(Trace|Debug|Info|Warn|Error)$`)
)

// fault is one switch. Its ID is its position in the list of all, from 1.
type fault struct {
	id     int
	file   string // in the repository
	line   int
	effect string
}

func (f fault) dir() string    { return path.Dir(f.file) }
func (f fault) String() string { return fmt.Sprintf("%s:%d: %s", f.file, f.line, f.effect) }

// edit replaces a range of a file's bytes. At one offset, switches close from the inside and open from the outside.
type edit struct {
	from, to, order int
	text            string
}

// instrumenter adds a switch for every fault in the chosen lines of one file:
//
//   - a condition, or a part of one, is dropped
//   - the bound of a comparison moves, or min or max returns its first argument
//   - an assignment, a call or a send is dropped
//   - a field of a struct literal is zero
type instrumenter struct {
	pkg    *packages.Package
	file   *ast.File
	name   string // in the repository
	chosen changes
	faults []fault // also those of the earlier files

	source     []byte
	edits      []edit
	statements map[ast.Stmt]bool // that stand in a block, and so can be put in an if
}

// run returns the file with its switches.
func (in *instrumenter) run(t *testing.T) []byte {
	var err error
	in.source, err = os.ReadFile(in.pkg.Fset.File(in.file.Pos()).Name())
	must(t, err)
	in.statements = map[ast.Stmt]bool{}
	ast.Inspect(in.file, in.visit)

	slices.SortFunc(in.edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.order-b.order) })
	var changed []byte
	done := 0
	for _, e := range in.edits {
		changed = append(changed, in.source[done:e.from]...)
		changed = append(changed, e.text...)
		done = e.to
	}
	return append(changed, in.source[done:]...)
}

func (in *instrumenter) visit(node ast.Node) bool {
	if e, ok := node.(ast.Expr); ok && in.pkg.TypesInfo.Types[e].Value != nil {
		return false // it may have to stay constant
	}
	if s, ok := node.(ast.Stmt); ok && in.statements[s] && in.canDrop(s) {
		in.wrap(s, "dropped", "if !planted(%d) { ", " }")
	}
	switch n := node.(type) {
	case *ast.BlockStmt:
		in.noteStatements(n.List)
	case *ast.CaseClause:
		in.noteStatements(n.Body)
	case *ast.CommClause:
		in.noteStatements(n.Body)
	case *ast.IfStmt:
		in.wrap(n.Cond, "always false", "plantedFalse(%d, ", ")")
	case *ast.BinaryExpr:
		in.visitOperator(n)
	case *ast.CallExpr:
		in.visitCall(n)
	case *ast.CompositeLit:
		in.visitLiteral(n)
	}
	return true
}

func (in *instrumenter) noteStatements(list []ast.Stmt) {
	for _, s := range list {
		in.statements[s] = true
	}
}

func (in *instrumenter) canDrop(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.ExprStmt:
		call, isCall := s.X.(*ast.CallExpr)
		return !isCall || !keptCalls.MatchString(in.text(call.Fun))
	case *ast.IncDecStmt, *ast.SendStmt:
		return true
	}
	return false
}

func (in *instrumenter) visitOperator(n *ast.BinaryExpr) {
	if value := dropped[n.Op]; value != "" {
		for _, operand := range []ast.Expr{n.X, n.Y} {
			in.wrap(operand, "always "+strings.ToLower(value), "planted"+value+"(%d, ", ")")
		}
	}
	if function := moved[n.Op]; function != "" && in.wrap(n, "other bound", "planted"+function+"(%d, ", ")") {
		at := in.offset(n.OpPos)
		in.edits = append(in.edits, edit{from: at, to: at + len(n.Op.String()), text: ","})
	}
}

func (in *instrumenter) visitCall(n *ast.CallExpr) {
	function := bounds[in.text(n.Fun)]
	if function == "" || len(n.Args) != 2 || !in.pkg.TypesInfo.Types[n.Fun].IsBuiltin() {
		return
	}
	if id := in.add(n, "only the first argument"); id != 0 {
		text := fmt.Sprintf("planted%s(%d, ", function, id)
		in.edits = append(in.edits, edit{from: in.offset(n.Pos()), to: in.offset(n.Lparen) + 1, order: id, text: text})
	}
}

func (in *instrumenter) visitLiteral(n *ast.CompositeLit) {
	literal := in.pkg.TypesInfo.TypeOf(n).Underlying()
	if pointer, elided := literal.(*types.Pointer); elided {
		literal = pointer.Elem().Underlying()
	}
	if _, isStruct := literal.(*types.Struct); !isStruct {
		return
	}
	for _, value := range n.Elts {
		effect := "zero"
		if keyed, ok := value.(*ast.KeyValueExpr); ok {
			value, effect = keyed.Value, in.text(keyed.Key)+" zero"
		}
		if function := in.zeroFunction(value); function != "" {
			in.wrap(value, effect, function+"(%d, ", ")")
		}
	}
}

// zeroFunction returns the function that makes a value zero and keeps its type, or "" if there is no need or no way.
func (in *instrumenter) zeroFunction(value ast.Expr) string {
	known := in.pkg.TypesInfo.Types[value]
	if _, isFunction := known.Type.Underlying().(*types.Signature); isFunction || known.IsNil() {
		return ""
	}
	if known.Value != nil && isZero(known.Value) {
		return ""
	}
	if _, mayBeUntyped := known.Type.Underlying().(*types.Basic); !mayBeUntyped {
		return "plantedZero"
	}
	imported := true
	name := types.TypeString(known.Type, func(p *types.Package) string {
		if p == in.pkg.Types {
			return ""
		}
		_, object := in.pkg.Types.Scope().Innermost(value.Pos()).LookupParent(p.Name(), value.Pos())
		local, isPackage := object.(*types.PkgName)
		imported = isPackage && local.Imported() == p
		return p.Name()
	})
	if named, ok := known.Type.(*types.Named); ok && named.Obj().Pkg() != in.pkg.Types && !named.Obj().Exported() {
		return ""
	}
	if !imported {
		return ""
	}
	return "plantedZero[" + name + "]"
}

func isZero(v constant.Value) bool {
	return slices.Contains([]string{"false", `""`, "0"}, v.ExactString())
}

// wrap puts a node between two texts, if it is in the chosen lines. The first has a verb for the fault's ID.
func (in *instrumenter) wrap(node ast.Node, effect, before, after string) bool {
	id := in.add(node, effect)
	if id == 0 {
		return false
	}
	from, to := in.offset(node.Pos()), in.offset(node.End())
	in.edits = append(in.edits,
		edit{from: from, to: from, order: id, text: fmt.Sprintf(before, id)},
		edit{from: to, to: to, order: -id, text: after})
	return true
}

// add returns the ID of a new fault, or 0 if the node is outside the chosen lines.
func (in *instrumenter) add(node ast.Node, effect string) (id int) {
	lines := span{First: in.pkg.Fset.Position(node.Pos()).Line, Last: in.pkg.Fset.Position(node.End()).Line}
	if !in.chosen.overlap(in.name, lines) {
		return 0
	}
	id = len(in.faults) + 1
	effect = fmt.Sprintf("%s: %.100s", effect, strings.Join(strings.Fields(in.text(node)), " "))
	in.faults = append(in.faults, fault{id: id, file: in.name, line: lines.First, effect: effect})
	return id
}

func (in *instrumenter) offset(at token.Pos) int { return in.pkg.Fset.Position(at).Offset }

func (in *instrumenter) text(node ast.Node) string {
	return string(in.source[in.offset(node.Pos()):in.offset(node.End())])
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
