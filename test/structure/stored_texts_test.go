package structure

import (
	"flag"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "list the stored texts of an unreleased feature level again")

// textsFile lists the texts that Apply can store at a feature level. The lists begin with level 4.
const textsFile = "core/state/testdata/texts-%d.txt"

// foreignErrors starts a line that names a function of another module. Apply may stop calling it at any level.
const foreignErrors = "errors of "

// texts maps each line of a list to one place in the source.
type texts map[string]token.Position

// levelOfCodes is the first feature level that adds no sentence to its list, only codes and other single words.
const levelOfCodes = 6

// TestStoredTextsArePinned guards the strings in the replicated state. The digest covers them, so a controller that
// words one differently diverges during a rolling upgrade, or when it replays an older log.
func TestStoredTextsArePinned(t *testing.T) {
	const state = module + "/core/state"
	places := token.NewFileSet()
	p := newProgram(t, places, state, func(path string) []*ast.File {
		if dir, ours := strings.CutPrefix(path, module+"/"); ours {
			return parseInto(t, places, filepath.Join(root, dir))
		}
		return nil
	}, exportsOf(t, "./core/state"))
	level, _ := constant.Int64Val(p.packages[module+"/core/wire"].Scope().Lookup("FeatureLevel").(*types.Const).Val())
	found := p.storedTexts(p.method(state, "Store", "Apply"))
	for _, problem := range checkTexts(t, root, int(level), found, *update) {
		t.Error(problem)
	}
}

// checkTexts compares the texts in the source with the lists below dir. A level is released once core/wire has frozen
// its commands. With rewrite, it first writes the list of the current level, unless that is released.
func checkTexts(t *testing.T, dir string, current int, found texts, rewrite bool) (problems []string) {
	t.Helper()
	frozen, _ := os.ReadFile(filepath.Join(dir, "core/sentences_released.txt")) // the rules' own test has none
	sentences := string(frozen)
	var earlier []string
	for level := 4; level <= current; level++ {
		file := fmt.Sprintf(textsFile, level)
		_, err := os.Stat(filepath.Join(dir, fmt.Sprintf("core/wire/levels/%d.txt", level)))
		released := err == nil
		missing := fmt.Sprintf("restore it: controllers at level %d store it", level)
		added := fmt.Sprintf("level %d is released. See \"Refusals and stored texts\" in docs/development.md", level)
		if !released {
			added = fmt.Sprintf("check that it is stored only from level %d on, then run: go test ./test/structure -update", level)
			missing = "run: go test ./test/structure -update"
		}
		if rewrite && !released {
			writeList(t, filepath.Join(dir, file), slices.Sorted(maps.Keys(found))...)
		}
		content, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return append(problems, fmt.Sprintf("%v: %s", err, missing))
		}
		listed := strings.Split(strings.TrimSuffix(string(content), "\n"), "\n")
		for _, text := range listed {
			if _, kept := found[text]; !kept && !strings.HasPrefix(text, foreignErrors) && !isPartOf(sentences, text) {
				problems = append(problems, fmt.Sprintf("%s lists %s, which was reworded or removed; %s", file, text, missing))
			}
		}
		for _, text := range slices.Sorted(maps.Keys(found)) {
			if level == current && !slices.Contains(listed, text) {
				problems = append(problems, fmt.Sprintf("%v: Apply can store %s, which is not in %s; %s", found[text], text, file, added))
			}
			if level == current && level >= levelOfCodes && strings.Contains(text, " ") && text[0] == '"' && !slices.Contains(earlier, text) {
				problems = append(problems, fmt.Sprintf("%v: Apply can store the new text %s: give it a code in core/sentences.txt", found[text], text))
			}
		}
		earlier = listed
	}
	return problems
}

var formatVerb = regexp.MustCompile(`%(\[\d\])?(\.\d+)?[a-z]`)

// isPartOf reports whether a listed text has become a part of one of the released sentences, which cannot change.
func isPartOf(sentences, listed string) bool {
	text, _ := strconv.Unquote(listed)
	words := formatVerb.Split(text, -1)
	for line := range strings.Lines(sentences) {
		_, rest, found := strings.Cut(line, "\t")
		for i := 0; found && i < len(words); i++ {
			_, rest, found = strings.Cut(rest, words[i])
		}
		if found {
			return true
		}
	}
	return false
}

