// Package interp runs Lua scripts from a fixed set of in-memory files. It wraps gopher-lua, which implements Lua 5.1,
// adds the common parts of Lua 5.3, and replaces the functions that behave differently from the reference interpreter.
package interp

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"
)

//go:embed prelude.lua
var prelude string

const (
	preludeName = "[builtin]"
	maxDepth    = 2000      // of nested calls
	maxPcalls   = 200       // nested ones, each of which has a stack of its own
	maxSteps    = 3_000_000 // instructions and pattern steps; ends a loop before the plugin's deadline does
)

// Host is the outside world of one State.
type Host struct {
	Now     time.Time
	Print   func(text string) // output of print and of files opened for writing
	Warn    func(text string)
	Command func(line string) (output string, ok bool) // answers io.popen
	Read    func(path string) (string, error)          // answers io.open; nil: the Files do
	Steps   int                                        // the instruction limit; 0: the default
}

// State is one interpreter with its own globals.
type State struct {
	*lua.LState
	files  *Files
	host   Host
	budget budget
	depth  int // of nested pcalls
}

// New returns an interpreter with the standard libraries.
func New(files *Files, host Host) *State {
	steps := cmp.Or(host.Steps, maxSteps)
	s := &State{files: files, host: host, budget: budget{Context: context.Background(), steps: steps, limit: steps}}
	s.LState = lua.NewState(lua.Options{
		SkipOpenLibs: true, CallStackSize: maxDepth, MinimizeStackMemory: true,
		RegistrySize: 256, RegistryGrowStep: 4096, RegistryMaxSize: 1 << 18,
	})
	for _, open := range []lua.LGFunction{
		lua.OpenPackage, lua.OpenBase, lua.OpenTable, lua.OpenString, lua.OpenMath, lua.OpenDebug, lua.OpenCoroutine,
	} {
		s.Push(s.NewFunction(open))
		s.Call(0, 0)
	}
	s.SetFuncs(s.GetGlobal("string").(*lua.LTable), operators)
	s.SetFuncs(s.G.Global, map[string]lua.LGFunction{
		"pcall": s.pcall, "loadfile": s.loadfile, "loadstring": loadstring, "tonumber": tonumber,
	})
	s.SetFuncs(s.GetGlobal("string").(*lua.LTable), map[string]lua.LGFunction{
		"find": s.find, "match": s.match, "gmatch": s.gmatch, "gsub": s.gsub,
		"format": func(l *lua.LState) int { return Return(l, lua.LString(Format(l, 1))) },
	})
	convertLikeLua(s.LState)
	limitResults(s.LState)
	s.RegisterModule("os", map[string]lua.LGFunction{"time": s.time, "date": s.date})
	s.Push(s.NewFunctionFromProto(files.prelude))
	s.Push(s.SetFuncs(s.NewTable(), map[string]lua.LGFunction{
		"read": s.read, "exists": s.exists, "command": s.command,
		"print": func(l *lua.LState) int { host.Print(l.CheckString(1)); return 0 },
	}))
	s.Call(1, 0)
	s.SetContext(&s.budget)
	return s
}

// Refill starts counting instructions again, and sets the clock.
func (s *State) Refill(now time.Time) { s.budget.steps, s.host.Now = s.budget.limit, now }

// Run calls a global function and returns its first result. An error starts with the file and line.
func (s *State) Run(function string, args ...lua.LValue) (lua.LValue, error) {
	return s.Invoke(s.GetGlobal(function), args...)
}

// Invoke is Run for a function value.
func (s *State) Invoke(function lua.LValue, args ...lua.LValue) (lua.LValue, error) {
	result, _, err := s.InvokeForTwo(function, args...)
	return result, err
}

// InvokeForTwo is Invoke with the second result too.
func (s *State) InvokeForTwo(function lua.LValue, args ...lua.LValue) (first, second lua.LValue, _ error) {
	err := s.CallByParam(lua.P{Fn: function, NRet: 2, Protect: true}, args...)
	if failure, ok := errors.AsType[*lua.ApiError](err); ok {
		return nil, nil, errors.New(s.locate(failure))
	}
	defer s.Pop(2)
	return s.Get(-2), s.Get(-1), nil
}

// Exhausted reports whether the script has reached its limit of instructions or memory.
func (s *State) Exhausted() bool { return s.budget.Err() != nil }

// locate returns an error's message, starting with the innermost position in a script.
func (s *State) locate(failure *lua.ApiError) string {
	message := strings.TrimSpace(failure.Object.String())
	inScript := func(text string) bool {
		name, _, _ := strings.Cut(text, ":")
		return s.files.text[name] != ""
	}
	if strings.HasPrefix(message, preludeName) {
		_, message, _ = strings.Cut(message, ": ")
	}
	for frame := range strings.Lines(failure.StackTrace) {
		if at, _, _ := strings.Cut(strings.TrimSpace(frame), ": "); inScript(at) && !inScript(message) {
			return at + ": " + message
		}
	}
	return message
}

// Where returns "file:line: " of the innermost running script, or "".
func Where(l *lua.LState) string {
	for level := range maxDepth {
		if at := l.Where(level); at != "" && at[0] != '[' {
			return at + " "
		}
	}
	return ""
}

// Return pushes the results of a Go function and returns their number.
func Return(l *lua.LState, values ...lua.LValue) int {
	for _, v := range values {
		l.Push(v)
	}
	return len(values)
}

// pcall uses a new thread, because an error makes gopher-lua detach the captured locals of its whole thread.
func (s *State) pcall(l *lua.LState) int {
	l.CheckAny(1)
	if s.depth == maxPcalls {
		l.RaiseError("stack overflow")
	}
	thread, _ := l.NewThread() // its context is replaced, so there is nothing to cancel
	thread.SetContext(&s.budget)
	l.XMoveTo(thread, l.GetTop())
	s.depth++
	err := thread.PCall(thread.GetTop()-1, lua.MultRet, nil)
	s.depth--
	if failure, ok := errors.AsType[*lua.ApiError](err); ok {
		return Return(l, lua.LFalse, failure.Object)
	}
	l.Push(lua.LTrue)
	thread.XMoveTo(l, thread.GetTop())
	return l.GetTop()
}

func (s *State) command(l *lua.LState) int {
	output, ok := s.host.Command(l.CheckString(1))
	if !ok {
		l.RaiseError("unsupported call io.popen(%q): a script cannot run programs; save the output in a file, add it with "+
			"--file and read it with io.open (docs/plugins/lua.md#external-programs)", l.CheckString(1))
	}
	return Return(l, lua.LString(output))
}

// budget counts instructions: gopher-lua calls Done before each one.
type budget struct {
	context.Context
	steps, limit int
	heap         heapMeter
}

// Done implements context.Context.
func (b *budget) Done() <-chan struct{} {
	b.steps--
	if b.steps >= 0 && !b.heap.exceeded() {
		return nil
	}
	done := make(chan struct{})
	close(done)
	return done
}

// Err implements context.Context.
func (b *budget) Err() error {
	if b.heap.exceeded() {
		return errMemory
	}
	if b.steps >= 0 {
		return nil
	}
	return fmt.Errorf("instruction limit exceeded (%d): look for an endless loop", b.limit)
}
