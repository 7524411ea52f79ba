package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestVersionOfEachKindOfBuild(t *testing.T) {
	const checkout = "$Format:%(describe:tags) %h$\n"
	module := func(version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: version}, Settings: settings}
	}
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef"}
	modified := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	for _, test := range []struct {
		name, linked, archive string
		info                  *debug.BuildInfo
		want                  string
	}{
		{"make", "v1.0.0-3-gabc", "v1.0.0 abc", module("v9.0.0"), "v1.0.0-3-gabc"},
		{"go install", "", checkout, module("v1.2.3"), "v1.2.3"},
		{"tagged archive", "", "v1.2.3 abcdef0\n", module("(devel)", commit), "v1.2.3"},
		{"untagged archive", "", " abcdef0\n", module("(devel)"), "abcdef0"},
		{"archive by an old git", "", "%(describe:tags) abcdef0\n", nil, "abcdef0"},
		{"commit only", "", checkout, module("(devel)", commit), "0123456"},
		{"modified checkout", "", checkout, module("(devel)", commit, modified), "0123456-dirty"},
		{"-buildvcs=false", "", checkout, module("(devel)"), "dev"},
		{"no build information", "", checkout, nil, "dev"},
	} {
		if got := resolve(test.linked, test.archive, test.info); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
