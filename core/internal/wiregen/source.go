package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"regexp"
	"strings"
)

// value is an expression or a field's name, with its type as package wire writes it.
type value struct{ text, kind string }

// function is a hand-written function of package wire.
type function struct {
	takes, returns string // the types of its first parameter and result
	fails          bool   // its last result is an error
}

// source holds the declarations of both packages, by their names in package wire.
type source struct {
	structs    map[string][]value // an embedded field has no name
	underlying map[string]string  // of the other named types
	functions  map[string]function
}

// localName matches the name of an exported type that has no package before it.
var localName = regexp.MustCompile(`(^|[^.\w])([A-Z])`)

func readSource(dir fs.FS) (*source, error) {
	s := &source{map[string][]value{}, map[string]string{}, map[string]function{}}
	for pattern, qualifier := range map[string]string{"*.go": "core.", "wire/*.go": ""} {
		paths, _ := fs.Glob(dir, pattern) // the pattern is valid
		for _, path := range paths {
			if path == output || strings.HasSuffix(path, "_test.go") {
				continue
			}
			text, err := fs.ReadFile(dir, path)
			if err != nil {
				return nil, err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			ast.Inspect(file, func(n ast.Node) bool { return s.add(n, qualifier) })
		}
	}
	return s, nil
}

// add records a declaration, or reports that the node may contain some.
func (s *source) add(node ast.Node, qualifier string) bool {
	kindOf := func(e ast.Expr) string {
		return localName.ReplaceAllString(types.ExprString(e), "${1}"+qualifier+"${2}")
	}
	switch n := node.(type) {
	case *ast.FuncDecl:
		if n.Recv != nil || n.Type.Params.NumFields() == 0 {
			break
		}
		f := function{takes: kindOf(n.Type.Params.List[0].Type)}
		if results := n.Type.Results; results != nil {
			f.returns, f.fails = kindOf(results.List[0].Type), kindOf(results.List[len(results.List)-1].Type) == "error"
		}
		s.functions[qualifier+n.Name.Name] = f
	case *ast.TypeSpec:
		name := qualifier + n.Name.Name
		fields, isStruct := n.Type.(*ast.StructType)
		if !isStruct {
			s.underlying[name] = kindOf(n.Type)
			break
		}
		s.structs[name] = []value{} // not nil, even without fields
		for _, f := range fields.Fields.List {
			if len(f.Names) == 0 {
				s.structs[name] = append(s.structs[name], value{"", kindOf(f.Type)})
			}
			for _, id := range f.Names {
				if id.IsExported() || qualifier != "" { // a message's other fields belong to the protobuf runtime
					s.structs[name] = append(s.structs[name], value{id.Name, kindOf(f.Type)})
				}
			}
		}
	default:
		return true
	}
	return false
}
