package structure

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestStoredTextsAreFound(t *testing.T) {
	const source = `package p
import ("errors"; "fmt"; "strconv")
const prefix, tableJobs, unused = "constant ", table[int]("not: table"), "not: unused"
type table[R any] string
var errFull = errors.New("variable")
type state int
func (state) String() string { return "String method" }
func (state) Help() string { return "not: never called" }
type rule interface{ check() error }
type limit struct{}
func (limit) check() error { return errors.New("interface") }
func first[T any](T) string { return "generic" }
func later() string { return "function value" }
func api() error { return errors.New("not: outside Apply") }
type Store struct{ text string; err error }
func (s *Store) Apply(r rule, word string) error {
	_, s.err = strconv.Atoi(word)
	s.err = errors.Join(errFull, r.check(), fmt.Errorf(prefix+"%s", []state{1}))
	f := later
	s.text, r = f()+first(tableJobs), limit{}
	if word == "not: compared" { panic(fmt.Sprint("not: panic")) }
	return errors.New("not: fatal")
}`
	places := token.NewFileSet()
	file, err := parser.ParseFile(places, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	load := func(path string) []*ast.File { return map[string][]*ast.File{"p": {file}}[path] }
	p := newProgram(t, places, "p", load, exportsOf(t, "fmt"))
	got := slices.Sorted(maps.Keys(p.storedTexts(p.method("p", "Store", "Apply"))))
	want := []string{
		`"String method"`, `"constant %s"`, `"function value"`, `"generic"`, `"interface"`, `"variable"`, "errors of strconv.Atoi",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

func TestOnlyAnUnreleasedLevelCanChangeItsTexts(t *testing.T) {
	for _, c := range []struct {
		name    string
		level   int
		source  string
		rewrite bool
		want    []string
	}{
		{"unchanged", 4, "a b", false, nil},
		{"reworded", 4, "a c", false, []string{"lists b, which was reworded or removed; restore it", "store c, which is not in"}},
		{"new, with -update", 4, "a b c", true, []string{"level 4 is released"}},
		{"new at the next level", 5, "a b c", false, []string{"only from level 5 on"}},
		{"new at the next level, with -update", 5, "a b c", true, nil},
		{"reworded at the next level, with -update", 5, "a c", true, []string{"texts-4.txt lists b"}},
		{"a code at level 6", 6, `a b "new_code"`, true, nil},
		{"a sentence at level 6", 6, `a b "new+text"`, true, []string{"give it a code"}},
	} {
		dir, found := t.TempDir(), texts{}
		writeList(t, filepath.Join(dir, "core/wire/levels/4.txt"))
		writeList(t, filepath.Join(dir, fmt.Sprintf(textsFile, 4)), "a", "b")
		writeList(t, filepath.Join(dir, fmt.Sprintf(textsFile, 5)), "a", "b")
		if c.level == 6 {
			writeList(t, filepath.Join(dir, "core/wire/levels/5.txt"))
		}
		for text := range strings.FieldsSeq(c.source) {
			found[strings.ReplaceAll(text, "+", " ")] = token.Position{}
		}
		if got := checkTexts(t, dir, c.level, found, c.rewrite); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: problems %q, want %q", c.name, got, c.want)
		}
	}
}