func writeList(t *testing.T, path string, lines ...string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// neverStored matches the functions whose arguments and errors cannot end up in the state: those that stop the
// replica, name a table or an index, or only search a string.
var neverStored = regexp.MustCompile(`/state/internal/db\.(Must|NewDB|Tx\)\.Fail)$|/core/wire\.(En|De)codeCommand$|` +
	`^\(\*github\.com/hashicorp/go-memdb\.|^strings\.(Has|Contains|Index|LastIndex|Count|Cut|Trim|Split|Fields|EqualFold)`)

// schemaName matches the constant expressions, followed by their types, that name a table or an index of the state.
var schemaName = regexp.MustCompile(`^(db\.)?[iI]ndex[A-Z]|\.[tT]able\[`)

// infallible matches the functions of other modules whose errors consist of our own texts, or do not occur.
var infallible = regexp.MustCompile(`^(errors|fmt|cmp)\.|^\(\*(strings\.Builder|bytes\.Buffer)\)\.`)

// storedTexts returns the constant strings that Apply can use, and the functions of other modules whose errors it
// can receive. It errs on the side of listing too much.
func (p *program) storedTexts(apply types.Object) texts {
	found, ignored := texts{}, map[ast.Node]bool{}
	ast.Inspect(p.declarations[apply], func(n ast.Node) bool {
		if exit, ok := n.(*ast.ReturnStmt); ok && len(exit.Results) > 0 {
			ignored[exit.Results[len(exit.Results)-1]] = true // an error of Apply itself stops the replica
		}
		_, nested := n.(*ast.FuncLit)
		return !nested
	})
	p.reach(func(n ast.Node) bool {
		if ignored[n] {
			return false
		}
		if expression, ok := n.(ast.Expr); ok {
			if value := p.info.Types[expression].Value; value != nil {
				typed := fmt.Sprintf("%s %s", types.ExprString(expression), p.info.TypeOf(expression))
				if value.Kind() == constant.String && constant.StringVal(value) != "" && !schemaName.MatchString(typed) {
					found[strconv.Quote(constant.StringVal(value))] = p.places.Position(n.Pos())
				}
				return false
			}
		}
		switch n := n.(type) {
		case *ast.GenDecl:
			return n.Tok == token.VAR // a constant counts where it is used
		case *ast.BinaryExpr:
			if n.Op != token.ADD {
				p.ignoreConstants(ignored, n.X, n.Y)
			}
		case *ast.CaseClause:
			p.ignoreConstants(ignored, n.List...)
		case *ast.CallExpr:
			p.inspectCall(n, found, ignored)
		}
		return true
	}, apply)
	return found
}

func (p *program) inspectCall(call *ast.CallExpr, found texts, ignored map[ast.Node]bool) {
	callee := p.callee(call)
	if callee == nil {
		return
	}
	name := callee.Name()
	function, _ := callee.(*types.Func)
	if function != nil {
		name = function.FullName()
	}
	switch {
	case name == "panic":
		ignored[call.Args[0]] = true
	case neverStored.MatchString(name):
		ignored[call.Fun] = true
		p.ignoreConstants(ignored, call.Args...)
	case name == "append" || strings.HasSuffix(name, ").WriteByte") || strings.HasSuffix(name, ").WriteRune"):
		for _, argument := range call.Args {
			if literal, ok := argument.(*ast.BasicLit); ok && literal.Kind == token.CHAR {
				found[literal.Value] = p.places.Position(literal.Pos())
			}
		}
	case function != nil && function.Pkg() != nil && p.packages[function.Pkg().Path()] == nil && !infallible.MatchString(name):
		for result := range function.Signature().Results().Variables() {
			if result.Type().String() == "error" {
				found[foreignErrors+name] = p.places.Position(call.Pos())
			}
		}
	}
}

func (p *program) ignoreConstants(ignored map[ast.Node]bool, expressions ...ast.Expr) {
	for _, expression := range expressions {
		if p.info.Types[expression].Value != nil {
			ignored[expression] = true
		}
	}
}

// callee returns the object that a call names, or nil.
func (p *program) callee(call *ast.CallExpr) types.Object {
	switch function := call.Fun.(type) {
	case *ast.Ident:
		return p.info.Uses[function]
	case *ast.SelectorExpr:
		return p.info.Uses[function.Sel]
	}
	return nil
}
