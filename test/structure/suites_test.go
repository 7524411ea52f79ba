package structure

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSuitesGoOnAfterAFailure(t *testing.T) {
	dir := t.TempDir()
	const makefile = "bad:\n\t@echo '--- FAIL: TestOne (1s)'; false\ngood:\n\t@test $$CI = true\n"
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte(makefile), 0o644); err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("../run-suites.sh")
	if err != nil {
		t.Fatal(err)
	}
	for targets, want := range map[string]string{
		"bad good": `\| bad \| FAILED \| \d+ \| TestOne \|\n\| good \| passed \|`,
		"good":     `-- \|\n\| good \| passed \| \d+ \|  \|\n$`,
	} {
		run := exec.Command(script, append([]string{"logs"}, strings.Fields(targets)...)...)
		run.Dir, run.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
		out, err := run.Output()
		if !regexp.MustCompile(want).Match(out) || (err == nil) != (targets == "good") {
			t.Errorf("%s: %v\n%s", targets, err, out)
		}
	}
}
