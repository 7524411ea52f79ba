package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/plugins/luascript"
)

func TestCookbookRules(t *testing.T) {
	t.Parallel()
	tests, _ := filepath.Glob("../../examples/cookbook/rule/*_test.lua")
	if len(tests) == 0 {
		t.Fatal("no rule has a test")
	}
	for _, test := range tests {
		read := func(path string) map[string]string {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			return map[string]string{"a.lua": string(text)}
		}
		s, err := luascript.Load("a", "a.lua", read(strings.Replace(test, "_test", "", 1)))
		if err != nil {
			t.Fatal(err)
		}
		results, err := s.Test("a.lua", read(test))
		if err != nil || len(results) != 1 || results[0].Err != nil {
			t.Errorf("%s: %+v, %v", test, results, err)
		}
	}
}
