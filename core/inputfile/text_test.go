package inputfile

import (
	"bytes"
	"encoding/json"
	"testing"
)

func FuzzCheckJSONSyntax(f *testing.F) {
	for _, seed := range []string{"", " ", "{", "]", "[1,]", "{\"a\": \"b,}", "{}\n{}", "\xff"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		acceptable := CheckJSON(src) == nil && (json.Valid(src) || len(bytes.TrimSpace(src)) == 0)
		if problem := CheckJSONSyntax(src); (problem == nil) != acceptable {
			t.Errorf("%q: %v", src, problem)
		}
	})
}
