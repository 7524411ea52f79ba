package structure

import (
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"strings"
	"testing"
)

// program is a set of packages, type-checked from source.
type program struct {
	places       *token.FileSet
	info         types.Info
	packages     map[string]*types.Package
	declarations map[types.Object]ast.Node // of functions, methods and package variables
	load         func(path string) []*ast.File
	compiled     types.Importer
}

// newProgram checks a package and its imports. load returns the source of a package, or nil for one that is read from
// exports and not looked into.
func newProgram(t *testing.T, places *token.FileSet, path string, load func(string) []*ast.File, exports map[string]string) *program {
	t.Helper()
	p := &program{
		places: places, load: load, packages: map[string]*types.Package{}, declarations: map[types.Object]ast.Node{},
		info: types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		},
		compiled: importer.ForCompiler(places, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }),
	}
	if _, err := p.Import(path); err != nil {
		t.Fatal(err)
	}
	return p
}

// Import implements types.Importer.
func (p *program) Import(path string) (*types.Package, error) {
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	files := p.load(path)
	if files == nil {
		return p.compiled.Import(path)
	}
	pkg, err := (&types.Config{Importer: p}).Check(path, p.places, files, &p.info)
	p.packages[path] = pkg
	for _, file := range files {
		if !strings.HasSuffix(p.places.File(file.Pos()).Name(), ".pb.go") {
			p.index(file)
		}
	}
	return pkg, err
}

func (p *program) index(file *ast.File) {
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			p.declarations[p.info.Defs[d.Name]] = d
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if value, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.VAR {
					for _, name := range value.Names {
						p.declarations[p.info.Defs[name]] = value
					}
				}
			}
		}
	}
}

// method returns a method of a type in a package, or nil.
func (p *program) method(path, typeName, name string) types.Object {
	receiver := p.packages[path].Scope().Lookup(typeName)
	method, _, _ := types.LookupFieldOrMethod(receiver.Type(), true, receiver.Pkg(), name)
	return method
}

// reach visits the nodes of every declaration that the roots can use. Where visit returns false, it skips the node's
// children and what only they use.
//
// A call through an interface counts for the methods of that name of all types in the visited code. So do the methods
// that fmt and encoding/json call, for a type that the visited code passes as an interface, and for the types in it.
func (p *program) reach(visit func(ast.Node) bool, roots ...types.Object) {
	w := walk{program: p, seen: map[types.Object]bool{}, used: map[types.Type]bool{}, passed: map[types.Type]bool{}}
	for _, root := range roots {
		w.add(root)
	}
	for len(w.queue) > 0 {
		for len(w.queue) > 0 {
			next := w.queue[0]
			w.queue = w.queue[1:]
			ast.Inspect(next, func(n ast.Node) bool { return n != nil && visit(n) && w.follow(n) })
		}
		w.addMethods(w.used, w.dynamic)
		w.addMethods(w.passed, strings.Fields("Error String Format MarshalJSON UnmarshalJSON MarshalText UnmarshalText"))
	}
}

// walk is the state of one call of reach.
type walk struct {
	*program
	queue        []ast.Node
	seen         map[types.Object]bool
	used, passed map[types.Type]bool
	dynamic      []string // names of the methods that are called through an interface
}

func (w *walk) add(object types.Object) {
	if function, ok := object.(*types.Func); ok {
		object = function.Origin()
	}
	if declaration := w.declarations[object]; declaration != nil && !w.seen[object] {
		w.seen[object] = true
		w.queue = append(w.queue, declaration)
	}
}

func (w *walk) follow(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		object := w.info.Uses[n]
		w.add(object)
		switch object := object.(type) {
		case *types.TypeName:
			w.used[object.Type()] = true
		case *types.Func:
			if receiver := object.Signature().Recv(); receiver != nil && types.IsInterface(receiver.Type()) {
				w.dynamic = append(w.dynamic, object.Name())
			}
		}
	case *ast.CallExpr:
		signature, _ := w.info.TypeOf(n.Fun).(*types.Signature)
		for i := 0; signature != nil && signature.Params().Len() > 0 && i < len(n.Args); i++ {
			parameter := signature.Params().At(min(i, signature.Params().Len()-1)).Type()
			if list, ok := parameter.(*types.Slice); ok && signature.Variadic() {
				parameter = list.Elem()
			}
			if types.IsInterface(parameter) {
				w.pass(w.info.TypeOf(n.Args[i]))
			}
		}
	}
	return true
}

func (w *walk) pass(t types.Type) {
	if w.passed[t] {
		return
	}
	w.passed[t] = true
	switch t := t.Underlying().(type) {
	case interface{ Elem() types.Type }:
		w.pass(t.Elem())
	case *types.Struct:
		for field := range t.Fields() {
			w.pass(field.Type())
		}
	}
}

func (w *walk) addMethods(receivers map[types.Type]bool, names []string) {
	for receiver := range receivers {
		named, ok := types.Unalias(receiver).(*types.Named)
		for i := 0; ok && i < len(names); i++ {
			method, _, _ := types.LookupFieldOrMethod(named, true, named.Obj().Pkg(), names[i])
			w.add(method)
		}
	}
}
