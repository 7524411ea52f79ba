package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
)

const (
	hiddenStatement = "the header of an if may only declare variables or assign err: " +
		"move this statement to a line of its own"
	eagerCall = "cmp.Or makes this call even after an earlier error: " +
		"check each error with its own if, or use errors.Join if all calls must run"
)

// finding is a statement that breaks a rule.
type finding struct {
	position token.Position
	message  string
	function string // the name of the enclosing function, if any
	text     string // see fingerprint
}

// suspects returns the findings that the syntax suggests. Those of cmp.Or stand only if confirm finds errors in them.
func suspects(files []source) (found []finding) {
	for _, file := range files {
		positions := token.NewFileSet()
		// The compiler reports syntax errors. Test data may have some on purpose.
		parsed, _ := parser.ParseFile(positions, file.path, file.text, parser.ParseComments|parser.SkipObjectResolution)
		if ast.IsGenerated(parsed) {
			continue
		}
		imports := importsOf(parsed)
		for _, declaration := range parsed.Decls {
			for node := range ast.Preorder(declaration) {
				message, end := brokenRule(node, imports)
				if message == "" {
					continue
				}
				start := positions.PositionFor(node.Pos(), false)
				text := file.text[start.Offset:positions.PositionFor(end, false).Offset]
				f := finding{position: start, message: message, text: fingerprint(text, imports)}
				if function, ok := declaration.(*ast.FuncDecl); ok {
					f.function = function.Name.Name
				}
				found = append(found, f)
			}
		}
	}
	return found
}

// brokenRule returns the message for a node, if it has one, and the end of the part that the rule is about.
func brokenRule(node ast.Node, imports map[string]string) (message string, end token.Pos) {
	switch node := node.(type) {
	case *ast.IfStmt:
		if node.Init != nil && !declaresOrAssignsErr(node.Init) {
			return hiddenStatement, node.Cond.End()
		}
	case *ast.CallExpr:
		if isCmpOr(node.Fun, imports) && len(laterCalls(node)) > 0 {
			return eagerCall, node.End()
		}
	}
	return "", token.NoPos
}

func declaresOrAssignsErr(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return false
	}
	return assignment.Tok == token.DEFINE || slices.ContainsFunc(assignment.Lhs, isErr)
}

func isErr(e ast.Expr) bool {
	name, ok := e.(*ast.Ident)
	return ok && name.Name == "err"
}

func isCmpOr(function ast.Expr, imports map[string]string) bool {
	if instance, ok := function.(*ast.IndexExpr); ok {
		function = instance.X
	}
	selector, ok := function.(*ast.SelectorExpr)
	if !ok || selector.Sel.Name != "Or" {
		return false
	}
	qualifier, ok := selector.X.(*ast.Ident)
	return ok && imports[qualifier.Name] == "cmp"
}

// laterCalls returns the calls and conversions that are evaluated for the arguments after the first.
func laterCalls(or *ast.CallExpr) (calls []*ast.CallExpr) {
	if len(or.Args) == 0 {
		return nil
	}
	for _, argument := range or.Args[1:] {
		ast.Inspect(argument, func(node ast.Node) bool {
			if call, ok := node.(*ast.CallExpr); ok {
				calls = append(calls, call)
			}
			_, isBody := node.(*ast.FuncLit)
			return !isBody
		})
	}
	return calls
}

// joinsErrorsOfCalls reports whether a cmp.Or has errors as arguments, and calls a function for a later one.
func joinsErrorsOfCalls(or *ast.CallExpr, info *types.Info) bool {
	callsFunction := slices.ContainsFunc(laterCalls(or), func(call *ast.CallExpr) bool {
		called := info.Types[call.Fun]
		return !called.IsType() && !called.IsBuiltin()
	})
	errorType := types.Universe.Lookup("error").Type().Underlying().(*types.Interface)
	hasError := slices.ContainsFunc(or.Args, func(argument ast.Expr) bool {
		kind := info.TypeOf(argument)
		if kind == nil || kind.Underlying() == types.Typ[types.Invalid] {
			return isErr(argument) // it comes from a package that does not compile here
		}
		return types.Implements(kind, errorType)
	})
	return callsFunction && hasError
}
