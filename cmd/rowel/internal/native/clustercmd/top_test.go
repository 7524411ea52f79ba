package clustercmd_test

import (
	"strings"
	"testing"
)

func TestTopWithoutATerminalIsOnePage(t *testing.T) {
	text := rowel.Populated(t).Run(t, "top").OK(t)
	for _, want := range []string{"cluster prod  leader ctl-1\n", "] 4 of 128\n", "PARTITION RUNNING CPUS PENDING REASONS\nmain            1    8       4 Resources 4\n", "7     train alice main      R  1:00:05    8 n[1-2]\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
	if strings.Contains(text, "\x1b") {
		t.Error("it draws as on a terminal")
	}
}
