package testenv

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// outcome records how a test would have ended.
type outcome struct {
	testing.TB
	text string
}

func (o *outcome) Skip(args ...any)  { o.text = "skip: " + fmt.Sprint(args...) }
func (o *outcome) Fatal(args ...any) { o.text = "fail: " + fmt.Sprint(args...) }

func TestMissingRequirementSkipsLocallyAndFailsInCI(t *testing.T) {
	setFlag(t, "test.short", "false")
	t.Setenv("ROWEL_SKIP_LOG", "")
	for ci, want := range map[string]string{"": "skip", "false": "skip", "0": "skip", "true": "fail", "1": "fail"} {
		t.Setenv("CI", ci)
		got := &outcome{TB: t}
		if path := Program(got, "sh", "dash"); path == "" || got.text != "" {
			t.Errorf("CI=%s: sh gives path %q and outcome %q", ci, path, got.text)
		}
		Program(got, "no-such-program", "some-package")
		if !strings.HasPrefix(got.text, want+": requires no-such-program on PATH (Debian package some-package)") {
			t.Errorf("CI=%s: %q, want %s with the reason", ci, got.text, want)
		}
	}
}

func TestSkipsAreListed(t *testing.T) {
	setFlag(t, "test.short", "false")
	log := filepath.Join(t.TempDir(), "skips")
	t.Setenv("ROWEL_SKIP_LOG", log)
	t.Setenv("CI", "")
	for _, c := range [][2]string{{"a", "root"}, {"b", "two\nlines"}, {"c", "root"}} {
		t.Run(c[0], func(t *testing.T) { Missing(&outcome{TB: t}, "%s", c[1]) })
	}
	list := exec.Command("sh", "../scripts/list-skips.sh", "sh", "-c", `cp "$0" "$ROWEL_SKIP_LOG"; exit 3`, log)
	out, _ := list.CombinedOutput()
	const want = `
Skipped tests: 3
  requires root
    test/testenv TestSkipsAreListed/a
    test/testenv TestSkipsAreListed/c
  requires two lines
    test/testenv TestSkipsAreListed/b
`
	if code := list.ProcessState.ExitCode(); string(out) != want || code != 3 {
		t.Errorf("exit code %d with %s\nwant 3 with %s", code, out, want)
	}
}
