package buildinfo

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestVersionOfEachKindOfBuild(t *testing.T) {
	const (
		checkout = "$Format:%H$"
		archived = "fedcba9876543210"
		pseudo   = "v0.0.0-20260131120000-abcdef012345"
	)
	module := func(version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: version}, Settings: settings}
	}
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef"}
	clean := debug.BuildSetting{Key: "vcs.modified", Value: "false"}
	modified := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	for name, test := range map[string]struct {
		archive              string
		info                 *debug.BuildInfo
		development, release string // what follows the number
	}{
		"go build":                {archive: checkout, info: module(pseudo, commit, clean), development: "+01234567"},
		"go install":              {archive: checkout, info: module(pseudo), development: "+abcdef01"},
		"go install of a tag":     {archive: checkout, info: module("v1.2.0")},
		"archive":                 {archive: archived, info: module("(devel)"), development: "+fedcba98"},
		"archive in a repository": {archive: archived, info: module(pseudo, commit, modified), development: "+fedcba98"},
		"-buildvcs=false":         {archive: checkout, info: module("(devel)")},
		"no build information":    {archive: checkout},
		"modified checkout": {
			archive: checkout, info: module(pseudo+"+dirty", commit, modified),
			development: "+01234567.dirty", release: "+01234567.dirty",
		},
	} {
		for number, suffix := range map[string]string{"1.2.0-dev": test.development, "1.2.0": test.release} {
			if got := resolve(number, test.archive, test.info); got != number+suffix {
				t.Errorf("%s: got %q, want %q", name, got, number+suffix)
			}
		}
	}
}

func TestLinkedVersionReplacesThatOfTheSource(t *testing.T) {
	if got := Version("v9.0.0"); got != "v9.0.0" {
		t.Errorf("got %q, want the linked version", got)
	}
	if got, want := Version(""), strings.TrimSpace(number); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %s", got, want)
	}
}

// agreementScript prints two lines for each kind of source tree: the version from make's script, and that of a program.
const agreementScript = `
both() { core/buildinfo/version.sh; go run -buildvcs=true .; }
mkdir clone archive copy
cp -R source/. clone
cp -R source/. copy
cd clone
git init --quiet
git add .
git -c user.name=test -c user.email=test@example.org commit --quiet --message=first
git rev-parse HEAD
git archive HEAD | tar -x -C ../archive
both
touch untracked
both
cd ../archive
both
cd ../copy
both
`

func TestMakeAndGoBuildAgree(t *testing.T) {
	testenv.Slow(t)
	testenv.Program(t, "git", "git")
	for number, suffix := range map[string]string{"1.2.0-dev": "+COMMIT", "1.2.0": ""} {
		dir := t.TempDir()
		writeModule(t, filepath.Join(dir, "source"), number)
		script := exec.Command("sh", "-ec", agreementScript)
		script.Dir = dir
		script.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GOFLAGS=-trimpath", "GOWORK=off")
		out, err := script.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		commit, got, _ := strings.Cut(string(out), "\n")
		want := ""
		for _, version := range []string{number + suffix, number + "+COMMIT.dirty", number + suffix, number} {
			want += strings.Repeat(strings.Replace(version, "COMMIT", commit[:8], 1)+"\n", 2)
		}
		if got != want {
			t.Errorf("a clone, a modified one, an archive and a copy have the versions\n%swant\n%s", got, want)
		}
	}
}

// writeModule writes a program that prints its version with a copy of this package.
func writeModule(t *testing.T, dir, number string) {
	if err := os.CopyFS(filepath.Join(dir, "core/buildinfo"), os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	attributes, err := os.ReadFile("../../.gitattributes")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		".gitattributes":             string(attributes),
		"go.mod":                     "module m\n\ngo 1.26\n",
		"main.go":                    `package main; import "m/core/buildinfo"; func main() { println(buildinfo.Version("")) }`,
		"core/buildinfo/version.txt": number + "\n",
		"core/buildinfo/archive.txt": "$Format:%H$\n", // this tree may be an archive
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
