package inputfile

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestCheckJSONNamesThePositionAndTheCause(t *testing.T) {
	for src, want := range map[string]string{
		"{\n  \"a\": 1,\n}\n":            "line 2, column 9: trailing comma",
		"[1,\r\n]":                       "line 1, column 3: trailing comma",
		"{\n  \"a\": 1\n  \"b\": 2\n}\n": "line 3, column 3: invalid character",
		"{\n  \"a\": 1\n":                "line 2, column 9: unexpected end",
		"{}\n# note\n":                   "line 2, column 1: unexpected data",
		"{\u00a0}":                       "line 1, column 2: no-break space",
		"{\"a\": \u201cb\u201d}":         "line 1, column 7: typographic quote",
		"{\x00}\x00":                     "line 1, column 2: NUL byte",
		strings.Repeat("[", 100):         "line 1, column 65: nesting too deep",
	} {
		if problem := CheckJSON([]byte(src)); problem == nil || !strings.HasPrefix(problem.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", src, problem, want)
		}
	}
}

func FuzzCheckJSON(f *testing.F) {
	for _, seed := range []string{"", " ", "1", "{", "]", "[1,]", "{\"a\": \"b,}", "{}\n{}", "\xff", "{\"a\": \"\xe9\u00a0\", \"a\": 1}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		problem := CheckJSON(src)
		if problem != nil && strings.HasPrefix(problem.Text, "nesting too deep") {
			return
		}
		isAcceptable := json.Valid(src) || len(bytes.Trim(src, jsonSpace)) == 0
		if (problem == nil) != isAcceptable {
			t.Errorf("%q: %v", src, problem)
		}
	})
}
