package command

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"
)

// Manual builds a command's long help from a paragraph, examples and exit statuses such as "64 usage error".
func Manual(paragraph, example string, exits ...string) string {
	var b strings.Builder
	b.WriteString(strings.TrimSpace(paragraph))
	b.WriteString("\n\nEXAMPLE\n")
	for line := range strings.SplitSeq(strings.TrimSpace(example), "\n") {
		b.WriteString("  " + strings.TrimSpace(line) + "\n")
	}
	b.WriteString("\nEXIT STATUS\n")
	for _, exit := range exits {
		code, meaning, _ := strings.Cut(exit, " ")
		fmt.Fprintf(&b, "  %-4s %s\n", code, meaning)
	}
	return b.String()
}

// Common exit statuses, as arguments of Manual.
const (
	ExitDone         = "0 success"
	ExitRefused      = "1 refused: not found, wrong state or permission denied"
	ExitUsage        = "64 usage error"
	ExitUnavailable  = "69 no controller is reachable or ready"
	ExitCannotCreate = "73 the file cannot be written"

	ExitSlurmFailed = "1 usage error, or the request was refused" // of the commands that have only Slurm's name
)

// Help returns the command "rowel help".
func Help() *cli.Command {
	return &cli.Command{
		Name:      "help",
		Usage:     "show help for a command",
		ArgsUsage: "[COMMAND...]",
		Description: Manual(`Prints a command's description, examples, exit codes and options. Without COMMAND, lists
all commands.`,
			"rowel help submit", ExitDone, ExitUsage),
		Action: func(c *cli.Context) error {
			line, err := Parse(c.App, append(c.Args().Slice(), "--help"))
			if err != nil {
				return err
			}
			if len(line.Args) > 0 {
				return UsageErrorf("%sunknown command %.80q", line.errorPrefix(), line.Args[0])
			}
			return writeHelp(c.App.Writer, line)
		},
	}
}

// writeHelp prints the help of a line's command, or of the program if it has none.
func writeHelp(w io.Writer, line *Line) error {
	var b strings.Builder
	if len(line.Path) == 0 {
		writeProgramHelp(&b, line.app)
	} else {
		writeCommandHelp(&b, line.Path)
		line.writeSiteHelp(&b)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// firstSteps opens the program's help, and fits on one screen with its heading.
const firstSteps = `
EXAMPLE
  rowel dev                            # start a cluster on this machine
  rowel run -- hostname                # run a command and show its output
  rowel submit --time 2h train.sh      # queue a script; output: slurm-ID.out
  rowel submit -- python3 train.py     # queue a command
  rowel queue                          # list pending and running jobs
  rowel explain ID                     # why does a job wait?
  rowel logs ID                        # print a job's output
  rowel cancel ID                      # stop a job
  rowel history                        # list finished jobs
  rowel submit --help                  # CPUs, memory, GPUs and other options
`

func writeProgramHelp(b *strings.Builder, app *cli.App) {
	fmt.Fprintf(b, "rowel - %s\n\nUSAGE\n  rowel COMMAND [options] [arguments]\n", app.Usage)
	b.WriteString(firstSteps)
	titles := []struct{ category, title string }{
		{CategoryJobs, "JOBS"},
		{CategoryCluster, "CLUSTER"},
		{CategoryDaemons, "DAEMONS"},
		{CategorySlurm, "SLURM COMMANDS"},
		{"", "OTHER"},
	}
	for _, t := range titles {
		var commands []*cli.Command
		for _, c := range app.Commands {
			known := c.Category == CategoryJobs || c.Category == CategoryCluster || c.Category == CategoryDaemons || c.Category == CategorySlurm
			if c.Category == t.category || t.category == "" && !known {
				commands = append(commands, c)
			}
		}
		if len(commands) > 0 {
			fmt.Fprintf(b, "\n%s\n", t.title)
			writeCommandList(b, commands)
		}
	}
	b.WriteString("\nCOMMON OPTIONS\n")
	writeFlags(b, app.Flags)
	b.WriteString("\nType \"rowel COMMAND --help\" for a command's options and examples.\n")
}

// Command categories, which are the sections of the program's help.
const (
	CategoryJobs    = "jobs"
	CategoryCluster = "cluster"
	CategoryDaemons = "daemons"
	CategorySlurm   = "slurm"
)

func writeCommandHelp(b *strings.Builder, path []*cli.Command) {
	c := path[len(path)-1]
	name := (&Line{Path: path}).name()
	fmt.Fprintf(b, "%s - %s\n\nUSAGE\n", name, c.Usage)
	if len(c.Subcommands) > 0 {
		fmt.Fprintf(b, "  %s COMMAND [options] [arguments]\n", name)
		if c.Description != "" {
			fmt.Fprintf(b, "\n%s\n", strings.TrimSpace(c.Description))
		}
		b.WriteString("\nCOMMANDS\n")
		writeCommandList(b, c.Subcommands)
		return
	}
	usages := cmp.Or(c.UsageText, strings.TrimSpace(name+" [options] "+c.ArgsUsage))
	for usage := range strings.SplitSeq(usages, "\n") {
		fmt.Fprintf(b, "  %s\n", usage)
	}
	if c.Description != "" {
		fmt.Fprintf(b, "\n%s\n", strings.TrimSpace(c.Description))
	}
	if len(c.Flags) > 0 {
		b.WriteString("\nOPTIONS\n")
		writeFlags(b, c.Flags)
	}
}

func writeCommandList(b *strings.Builder, commands []*cli.Command) {
	for _, c := range commands {
		if !c.Hidden {
			fmt.Fprintf(b, "  %-12s %s\n", c.Name, c.Usage)
		}
	}
}

// isShown reports whether the help and the completion offer a flag.
func isShown(f cli.Flag) bool {
	_, isRefused := f.(*refusedFlag)
	visible, mayHide := f.(cli.VisibleFlag)
	return !isRefused && (!mayHide || visible.IsVisible())
}

func writeFlags(b *strings.Builder, flags []cli.Flag) {
	for _, f := range flags {
		documented, ok := f.(cli.DocGenerationFlag)
		if !ok || !isShown(f) {
			continue
		}
		names := f.Names()
		metavar, usage := splitMetavar(documented.GetUsage())
		short := "    "
		if len(names) > 1 && len(names[1]) == 1 {
			short = "-" + names[1] + ", "
		}
		text := short + "--" + names[0]
		if optional, ok := f.(*optionalValueFlag); ok && optional.implied != "" {
			text += "[=" + metavar + "]"
		} else if documented.TakesValue() {
			text += " " + metavar
		}
		fmt.Fprintf(b, "  %-28s %s\n", text, usage)
	}
}

// splitMetavar extracts the backquoted placeholder from a flag's usage. A leading placeholder is removed from the
// text; any other stays as a word.
func splitMetavar(usage string) (metavar, rest string) {
	before, after, ok := strings.Cut(usage, "`")
	name, tail, closed := strings.Cut(after, "`")
	switch {
	case !ok || !closed:
		return "VALUE", usage
	case before == "":
		return name, strings.TrimSpace(tail)
	}
	return name, before + name + tail
}
