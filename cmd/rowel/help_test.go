package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// commandsThatRun are all commands with nothing below them that help lists.
func commandsThatRun(commands []*cli.Command) []*cli.Command {
	var found []*cli.Command
	for _, c := range commands {
		switch {
		case c.Hidden:
		case len(c.Subcommands) > 0:
			found = append(found, commandsThatRun(c.Subcommands)...)
		default:
			found = append(found, c)
		}
	}
	return found
}

func TestEveryCommandExplainsItself(t *testing.T) {
	for _, c := range commandsThatRun(newApp(nil).Commands) {
		if c.Usage == "" || strings.HasSuffix(c.Usage, ".") || strings.ToLower(c.Usage[:1]) != c.Usage[:1] {
			t.Errorf("%s: usage %q is not an imperative line", c.Name, c.Usage)
		}
		for _, part := range []string{"\n\nEXAMPLE\n  rowel ", "\n\nEXIT STATUS\n"} {
			if !strings.Contains(strings.Replace(c.Description, `eval "$(rowel`, "rowel", 1), part) {
				t.Errorf("%s: no %q in its description", c.Name, strings.TrimSpace(part))
			}
		}
	}
}

func TestHelpShowsTheDefaultOfEveryFlag(t *testing.T) {
	statesDefault := regexp.MustCompile(`\(default: .+\)|\(required\)| (ignored with a warning|no effect|refused): `)
	for _, c := range commandsThatRun(newApp(nil).Commands) {
		for _, f := range c.Flags {
			documented, name := f.(cli.DocGenerationFlag), f.Names()[0]
			if !documented.TakesValue() || isRefusedOption(c, name) {
				continue
			}
			usage := strings.ReplaceAll(documented.GetUsage(), "`", " ")
			if !statesDefault.MatchString(usage) {
				t.Errorf("%s --%s: help %q gives no default", c.Name, name, usage)
			}
			_, stated, _ := strings.Cut(usage, "(default: ")
			if value := shortValue(documented); value != "" && !strings.Contains(stated, value) {
				t.Errorf("%s --%s: help %q does not give the default %s", c.Name, name, usage, value)
			}
		}
	}
}

// isRefusedOption reports whether a flag is an unsupported job option, which help omits.
func isRefusedOption(c *cli.Command, name string) bool {
	return slices.Contains([]string{"submit", "sbatch", "run", "srun", "alloc", "salloc"}, c.Name) &&
		slices.ContainsFunc(batch.Options(), func(o batch.Option) bool { return o.Name == name && o.Lacks != "" })
}

// shortValue returns a flag's preset value as help writes it (1h for 1h0m0s), or "" if it has none.
func shortValue(f cli.DocGenerationFlag) string {
	value := f.GetValue()
	if _, ok := f.(*cli.DurationFlag); ok {
		value = regexp.MustCompile(`(h)0m0s$|(m)0s$|^0s$`).ReplaceAllString(value, "$1$2")
	}
	if value == "0" || value == "0.000000" {
		return ""
	}
	if _, ok := f.(*cli.Float64Flag); ok {
		return strings.TrimRight(value, "0")
	}
	return value
}

func TestEveryCommandKnowsItsFlagsByOneName(t *testing.T) {
	for _, c := range commandsThatRun(newApp(nil).Commands) {
		seen := map[string]bool{}
		for _, f := range c.Flags {
			for _, name := range f.Names() {
				if seen[name] || name == "help" {
					t.Errorf("%s: flag %q is defined twice", c.Name, name)
				}
				seen[name] = true
			}
		}
	}
}
