package testenv

import (
	"fmt"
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
