package main

import (
	"go/ast"
	"go/scanner"
	"go/token"
	"path"
	"strings"
)

// added returns the findings that have no counterpart among the earlier ones. Each earlier one excuses one finding, so
// a moved statement is old and a copied one is new.
func added(before, after []finding) []finding {
	type place struct{ file, function, text string }
	// The closest counterparts are paired first, so that of equal statements the copy remains.
	for _, placeOf := range []func(finding) place{
		func(f finding) place { return place{file: f.position.Filename, function: f.function, text: f.text} },
		func(f finding) place { return place{function: f.function, text: f.text} },
		func(f finding) place { return place{text: f.text} },
	} {
		unpaired := without(before, after, placeOf)
		after = without(after, before, placeOf)
		before = unpaired
	}
	return after
}

// without returns the findings that remain after each of the others has removed one with its key.
func without[K comparable](findings, others []finding, keyOf func(finding) K) (rest []finding) {
	counts := map[K]int{}
	for _, other := range others {
		counts[keyOf(other)]++
	}
	for _, f := range findings {
		if counts[keyOf(f)] > 0 {
			counts[keyOf(f)]--
		} else {
			rest = append(rest, f)
		}
	}
	return rest
}

// fingerprint returns the tokens of some code without what a move to another package changes: its layout and comments,
// the names of imported packages, and the case of names.
func fingerprint(code []byte, imports map[string]string) string {
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(code)), code, nil, 0)
	var words []string
	for {
		_, kind, literal := tokens.Scan()
		switch {
		case kind == token.EOF:
			return strings.ToLower(strings.Join(words, " "))
		case kind == token.PERIOD && endsWithPackage(words, imports):
			words = words[:len(words)-1]
		case kind == token.COMMA || kind == token.SEMICOLON: // line breaks add some
		case kind.IsLiteral():
			words = append(words, literal)
		default:
			words = append(words, kind.String())
		}
	}
}

// endsWithPackage reports whether the last word names an imported package, and not a field of the same name.
func endsWithPackage(words []string, imports map[string]string) bool {
	last := len(words) - 1
	if last < 0 {
		return false
	}
	isField := last > 0 && words[last-1] == "."
	return imports[words[last]] != "" && !isField
}

// importsOf returns a file's import paths by the names that it uses for them.
func importsOf(file *ast.File) map[string]string {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported := importPath(spec)
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = imported
	}
	return imports
}

func importPath(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, "\"`") }
