// Package planted measures how many planted faults the tests of a package catch: make test-planted.
package planted

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	directory = flag.String("package", "", "plant faults in this `directory` of the repository")
	seed      = flag.Uint64("seed", 0, "of the sample; 0 draws one")
	count     = flag.Int("faults", 100, "size of the sample")
)

// wantedPercent of the sample must be caught. Some of the rest have no effect, which only reading can tell.
const wantedPercent = 90

// fault replaces a range of a file's bytes.
type fault struct {
	at   token.Position
	end  int
	text string
}

// faultsIn returns every fault that can be planted in a file: a condition, or a part of one, is dropped, or a bound moves.
// The dropped code stays behind a constant, so that the file still compiles.
func faultsIn(t *testing.T, path string, source []byte) (faults []fault) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	if ast.IsGenerated(file) {
		return nil
	}
	wrap := func(e ast.Expr, format string) {
		at, end := files.Position(e.Pos()), files.Position(e.End()).Offset
		faults = append(faults, fault{at, end, fmt.Sprintf(format, source[at.Offset:end])})
	}
	neutral := map[token.Token]string{token.LAND: "(true || %s)", token.LOR: "(false && (%s))"}
	moved := map[token.Token]string{token.LSS: "<=", token.LEQ: "<", token.GTR: ">=", token.GEQ: ">"}
	ast.Inspect(file, func(node ast.Node) bool {
		if n, ok := node.(*ast.IfStmt); ok {
			wrap(n.Cond, "(false && (%s))")
		}
		if n, ok := node.(*ast.BinaryExpr); ok && neutral[n.Op] != "" {
			wrap(n.X, neutral[n.Op])
			wrap(n.Y, neutral[n.Op])
		} else if ok && moved[n.Op] != "" {
			at := files.Position(n.OpPos)
			faults = append(faults, fault{at, at.Offset + len(n.Op.String()), moved[n.Op]})
		}
		return true
	})
	return faults
}

func (f fault) in(source []byte) []byte {
	return slices.Concat(source[:f.at.Offset], []byte(f.text), source[f.end:])
}

func TestKindsOfFaults(t *testing.T) {
	const head = "package p\nfunc f() { "
	source := []byte(head + "if a < b && c {} }")
	var got []string
	for _, f := range faultsIn(t, "p.go", source) {
		got = append(got, strings.TrimSuffix(strings.TrimPrefix(string(f.in(source)), head+"if "), " {} }"))
	}
	if want := []string{"(false && (a < b && c))", "(true || a < b) && c", "a < b && (true || c)", "a <= b && c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// passes runs the package's tests with some files replaced.
func passes(t *testing.T, replaced map[string]string, patience time.Duration) bool {
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	path := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(path, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "go", "test", "-C", "../..", "-vet=off", "-count=1", "-failfast", "-overlay", path,
		"-timeout", patience.String(), "./"+*directory).CombinedOutput()
	if strings.Contains(string(out), "[build failed]") {
		t.Fatalf("%s", out)
	}
	return err == nil
}

func TestPlantedFaultsAreCaught(t *testing.T) {
	if *directory == "" {
		testenv.Optional(t, "-package: run make test-planted")
	}
	root, _ := filepath.Abs("../..")
	paths, _ := filepath.Glob(filepath.Join(root, *directory, "*.go"))
	sources := map[string][]byte{}
	var faults []fault
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		sources[path], faults = source, append(faults, faultsIn(t, path, source)...)
	}
	began := time.Now()
	if len(faults) == 0 || !passes(t, nil, time.Hour) {
		t.Fatalf("%s has no conditions, or its tests fail without a fault", *directory)
	}
	patience := 3*time.Since(began) + 10*time.Second
	for *seed == 0 {
		*seed = rand.Uint64N(1e6)
	}
	caught, sample := 0, rand.New(rand.NewPCG(*seed, 0)).Perm(len(faults))[:min(*count, len(faults))]
	for _, i := range sample {
		f, copied := faults[i], filepath.Join(t.TempDir(), "fault.go")
		if err := os.WriteFile(copied, f.in(sources[f.at.Filename]), 0o600); err != nil {
			t.Fatal(err)
		}
		if passes(t, map[string]string{f.at.Filename: copied}, patience) {
			t.Logf("survived: %s:%d:%d: %.120s", filepath.Base(f.at.Filename), f.at.Line, f.at.Column, f.text)
		} else {
			caught++
		}
	}
	if t.Logf("%s, seed %d: caught %d of %d", *directory, *seed, caught, len(sample)); 100*caught < wantedPercent*len(sample) {
		t.Errorf("fewer than %d%% were caught: add tests for the survivors that have an effect", wantedPercent)
	}
}
