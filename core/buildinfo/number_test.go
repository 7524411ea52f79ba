package buildinfo

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

// parseNumber returns the three parts of a release's number, padded so that they compare as text.
func parseNumber(t *testing.T, release string) (parts []string) {
	t.Helper()
	if !regexp.MustCompile(`^(0|[1-9]\d{0,3})(\.(0|[1-9]\d{0,3})){2}$`).MatchString(release) {
		t.Fatalf("invalid version %q: want X.Y.Z, in version.txt also X.Y.Z-dev", release)
	}
	for part := range strings.SplitSeq(release, ".") {
		parts = append(parts, strings.Repeat("0", 4-len(part))+part)
	}
	return parts
}

// A release's own commit cannot be in Releases, so the number is always above all of those.
func TestNumberFollowsTheReleasesAndHeadsTheChangelog(t *testing.T) {
	next, inDevelopment := strings.CutSuffix(strings.TrimSpace(number), "-dev")
	want := []string{next}
	if inDevelopment {
		want = []string{"Unreleased"}
	}
	for _, release := range slices.Backward(testenv.Releases()) {
		want = append(want, release.Name)
		if slices.Compare(parseNumber(t, next), parseNumber(t, release.Name)) <= 0 {
			t.Errorf("%s is released: give version.txt a higher number, with -dev", release.Name)
		}
	}

	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	var sections []string
	for line := range strings.Lines(string(changelog)) {
		if heading, found := strings.CutPrefix(line, "## "); found {
			sections = append(sections, strings.TrimSpace(heading))
		}
	}
	if diff := cmp.Diff(want, sections); diff != "" {
		t.Errorf("see \"Making a release\" in docs/development.md (-version.txt and Releases +CHANGELOG.md):\n%s", diff)
	}
}
