package structure

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// A test that skips itself directly would be missing from the list that `make test-all` prints, and would pass in CI.
// One that reads -short itself would never run in full.
func TestOnlyTestenvSkipsTests(t *testing.T) {
	skip := regexp.MustCompile(`\b(t|tb|f)\.Skip(f|Now)?\(|\btesting\.Short\(`)
	for _, file := range goFiles(t) {
		if !within(file, "test/testenv") && file != "test/e2e/main_test.go" && skip.MatchString(read(t, file)) {
			t.Errorf("%s skips a test directly: use testenv.Missing or testenv.Slow", file)
		}
	}
}

// `make test-timed` selects tests by their name and package, and no other target runs a test that calls testenv.Timed.
func TestOnlyTimedTestsCallTimed(t *testing.T) {
	const call = "\ttestenv.Timed(t)\n"
	named := regexp.MustCompile(`(?m)^func TestTimed[A-Z].*\n(.*\n)`)
	for _, file := range goFiles(t) {
		text, tests := read(t, file), 0
		if path.Dir(file) == "test/e2e" {
			for _, test := range named.FindAllStringSubmatch(text, -1) {
				tests++
				if test[1] != call {
					t.Errorf("%s: a test named TestTimed… must begin with testenv.Timed", file)
				}
			}
		}
		if strings.Count(text, call) > tests {
			t.Errorf("%s: only the tests named TestTimed… in test/e2e may call testenv.Timed", file)
		}
	}
}
