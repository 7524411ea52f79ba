package planted

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// switches is compiled into the package. Each function gives a condition's value, or the faulty one if its fault is
// active. It also marks the fault as reached where the two differ, in a file that the test shares with its runner.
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
func plantedFalse(id int, c bool) bool { return c && !planted(id) }
func plantedTrue(id int, c bool) bool { return c || planted(id) }
func plantedLess[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && planted(id) }
func plantedMore[T cmp.Ordered](id int, a, b T) bool { return a > b || a == b && planted(id) }
func plantedAtMost[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && !planted(id) }
func plantedAtLeast[T cmp.Ordered](id int, a, b T) bool { return a > b || a == b && !planted(id) }
`

var (
	dropped = map[token.Token]string{token.LAND: "True", token.LOR: "False"}
	moved   = map[token.Token]string{token.LSS: "Less", token.GTR: "More", token.LEQ: "AtMost", token.GEQ: "AtLeast"}
)

// edit replaces a range of a file's bytes. At one offset, calls close from the inside and open from the outside.
type edit struct {
	from, to, order int
	text            string
}

// instrumented is a package with a switch for every fault: a condition, or a part of one, is dropped, or a bound moves.
type instrumented struct {
	name   string
	faults []string // the first has the ID 1
}

// add returns a file with its switches.
func (p *instrumented) add(t *testing.T, path string, source []byte) []byte {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.ParseComments)
	must(t, err)
	if ast.IsGenerated(file) {
		return source
	}
	p.name = file.Name.Name
	offset := func(at token.Pos) int { return files.Position(at).Offset }
	var edits []edit
	wrap := func(e ast.Expr, function, effect string) {
		from, to, id := offset(e.Pos()), offset(e.End()), len(p.faults)+1
		text := strings.Join(strings.Fields(string(source[from:to])), " ")
		p.faults = append(p.faults, fmt.Sprintf("%s/%s:%d: %s: %.120s", p.name, filepath.Base(path), files.Position(e.Pos()).Line, effect, text))
		edits = append(edits, edit{from, from, id, fmt.Sprintf("planted%s(%d, ", function, id)}, edit{to, to, -id, ")"})
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.GenDecl:
			return n.Tok != token.CONST
		case *ast.IfStmt:
			wrap(n.Cond, "False", "always False")
		case *ast.BinaryExpr:
			if value := dropped[n.Op]; value != "" {
				wrap(n.X, value, "always "+value)
				wrap(n.Y, value, "always "+value)
			} else if moved[n.Op] != "" {
				wrap(n, moved[n.Op], "other bound")
				edits = append(edits, edit{offset(n.OpPos), offset(n.OpPos) + len(n.Op.String()), 0, ","})
			}
		}
		return true
	})
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.order-b.order) })
	var changed []byte
	done := 0
	for _, e := range edits {
		changed, done = append(append(changed, source[done:e.from]...), e.text...), e.to
	}
	return append(changed, source[done:]...)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEachConditionGetsItsSwitches(t *testing.T) {
	const head = "package p\nconst k = 1 < 2\nfunc f() { if "
	var p instrumented
	got := string(p.add(t, "p.go", []byte(head+"a < b && c {} }")))
	if want := head + "plantedFalse(1, plantedTrue(2, plantedLess(4, a , b)) && plantedTrue(3, c)) {} }"; got != want || len(p.faults) != 4 {
		t.Errorf("got %d faults in %q, want 4 in %q", len(p.faults), got, want)
	}
}
