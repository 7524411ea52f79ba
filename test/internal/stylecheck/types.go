package main

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// confirm removes the suspected calls of cmp.Or whose types clear them.
func (r repository) confirm(suspected []finding) (confirmed []finding, _ error) {
	offsets := map[string][]int{} // by file
	for _, f := range suspected {
		if f.message != eagerCall {
			confirmed = append(confirmed, f)
			continue
		}
		path := f.position.Filename
		if _, checked := offsets[path]; !checked {
			found, err := r.joinedErrors(path)
			if err != nil {
				return nil, err
			}
			offsets[path] = found
		}
		if slices.Contains(offsets[path], f.position.Offset) {
			confirmed = append(confirmed, f)
		}
	}
	return confirmed, nil
}

// joinedErrors type-checks a file, and returns the offsets of the calls of cmp.Or that break the rule.
func (r repository) joinedErrors(path string) (offsets []int, _ error) {
	positions := token.NewFileSet()
	files, err := parsePackage(positions, filepath.Join(r.root, path))
	if err != nil {
		return nil, err
	}
	exports, err := r.compileImports(path, files)
	if err != nil {
		return nil, err
	}
	open := func(imported string) (io.ReadCloser, error) { return os.Open(exports[imported]) }
	config := types.Config{
		Importer:    importer.ForCompiler(positions, "gc", open),
		FakeImportC: true,
		Error:       func(error) {}, // it goes on: files for different platforms declare the same names
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	_, _ = config.Check(filepath.Dir(path), positions, files, info)

	imports := importsOf(files[0])
	for node := range ast.Preorder(files[0]) {
		call, ok := node.(*ast.CallExpr)
		if ok && isCmpOr(call.Fun, imports) && joinsErrorsOfCalls(call, info) {
			offsets = append(offsets, positions.PositionFor(call.Pos(), false).Offset)
		}
	}
	return offsets, nil
}

// parsePackage returns a file, followed by the others of its package, whatever their build constraints.
func parsePackage(positions *token.FileSet, path string) ([]*ast.File, error) {
	first, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	files := []*ast.File{first}
	for _, entry := range entries {
		other := filepath.Join(filepath.Dir(path), entry.Name())
		visible := strings.HasSuffix(path, "_test.go") || !strings.HasSuffix(other, "_test.go")
		if other == path || filepath.Ext(other) != ".go" || !visible {
			continue
		}
		file, err := parser.ParseFile(positions, other, nil, parser.SkipObjectResolution)
		if err == nil && file.Name.Name == first.Name.Name {
			files = append(files, file)
		}
	}
	return files, nil
}

// compileImports returns the export data's file for each import that compiles. After go vet, all are in the build cache.
func (r repository) compileImports(path string, files []*ast.File) (map[string]string, error) {
	var imports []string
	for _, file := range files {
		for _, spec := range file.Imports {
			imports = append(imports, importPath(spec))
		}
	}
	slices.Sort(imports)
	list := []string{"list", "-e", "-export", "-f", "{{.ImportPath}} {{.Export}}", "--"}
	command := exec.Command("go", append(list, slices.Compact(imports)...)...)
	command.Dir = r.root
	if strings.HasPrefix(path, "kubernetes/") {
		command.Dir = filepath.Join(r.root, "kubernetes", "test") // its go.work has both modules
	}
	out, err := output(command)
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		imported, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[imported] = file
	}
	return exports, nil
}
