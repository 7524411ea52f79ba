package plugincmd

import (
	"strings"
	"testing"
)

const luaSample = `--[[ io.popen("a")
]] require "lib.site"; require("rules." .. name); require "math" -- os.execute
log("do not require 'x'"); require('posix')
log("--x"); io.popen(line)
os.execute("true")`

func TestLuaWarningsSkipCommentsAndStrings(t *testing.T) {
	got := luaWarnings(map[string]string{"a.lua": luaSample, "lib/site.lua": "", "notes.txt": "io.popen"})
	want := []string{`a.lua:3: module "posix"`, "a.lua:4: io.popen", "a.lua:5: os.execute"}
	for i := range want {
		if len(got) != len(want) || !strings.HasPrefix(got[i], want[i]) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func FuzzLuaWarnings(f *testing.F) {
	f.Add(luaSample)
	f.Fuzz(func(t *testing.T, text string) {
		for _, warning := range luaWarnings(map[string]string{"a.lua": text}) {
			if !strings.HasPrefix(warning, "a.lua:") || strings.Contains(warning, "\n") {
				t.Errorf("malformed warning %q", warning)
			}
		}
	})
}
