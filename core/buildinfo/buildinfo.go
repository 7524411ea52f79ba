// Package buildinfo determines the version of the running binary. It is public because rowel-operator, a separate
// module, uses it too.
package buildinfo

import (
	_ "embed"
	"runtime/debug"
	"strings"
)

// number is the version of this source: 1.2.0 in the commit of a release, and 1.2.0-dev in those that lead to it.
//
//go:embed version.txt
var number string

// archive is the commit, which `git archive` fills in (see .gitattributes). In a checkout it is a placeholder.
//
//go:embed archive.txt
var archive string

// shownDigits is the length of a commit in a version. version.sh has the same.
const shownDigits = 8

// Version returns linked, which `make` sets through the linker, or else the source's version: "1.2.0" for a release,
// and "1.2.0-dev+0123abcd" before it. A checkout with changes ends in "+0123abcd.dirty", also that of a release.
// The part from "+" is absent if the build has not recorded its commit.
func Version(linked string) string {
	if linked != "" {
		return linked
	}
	info, _ := debug.ReadBuildInfo()
	return resolve(strings.TrimSpace(number), strings.TrimSpace(archive), info)
}

func resolve(number, archive string, info *debug.BuildInfo) string {
	commit, modified := recordedCommit(info)
	// The archive comes first: if it was unpacked in another repository, Go records that repository's commit.
	if isCommit(archive) {
		commit = archive
		modified = false
	}
	switch {
	case !isCommit(commit):
		return number
	case modified:
		return number + "+" + commit[:shownDigits] + ".dirty"
	case strings.HasSuffix(number, "-dev"):
		return number + "+" + commit[:shownDigits]
	default:
		return number
	}
}

// recordedCommit returns the commit of the checkout in which Go has built, or else that of a pseudo-version such as
// v0.0.0-20260131120000-0123abcd4567, which `go install` records.
func recordedCommit(info *debug.BuildInfo) (commit string, modified bool) {
	if info == nil {
		return "", false
	}
	commit = info.Main.Version[strings.LastIndex(info.Main.Version, "-")+1:]
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			commit = setting.Value
		case "vcs.modified":
			modified = setting.Value == "true"
		}
	}
	return commit, modified
}

func isCommit(text string) bool {
	return len(text) >= shownDigits && strings.Trim(text, "0123456789abcdef") == ""
}
