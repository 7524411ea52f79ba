package importcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

func runImport(words string, action cli.ActionFunc) (code int, output string) {
	var text strings.Builder
	imports := Import()
	if action != nil {
		imports.Subcommands[0].Action = action
	}
	app := command.NewApp("test", nil, []*cli.Command{imports})
	app.Reader, app.Writer, app.ErrWriter = strings.NewReader(""), &text, &text
	code = command.Run(app, strings.Fields("import slurm "+words))
	return code, text.String()
}

func TestFlagsWithoutEffectAreRefused(t *testing.T) {
	for _, words := range []string{
		"--yes", "--only usage", "--live", "--live --yes --only nothing", "--live --yes --only usage --except usage",
		"--live --follow --dry-run", "--live --yes --interval 1s", "--live --yes --qos file", "--verify --queue", "--verify --only files",
		"--cut-over", "--verify --back", "--live --yes --cut-over --back", "--live --yes --cut-over --except nodes", "--live --yes --back --only queue",
	} {
		if code, output := runImport(words, nil); code != core.ExitUsage {
			t.Errorf("%s exits %d: %s", words, code, output)
		}
	}
}

func TestFollowOutlastsErrorsAndListsEachLeftoverOnce(t *testing.T) {
	dir, passes := t.TempDir(), 0
	if err := os.WriteFile(filepath.Join(dir, "squeue"), []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	step := func(_ context.Context, run *move.Run) error {
		run.Report(move.Item{Part: "p", Subject: "s", Text: "t", Left: true})
		switch passes++; passes {
		case 1:
			run.Unfinished("more")
		case 2:
			return errors.New("unreachable")
		}
		return nil
	}
	code, output := runImport("--live --follow --interval 1ms", func(c *cli.Context) error {
		base := move.Run{Slurm: &slurmlive.Slurm{Dir: dir}, Progress: func(string) {}}
		return (&importer{c: c, parts: []part{{"p", step}}, base: base, listed: map[move.Item]bool{}}).follow()
	})
	if code != 0 || passes != 3 || strings.Count(output, "p: s: not imported: t") != 1 {
		t.Errorf("exit %d after %d passes: %s", code, passes, output)
	}
}
