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

// eachCommand calls visit for every command that has no subcommands.
func eachCommand(name string, commands []*cli.Command, visit func(name string, c *cli.Command)) {
	for _, c := range commands {
		if c.Subcommands == nil {
			visit(name+" "+c.Name, c)
		}
		eachCommand(name+" "+c.Name, c.Subcommands, visit)
	}
}

func TestAbbreviationsOfBothReleases(t *testing.T) {
	app := newApp(time.Now)
	for _, c := range []struct{ owner, word, want string }{
		{"rowel sacct", "us", "user"},
		{"rowel srun", "qui", "quiet"},
		{"rowel salloc", "no-", "no-kill"},
		{"rowel run", "wai", "wait-all-nodes"},
		{"rowel run", "wait", "wait"},
		{"rowel sacct", "f", "format"},
		{"rowel node drain", "re", "reason"},
		{"rowel submit", "nta", `submit: ambiguous option "--nta"`},
	} {
		if got := selectedOption(app, c.owner, c.word); got != c.want && !strings.HasPrefix(got, c.want+": ") {
			t.Errorf("%s --%s: got %s, want %s", c.owner, c.word, got, c.want)
		}
	}
}
