package slurmlive

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
)

func TestRowsEndAfterTheirLastCell(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "a|b|\n|\n|\n": `["a" "b"]["" "\n"]`, "a|b|": "error", "a|b|c|\n": "error", "a|b|\nc|\n": `["a" "b"]error`,
	} {
		got := ""
		err := ReadRows(iotest.OneByteReader(strings.NewReader(text)), 2, "|", func(cells []string) error {
			got += fmt.Sprintf("%q", cells)
			return nil
		})
		if err != nil {
			got += "error"
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestStreamEndsWithTheFirstFailure(t *testing.T) {
	run, stop := Runner((&Slurm{Dir: "/bin"}).Run), errors.New("stop")
	read := func(from io.Reader) error { return ReadRows(from, 1, "|", func([]string) error { return stop }) }
	if err := run.Stream(t.Context(), "sh", []string{"-c", "echo 'a|'; exec sleep 600"}, read); !errors.Is(err, stop) {
		t.Errorf("the reader failed, but the error is %v", err)
	}
	if err := run.Stream(t.Context(), "sh", []string{"-c", "printf half; exit 3"}, read); !errors.As(err, new(*exec.ExitError)) {
		t.Errorf("the command failed, but the error is %v", err)
	}
}
