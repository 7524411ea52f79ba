package planted

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

// span is a range of lines, with both ends.
type span struct{ First, Last int }

// changes has the chosen lines of each source file, by its path in the repository.
type changes map[string][]span

func (c changes) overlap(file string, lines span) bool {
	return slices.ContainsFunc(c[file], func(s span) bool { return s.First <= lines.Last && lines.First <= s.Last })
}

// notProduct matches tests, their helpers and their data, and the module kubernetes.
var notProduct = regexp.MustCompile(`_test\.go$|(^|/)(\w*test|testdata)/|^kubernetes/`)

// changedLines returns the lines below the paths that the working tree has gained since a commit. Without a commit, it
// returns all of their lines.
func changedLines(t *testing.T, root, since string, paths []string) changes {
	chosen := changes{}
	whole := []string{"ls-files", "-z", "--others", "--exclude-standard"}
	if since == "" {
		whole = append(whole, "--cached")
	} else {
		// Given the paths, git would take a file that has moved there for a new one.
		diff := git(t, root, "diff", "--unified=0", "--find-renames", "--no-color", "--no-ext-diff", "--dst-prefix=b/", since, "--")
		added := parseDiff(diff)
		for file := range strings.SplitSeq(git(t, root, append([]string{"ls-files", "-z", "--"}, paths...)...), "\x00") {
			if lines := added[file]; lines != nil {
				chosen[file] = lines
			}
		}
	}
	for file := range strings.SplitSeq(git(t, root, slices.Concat(whole, []string{"--"}, paths)...), "\x00") {
		chosen[file] = []span{{1, math.MaxInt}}
	}
	for file := range chosen {
		if filepath.Ext(file) != ".go" || notProduct.MatchString(file) {
			delete(chosen, file)
		}
	}
	return chosen
}

var hunk = regexp.MustCompile(`^@@ -\S+ \+(\d{1,9})(?:,(\d{1,9}))? @@`)

// parseDiff returns the added lines of a diff without context.
func parseDiff(diff string) changes {
	added := changes{}
	file, inHeader := "", false
	for line := range strings.SplitSeq(diff, "\n") {
		if strings.HasPrefix(line, "diff ") {
			inHeader = true
		} else if name, found := strings.CutPrefix(line, "+++ b/"); found && inHeader {
			file, inHeader = strings.TrimSuffix(name, "\t"), false
		} else if match := hunk.FindStringSubmatch(line); match != nil {
			first, _ := strconv.Atoi(match[1])
			count, err := strconv.Atoi(match[2])
			if err != nil {
				count = 1
			}
			if count > 0 {
				added[file] = append(added[file], span{first, first + count - 1})
			}
		}
	}
	return added
}

func git(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	command := exec.Command("git", append([]string{"-c", "core.quotePath=false"}, args...)...)
	command.Dir = dir
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		t.Fatalf("git %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return string(out)
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

// newRepository returns a directory with one commit of the files.
func newRepository(t *testing.T, files map[string]string) string {
	testenv.Program(t, "git", "git")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	dir := t.TempDir()
	writeFiles(t, dir, files)
	git(t, dir, "init", "--quiet")
	git(t, dir, "add", ".")
	git(t, dir, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--message=first")
	return dir
}

func TestChangedLinesAreThoseOfTheProduct(t *testing.T) {
	dir := newRepository(t, map[string]string{"a/a.go": "1\n2\n3\n4\n", "a/moved.go": "kept\n", "b/b.go": "1\n2\n"})
	git(t, dir, "mv", "a/moved.go", "b/moved.go")
	writeFiles(t, dir, map[string]string{
		"a/a.go": "1\n++ b/x.go\nnew\n3\n4\nnew\n", "b/b.go": "1\n", "b/new.go": "1\n",
		"a/a_test.go": "1\n", "a/testdata/x.go": "1\n", "a/atest/x.go": "1\n", "a/README.md": "1\n",
	})
	all := []span{{1, math.MaxInt}}
	for name, c := range map[string]struct {
		since string
		paths []string
		want  changes
	}{
		"since a commit":   {"HEAD", nil, changes{"a/a.go": {{2, 3}, {6, 6}}, "b/new.go": all}},
		"below a path":     {"HEAD", []string{"a"}, changes{"a/a.go": {{2, 3}, {6, 6}}}},
		"moved to a path":  {"HEAD", []string{"b"}, changes{"b/new.go": all}},
		"without a commit": {"", []string{"b"}, changes{"b/b.go": all, "b/moved.go": all, "b/new.go": all}},
	} {
		if diff := cmp.Diff(c.want, changedLines(t, dir, c.since, c.paths)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func FuzzParseDiff(f *testing.F) {
	f.Add("diff --git a/x b/x\n+++ b/x\n@@ -1 +2,3 @@\n@@ -4,2 +9,0 @@\n")
	f.Fuzz(func(t *testing.T, diff string) {
		for file, spans := range parseDiff(diff) {
			for _, s := range spans {
				if s.First < 0 || s.Last < s.First {
					t.Errorf("%s has the lines %v", file, s)
				}
			}
		}
	})
}
