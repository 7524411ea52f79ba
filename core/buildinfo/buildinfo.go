// Package buildinfo determines the version of the running binary. It is public because rowel-operator, a separate
// module, uses it too.
package buildinfo

import (
	_ "embed"
	"runtime/debug"
	"strings"
)

// archive is filled in by `git archive` (see .gitattributes): the output of `git describe`, if any, and the commit.
//
//go:embed archive.txt
var archive string

// Version returns the first of these that is known: linked, which `make` sets through the linker; the version of the
// source archive; the module version or commit that Go recorded; "dev".
func Version(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return resolve(linked, archive, info)
}

func resolve(linked, archive string, info *debug.BuildInfo) string {
	if linked != "" {
		return linked
	}
	// The archive comes first: if it was unpacked in another repository, Go records that repository's commit.
	for _, field := range strings.Fields(archive) {
		if !strings.Contains(field, "%") { // not a placeholder
			return field
		}
	}
	if info == nil {
		return "dev"
	}
	if version := info.Main.Version; version != "" && version != "(devel)" {
		return version
	}
	version, suffix := "dev", ""
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			version = setting.Value[:min(len(setting.Value), 7)]
		case setting.Key == "vcs.modified" && setting.Value == "true":
			suffix = "-dirty"
		}
	}
	return version + suffix
}
