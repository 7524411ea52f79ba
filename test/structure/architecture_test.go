package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// qualifiedName matches `DIRECTORY.Function` and `DIRECTORY.Type.Method`.
var qualifiedName = regexp.MustCompile("`((?:core|cmd)/[a-z/]+)\\.(\\w+(?:\\.\\w+)?)`")

func TestEachArrowOfTheDataFlowNamesAFunction(t *testing.T) {
	_, flow, _ := strings.Cut(read(t, "docs/architecture.md"), "\n## Data flow\n")
	flow, _, _ = strings.Cut(flow, "\n## ")
	arrows := 0
	for line := range strings.Lines(flow) {
		cells := strings.Split(line, " | ")
		isArrow := strings.HasPrefix(line, "| ") && cells[0] != "| from" && cells[0] != "| ---"
		if !isArrow {
			continue
		}
		arrows++
		if len(cells) != 4 || qualifiedName.FindString(cells[2]) != cells[2] {
			t.Errorf("the third of four cells must be one function: %s", line)
		}
	}
	if arrows == 0 {
		t.Error("the section Data flow has no table")
	}
	for _, name := range qualifiedName.FindAllStringSubmatch(flow, -1) {
		if !functionsOf(t, name[1])[name[2]] {
			t.Errorf("docs/architecture.md names %s, which does not exist", name[0])
		}
	}
}

// functionsOf returns the functions of a package, without its tests. A method is Type.Method.
func functionsOf(t *testing.T, dir string) map[string]bool {
	files, _ := filepath.Glob(filepath.Join(root, dir, "*.go"))
	functions := map[string]bool{}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			if function, is := declaration.(*ast.FuncDecl); is {
				functions[receiverPrefix(function)+function.Name.Name] = true
			}
		}
	}
	return functions
}

// receiverPrefix returns "Type." for a method, and "" for a function.
func receiverPrefix(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return ""
	}
	for node := range ast.Preorder(function.Recv.List[0].Type) {
		if name, is := node.(*ast.Ident); is {
			return name.Name + "."
		}
	}
	return ""
}

func TestCoreReadmeSortsEachDirectoryIntoItsPart(t *testing.T) {
	listed := map[string]string{} // the heading above each directory's row
	heading := ""
	for line := range strings.Lines(read(t, "core/README.md")) {
		if text, is := strings.CutPrefix(line, "## "); is {
			heading = strings.TrimSpace(text)
		}
		if row, is := strings.CutPrefix(line, "| `"); is {
			dir, _, _ := strings.Cut(row, "`")
			listed[dir] = heading
		}
	}
	entries, err := os.ReadDir(filepath.Join(root, "core"))
	if err != nil {
		t.Fatal(err)
	}
	dirs := []string{"."}
	for _, entry := range entries {
		if entry.IsDir() && entry.Name() != "internal" && entry.Name() != "testdata" {
			dirs = append(dirs, entry.Name())
		}
	}
	for _, dir := range dirs {
		if want := parts[componentOf(path.Join("core", dir)).part].name; listed[dir] != want {
			t.Errorf("core/README.md lists %s under %q, want %q", dir, listed[dir], want)
		}
		delete(listed, dir)
	}
	for dir := range listed {
		t.Errorf("core/README.md lists %s, which does not exist", dir)
	}
}
