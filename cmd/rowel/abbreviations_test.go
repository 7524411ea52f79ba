package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrev"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// selectedOption returns the name of the option that "--word" selects in a command or an #SBATCH line, or the error.
func selectedOption(app *cli.App, owner, word string) string {
	if owner == abbrev.Directive {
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

// test/compat derives released.txt from the releases. Here every command gains a rival for each of its options.
func TestNewOptionsLeaveReleasedAbbreviationsAlone(t *testing.T) {
	app := newApp(time.Now)
	eachCommand("rowel", app.Commands, func(_ string, c *cli.Command) {
		for _, f := range slices.Clone(c.Flags) {
			c.Flags = slices.Insert(c.Flags, 0, cli.Flag(&cli.BoolFlag{Name: f.Names()[0] + "-new"}))
		}
	})
	table, err := os.ReadFile("internal/cli/abbrev/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(table)), "\n")[1:] {
		fields := strings.Split(line, "\t")
		owner, shortest, longest, option := fields[0], fields[1], fields[2], fields[3]
		for n := len(shortest); n <= len(longest); n++ {
			if got := selectedOption(app, owner, longest[:n]); got != option {
				t.Errorf("%s --%s: got %s, want %s", owner, longest[:n], got, option)
			}
		}
	}
}

func TestNoOptionIsHiddenByAReleasedAbbreviation(t *testing.T) {
	check := func(owner string, names ...string) {
		for _, name := range names {
			if option := abbrev.Option(owner, name); len(name) > 1 && option != "" && !slices.Contains(names, option) {
				t.Errorf("%s --%s meant --%s in a release: choose another name", owner, name, option)
			}
		}
	}
	eachCommand("rowel", newApp(time.Now).Commands, func(name string, c *cli.Command) {
		for _, f := range c.Flags {
			check(name, f.Names()...)
		}
	})
	for _, o := range batch.Options() {
		if o.At(batch.InScript) {
			check(abbrev.Directive, o.Name, o.Alias)
		}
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
