package structure

import (
	"regexp"
	"testing"
)

// A direct skip would be missing from the list that `make test` prints, and would pass in CI.
func TestOnlyTestenvSkipsTests(t *testing.T) {
	skip := regexp.MustCompile(`\b(t|tb|f)\.Skip(f|Now)?\(`)
	for _, file := range goFiles(t) {
		if !within(file, "test/testenv") && skip.MatchString(read(t, file)) {
			t.Errorf("%s skips a test directly: use testenv.Missing or testenv.Slow", file)
		}
	}
}
