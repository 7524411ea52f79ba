package command

import (
	"context"
	"os/signal"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"
)

// Run parses and runs the words after the program name, prints any error and returns the exit code.
func Run(app *cli.App, words []string) int {
	line, err := Parse(app, words)
	if err != nil {
		return report(app.ErrWriter, err)
	}
	if line.Help {
		return report(app.ErrWriter, writeHelp(app.Writer, app, line.Path))
	}
	return report(app.ErrWriter, app.RunContext(context.Background(), line.Words(app.Name)))
}

// Clock gives the time; commands that show how long something took are given one.
type Clock func() time.Time

// NewApp assembles the program. The flags are those that may precede the command name.
func NewApp(version string, flags []cli.Flag, commands []*cli.Command) *cli.App {
	app := &cli.App{
		Name:           "rowel",
		Usage:          "run batch jobs on a cluster whose decisions are plugins",
		Version:        version,
		HideHelp:       true,
		HideVersion:    true,
		Flags:          flags,
		Commands:       commands,
		ExitErrHandler: func(*cli.Context, error) {}, // run reports
	}
	for _, c := range app.Commands {
		finish(c)
	}
	return app
}

// finish gives a command, and those below it, what all have in common.
func finish(c *cli.Command) {
	c.HideHelp = true
	c.OnUsageError = func(c *cli.Context, err error, _ bool) error {
		return UsageErrorf("%s: %w", Name(c), err)
	}
	for _, sub := range c.Subcommands {
		finish(sub)
	}
}

// Name returns the command that runs, as errors name it: "node drain".
func Name(c *cli.Context) string {
	return strings.TrimPrefix(c.Command.HelpName, "rowel ")
}

// WantArgs refuses a command line with fewer or more arguments than a command has; most
// below zero means any number.
func WantArgs(c *cli.Context, least, most int) error {
	switch n := c.NArg(); {
	case n < least:
		return UsageErrorf("%s: %s is missing. Type \"rowel %[1]s --help\" for an example", Name(c), c.Command.ArgsUsage)
	case most >= 0 && n > most:
		return UsageErrorf("%s: %.80q is one argument too many", Name(c), c.Args().Get(most))
	}
	return nil
}

// SignalContext returns a context that ends when the process is asked to stop. A second
// request is no urgency: see supervisor.Guard.
func SignalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, unix.SIGTERM, unix.SIGINT)
}
