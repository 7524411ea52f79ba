package main

import (
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// selectedOption returns the name of the option that "--word" selects in a command or an #SBATCH line, or the error.
func selectedOption(app *cli.App, owner, word string) string {
	if owner == "#SBATCH" {
		settings, err := batch.Directives([]byte("#SBATCH --" + word))
		if err != nil {
			settings, err = batch.Directives([]byte("#SBATCH --" + word + "=1"))
		}
		if err != nil {
			return err.Error()
		}
		return settings[0].Option.Name
	}
	words := append(strings.Fields(owner)[1:], "--"+word+"=true")
	if owner == "rowel" {
		words = append(words, "status")
	}
	line, err := command.Parse(app, words)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSuffix(strings.TrimPrefix(line.Words("rowel")[1+len(line.Path)], "--"), "=true")
}

// Slurm 24.11 accepts all but the last.
func TestPrefixesOfSlurmsOptions(t *testing.T) {
	app := newApp(time.Now)
	for _, c := range []struct{ owner, word, want string }{
		{"#SBATCH", "cons", "constraint"},
		{"#SBATCH", "spread", "spread-job"},
		{"rowel sbatch", "cons", "constraint"},
		{"rowel sbatch", "sp", "spread-job"},
		{"rowel srun", "cons", "constraint"},
		{"rowel srun", "sp", "spread-job"},
		{"rowel srun", "par", "partition"},
		{"rowel srun", "wait", "wait"},
		{"rowel salloc", "sp", "spread-job"},
		{"rowel sacct", "re", "reason"},
		{"rowel sacctmgr", "re", "readonly"},
		{"rowel scancel", "r", "reservation"},
		{"rowel sdiag", "re", "reset"},
		{"rowel squeue", "re", "reservation"},
		{"rowel sinfo", "F", "Format"},
		{"rowel sshare", "lo", "long"},
		{"rowel sshare", "f", "format"},
		{"rowel sbatch", "nta", `submit: ambiguous option "--nta"`},
	} {
		if got := selectedOption(app, c.owner, c.word); got != c.want && !strings.HasPrefix(got, c.want+": ") {
			t.Errorf("%s --%s: got %s, want %s", c.owner, c.word, got, c.want)
		}
	}
}

func TestRenamedOptionsNameTheirReplacement(t *testing.T) {
	app := newApp(time.Now)
	t.Setenv("ROWEL_ADDR", "unix:"+t.TempDir()+"/none")
	for _, c := range []struct{ owner, word, want string }{
		{"rowel", "patience", "it is now --retry-timeout"},
		{"rowel queue", "patience", "it is now --retry-timeout"},
		{"rowel sbatch", "patience", "it is now --retry-timeout"},
		{"rowel simulate", "gate", "it is now --rule"},
	} {
		if got := selectedOption(app, c.owner, c.word); !strings.Contains(got, c.want) {
			t.Errorf("%s --%s: got %s, want %s", c.owner, c.word, got, c.want)
		}
	}
}
