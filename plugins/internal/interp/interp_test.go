package interp

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	lua "github.com/yuin/gopher-lua"
)

func runSource(source string) (*State, error) {
	files, err := NewFiles(map[string]string{"language.lua": source})
	if err != nil {
		return nil, err
	}
	s := New(files, Host{Now: time.Unix(0, 0).UTC(), Warn: func(string) {}})
	_, err = s.Run("dofile", lua.LString("language.lua"))
	return s, err
}

func TestBehavesLikeLua53(t *testing.T) {
	source, err := os.ReadFile("testdata/language.lua")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{string(source), string(source[:19]) + strings.ReplaceAll(string(source[19:]), "\n", "\r\n")} {
		if _, err := runSource(text); err != nil {
			t.Error(err)
		}
	}
}

func TestErrorsHaveFileAndLine(t *testing.T) {
	for source, want := range map[string]string{
		"x = = 1": "syntax error", "if x then": "end of the file",
		"error('boom')": "boom", "assert(false)": "assertion failed", "x = nil .. 'a'": "concat",
		"require 'posix'": "module 'posix' not found", "os.execute('true')": "os.execute",
		"x = string.sub(nil, 1)": "string expected", "for _ in pairs(nil) do end": "table expected",
		"while true do pcall(function() while true do end end) end": "instruction limit",
		"function f() f() end f()":                                  "overflow",
	} {
		_, err := runSource("\ufeff#!/bin/lua\r\nlocal n <const> = 1\r\n" + source)
		if err == nil || !strings.HasPrefix(err.Error(), "language.lua:3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want line 3 and %q", source, err, want)
		}
	}
}

func FuzzTranslateKeepsLines(f *testing.F) {
	f.Add("x = ~a.b[1] // f'\\z\n\\x41\\u{e9}' --[[\n]] & 1e-3")
	f.Fuzz(func(t *testing.T, source string) {
		if got := translate(source); strings.Count(got, "\n") != strings.Count(source, "\n") {
			t.Errorf("%q became %q", source, got)
		}
	})
}

func FuzzPatternsAndFormats(f *testing.F) {
	f.Add("a(b)c", "^(%a-)%b()%f[%w][^%d-]?()%1*$")
	s, err := runSource("function try(s, p) p:format(s, 1); s:find(p); s:gsub(p, s) end")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text, pattern string) {
		s.budget.steps = 10_000
		if _, err := s.Run("try", lua.LString(text), lua.LString(pattern)); err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Error(err)
		}
	})
}

func TestLongConcatenationStopsNearTheMemoryLimit(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := runSource("local s = ('x'):rep(20e6) s = s" + strings.Repeat(" .. s", 100))
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || err.Error() != "language.lua:1: "+errMemory.Error() || allocated > 4*maxMemory {
		t.Errorf("allocated %d MiB, error %v", allocated>>20, err)
	}
}
