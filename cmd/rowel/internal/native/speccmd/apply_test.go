package speccmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
)

func TestApplyShowsItsPlanAndDoesIt(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	file := clitest.WriteFile(t, filepath.Join(t.TempDir(), "spec.hcl"), "partition \"main\" {\n  max_time = \"2h\"\n}\n")
	plan := `  partition "main" {
    default = true
+   max_time = "2h"
  }

0 to add, 1 to change, 0 to remove
`
	if got := f.Run(t, "apply", file, "--dry-run").OK(t); got != plan {
		t.Errorf("a dry run prints\n%s", got)
	}
	if got := f.Run(t, "export").OK(t); strings.Contains(got, "max_time") {
		t.Error("a dry run changes the specification")
	}
	if got := f.Run(t, "apply", file, "--yes").OK(t); got != plan+"Applied\n" {
		t.Errorf("it prints\n%s", got)
	}
	exported := f.Run(t, "export").OK(t)
	again := clitest.WriteFile(t, filepath.Join(t.TempDir(), "again.hcl"), exported)
	if got := f.Run(t, "apply", again, "--yes").OK(t); got != "Nothing to change\n" {
		t.Errorf("applying what was exported prints\n%s", got)
	}
	asJSON := clitest.WriteFile(t, filepath.Join(t.TempDir(), "again.json"), f.Run(t, "export", "--json").OK(t))
	if got := f.Run(t, "apply", asJSON, "--yes", "--json").OK(t); !strings.Contains(got, `"applied": false`) {
		t.Errorf("applying what was exported as JSON prints\n%s", got)
	}
}

func TestApplyRefusesWhatItCannotAskAboutOrRead(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	file := clitest.WriteFile(t, filepath.Join(t.TempDir(), "spec.hcl"), "partition \"main\" {\n  max_time = 2\n}\nlicences = \"a\"\n")
	if got := f.Run(t, "apply", file); got.Code != 64 || !strings.Contains(got.Stderr, "give --yes") {
		t.Errorf("without a terminal: %+v", got)
	}
	got := f.Run(t, "apply", file, "--yes")
	want := "rowel: " + file + ":2:14: partition.main.max_time: must be a string in quotes, not a number\n" +
		"rowel: " + file + ":4:1: licences: unknown key: did you mean licenses?\n"
	if diff := cmp.Diff(clitest.Result{Code: 65, Stderr: want}, got, cmp.AllowUnexported(clitest.Result{})); diff != "" {
		t.Error(diff)
	}
}
