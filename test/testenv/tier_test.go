package testenv

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// setFlag changes a flag of package testing until the test ends.
func setFlag(t *testing.T, name, value string) {
	t.Helper()
	old := flag.Lookup(name).Value.String()
	if err := flag.Set(name, value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = flag.Set(name, old) })
}

func TestShortRunRecordsEveryTestThatItSkips(t *testing.T) {
	defer func(old string) { slowLog = old }(slowLog)
	setFlag(t, "test.short", "true")
	t.Setenv("CI", "true")
	for name, declare := range map[string]func(testing.TB){
		"slow":    Slow,
		"root":    func(t testing.TB) { Root(t, "test") },
		"program": func(t testing.TB) { Program(t, "sh", "dash") },
		"missing": func(t testing.TB) { Missing(t, "something") },
	} {
		slowLog = filepath.Join(t.TempDir(), "slow")
		t.Run(name, func(t *testing.T) {
			declare(t)
			t.Error("the test was not skipped")
		})
		const want = "./test/testenv TestShortRunRecordsEveryTestThatItSkips\n"
		if got, err := os.ReadFile(slowLog); string(got) != want {
			t.Errorf("%s: recorded %q (%v), want %q", name, got, err, want)
		}
	}
}

func TestDurationsAreAssertedOnlyOnRequest(t *testing.T) {
	for pattern, runs := range map[string]bool{"": false, ".": false, "^TestTimed": true, "TestTimedFailStop/port": true} {
		setFlag(t, "test.run", pattern)
		got := &outcome{TB: t}
		Timed(got)
		if skipped := strings.HasPrefix(got.text, "skip"); skipped == runs {
			t.Errorf("-run %q: skipped is %v", pattern, skipped)
		}
	}
}
