package interp

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// Files holds the scripts and data that States can read, and caches compiled code.
type Files struct {
	text     map[string]string
	names    []string // sorted
	compiled map[string]*lua.FunctionProto
	prelude  *lua.FunctionProto
}

// NewFiles takes file contents by relative path. It returns the first syntax error in a .lua file.
func NewFiles(text map[string]string) (*Files, error) {
	f := &Files{text: text, names: slices.Sorted(maps.Keys(text)), compiled: map[string]*lua.FunctionProto{}}
	var err error
	f.prelude, err = compile(preludeName, prelude)
	for _, name := range f.names {
		if err == nil && strings.HasSuffix(name, ".lua") {
			_, err = f.compile(name)
		}
	}
	return f, err
}

// Find returns the file that a script means by a path, or "". Scripts use the paths of their original installation,
// so the best match is the file that shares the most trailing path elements, and then the least nested one.
func (f *Files) Find(wanted string) (found string) {
	want, best, bestDepth := strings.Split(path.Clean(wanted), "/"), 0, 0
	for _, name := range f.names {
		have, shared := strings.Split(name, "/"), 0
		for shared < min(len(have), len(want)) && have[len(have)-1-shared] == want[len(want)-1-shared] {
			shared++
		}
		complete := shared == min(len(have), len(want))
		if complete && (shared > best || shared == best && len(have) < bestDepth) {
			found, best, bestDepth = name, shared, len(have)
		}
	}
	return found
}

// Text returns the contents of the file that a script means by a path.
func (f *Files) Text(wanted string) (text string, found bool) {
	text, found = f.text[f.Find(wanted)]
	return text, found
}

// List returns what ls prints for a subdirectory of the files, or for a pattern in it.
func (f *Files) List(wanted string) (lines string, found bool) {
	dir, pattern := path.Split(wanted)
	shown := dir
	if !strings.ContainsAny(pattern, "*?[") {
		dir, pattern, shown = wanted, "*", ""
	}
	var entries []string
	for end, more := path.Clean(dir), true; more && !found; _, end, more = strings.Cut(end, "/") {
		for _, name := range f.names {
			below, inside := strings.CutPrefix(name, end+"/")
			entry, _, _ := strings.Cut(below, "/")
			if matches, _ := path.Match(pattern, entry); inside && matches {
				entries = append(entries, shown+entry+"\n")
			}
			found = found || inside
		}
	}
	return strings.Join(slices.Compact(entries), ""), found
}

func (f *Files) compile(name string) (_ *lua.FunctionProto, err error) {
	if f.compiled[name] == nil {
		source := strings.TrimPrefix(f.text[name], "\ufeff")
		if strings.HasPrefix(source, "#") {
			source = "--" + source
		}
		f.compiled[name], err = compile(name, source)
	}
	return f.compiled[name], err
}

func compile(name, source string) (*lua.FunctionProto, error) {
	chunk, err := parse.Parse(strings.NewReader(translate(source)), name)
	if syntax, ok := errors.AsType[*parse.Error](err); ok {
		if syntax.Pos.Line == parse.EOF {
			lines := strings.Count(strings.TrimSuffix(source, "\n"), "\n") + 1
			return nil, fmt.Errorf("%s:%d: %s at the end of the file", name, lines, syntax.Message)
		}
		return nil, fmt.Errorf("%s:%d: %s near %.40q", name, syntax.Pos.Line, syntax.Message, syntax.Token)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	correct(reflect.ValueOf(chunk))
	proto, err := lua.Compile(chunk, name)
	if failure, ok := errors.AsType[*lua.CompileError](err); ok {
		return nil, fmt.Errorf("%s:%d: %s", name, failure.Line, failure.Message)
	}
	return proto, err
}

// correct rewrites the parts of a syntax tree that gopher-lua would run differently from Lua.
func correct(node reflect.Value) {
	switch node.Kind() {
	case reflect.Slice:
		for i := range node.Len() {
			correct(node.Index(i))
		}
	case reflect.Struct:
		for i := range node.NumField() {
			correct(node.Field(i))
		}
	case reflect.Interface:
		correct(node.Elem())
	case reflect.Pointer:
		correct(node.Elem())
		switch n := node.Interface().(type) {
		case *ast.AssignStmt: // it assigns to locals while it evaluates, so that "a, b = b, a" would not swap
			if len(n.Rhs) > 1 {
				n.Rhs = []ast.Expr{callOperator("__values", n.Line(), n.Rhs...)}
			}
		case *ast.StringConcatOpExpr:
			n.Lhs, n.Rhs = asText(n.Lhs), asText(n.Rhs)
		}
	}
}

// asText makes an operand of ".." a string if it is a number.
func asText(operand ast.Expr) ast.Expr {
	switch operand.(type) {
	case *ast.StringExpr, *ast.StringConcatOpExpr:
		return operand
	}
	return callOperator("__text", operand.Line(), operand)
}

// callOperator returns a call of one of the operators.
func callOperator(name string, line int, arguments ...ast.Expr) ast.Expr {
	call := &ast.FuncCallExpr{Func: &ast.AttrGetExpr{Object: &ast.StringExpr{}, Key: &ast.StringExpr{Value: name}}, Args: arguments}
	call.SetLine(line)
	return call
}

func (s *State) exists(l *lua.LState) int {
	return Return(l, lua.LBool(s.files.Find(l.CheckString(1)) != ""))
}

func (s *State) read(l *lua.LState) int {
	if s.host.Read != nil {
		text, err := s.host.Read(l.CheckString(1))
		if err != nil {
			return Return(l, lua.LNil, lua.LString(err.Error()))
		}
		return Return(l, lua.LString(text))
	}
	if name := s.files.Find(l.CheckString(1)); name != "" {
		return Return(l, lua.LString(s.files.text[name]))
	}
	return s.notFound(l)
}

func (s *State) notFound(l *lua.LState) int {
	message := l.CheckString(1) + ": No such file or directory (pass it with --file)"
	s.host.Warn(Where(l) + message)
	return Return(l, lua.LNil, lua.LString(message))
}

func (s *State) loadfile(l *lua.LState) int {
	name := s.files.Find(l.CheckString(1))
	if name == "" {
		return s.notFound(l)
	}
	proto, err := s.files.compile(name)
	return returnChunk(l, proto, err, l.OptTable(3, l.G.Global))
}

func loadstring(l *lua.LState) int {
	proto, err := compile(l.OptString(2, "[string]"), l.CheckString(1))
	return returnChunk(l, proto, err, l.OptTable(4, l.G.Global))
}

func returnChunk(l *lua.LState, proto *lua.FunctionProto, err error, env *lua.LTable) int {
	if err != nil {
		return Return(l, lua.LNil, lua.LString(err.Error()))
	}
	chunk := l.NewFunctionFromProto(proto)
	chunk.Env = env
	return Return(l, chunk)
}
