package plugin

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

var updateReleased = flag.Bool("update", false, "rewrite released.txt from the git history")

// sourceDigest covers a plugin's package and the SDK packages that it imports, since all are in its module.
func sourceDigest(t *testing.T, tree fs.FS, dir string) string {
	t.Helper()
	files := map[string][]byte{}
	files["guest.mod"], _ = fs.ReadFile(tree, "plugins/guest.mod") // the first release has none
	for dirs := []string{dir}; len(dirs) > 0; dirs = dirs[1:] {
		names, _ := fs.Glob(tree, dirs[0]+"/*")
		for _, name := range names {
			content, err := fs.ReadFile(tree, name) // fails for a directory
			if _, seen := files[name]; seen || err != nil || strings.HasSuffix(name, "_test.go") || path.Ext(name) == ".md" {
				continue
			}
			if files[name] = content; path.Ext(name) != ".go" {
				continue
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), name, content, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, imported := range parsed.Imports {
				if own, ok := strings.CutPrefix(strings.Trim(imported.Path.Value, `"`), "github.com/rowelhq/rowel/"); ok {
					dirs = append(dirs, own)
				}
			}
		}
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(sum, "%s %d\n%s", name, len(files[name]), files[name])
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

// describeShipped returns "KIND/NAME VERSION DIGEST" for each plugin of a source tree.
func describeShipped(t *testing.T, tree fs.FS) (lines []string) {
	t.Helper()
	mains, _ := fs.Glob(tree, "plugins/*/*/main.go")
	for _, main := range mains {
		source, err := fs.ReadFile(tree, main)
		if err != nil || versionIn(source) == "" {
			t.Fatalf(`%s declares no Version: "X.Y.Z": %v`, main, err)
		}
		dir := path.Dir(main)
		lines = append(lines, strings.TrimPrefix(dir, "plugins/")+" "+versionIn(source)+" "+sourceDigest(t, tree, dir))
	}
	return lines
}

func rewriteReleased(t *testing.T) string {
	var list strings.Builder
	for _, release := range testenv.Releases() {
		dir := t.TempDir()
		export := exec.Command("sh", "-c", `git -C ../.. archive "$1" plugins sdk | tar -x -C "$2"`, "sh", release.Commit, dir)
		if out, err := export.CombinedOutput(); err != nil {
			t.Fatalf("export release %s: %v\n%s", release.Name, err, out)
		}
		for _, line := range describeShipped(t, os.DirFS(dir)) {
			fmt.Fprintln(&list, release.Name, line)
		}
	}
	if err := os.WriteFile("released.txt", []byte(list.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return list.String()
}

// A cluster refuses a second module under an installed version. A version that no release has may still change.
func TestShippedVersionsChangeWithTheirSource(t *testing.T) {
	released := releasedPlugins
	if *updateReleased {
		released = rewriteReleased(t)
	}
	for _, release := range testenv.Releases() {
		if !strings.Contains("\n"+released, "\n"+release.Name+" ") {
			t.Errorf("released.txt lacks release %s: run this test with -update", release.Name)
		}
	}
	for _, line := range describeShipped(t, os.DirFS("../..")) {
		version := line[:strings.LastIndex(line, " ")]
		if strings.Contains(released, " "+version+" ") && !strings.Contains(released, " "+line+"\n") {
			t.Errorf("%s was released with other source, its own or the SDK's: raise its version", version)
		}
	}
}

func TestOnlyEarlierShippedVersionsAreOutdated(t *testing.T) {
	for _, c := range []struct {
		kind          core.PluginKind
		name, version string
		want          bool
	}{
		{core.PluginAdmission, "limits", "0.1.0", true},
		{"", "limits", "0.1.0", true},
		{core.PluginAdmission, "limits", ShippedVersion("limits"), false},
		{core.PluginAdmission, "limits", "7.0.0", false},
		{core.PluginPolicy, "limits", "0.1.0", false},
		{core.PluginCheck, "count", "0.1.0", false},
	} {
		if got := Outdated(c.kind, core.PluginRef{Name: c.name, Version: c.version}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
