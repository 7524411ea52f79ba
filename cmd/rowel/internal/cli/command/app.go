package command

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"
)

// Run parses and runs the words after the program name, prints any error and returns the exit code.
func Run(app *cli.App, words []string) int { return reportError(app.ErrWriter, Execute(app, words)) }

// Failure is a command's error that is about to be printed.
type Failure struct {
	Err  error
	Text string // complete lines
	Code int
}

// RunWith is Run, but translate can change the text and exit code of a printed error.
func RunWith(app *cli.App, words []string, translate func(words []string, f *Failure)) int {
	var text strings.Builder
	f := Failure{Err: Execute(app, words)}
	f.Code = reportError(&text, f.Err)
	if f.Text = text.String(); f.Text != "" {
		translate(words, &f)
		fmt.Fprint(app.ErrWriter, f.Text)
	}
	if queue, ok := app.ErrWriter.(logQueue); ok {
		queue.Flush(time.Second)
	}
	return f.Code
}

// logQueue is what a daemon puts in place of standard error.
type logQueue interface{ Flush(limit time.Duration) }

// Execute is Run, but returns the error instead of printing it.
func Execute(app *cli.App, words []string) error {
	line, err := Parse(app, words)
	if err != nil {
		return err
	}
	if line.Help {
		return writeHelp(app.Writer, line)
	}
	return line.run(app)
}

// Clock returns the current time. Tests pass a fixed one.
type Clock func() time.Time

// NewApp assembles the program. The flags are those that may precede the command name.
func NewApp(version string, flags []cli.Flag, commands []*cli.Command) *cli.App {
	app := &cli.App{
		Name:      "rowel",
		Usage:     "a highly available batch scheduler with WebAssembly plugins",
		Version:   version,
		Commands:  commands,
		Metadata:  map[string]any{},
		Reader:    os.Stdin,
		Writer:    os.Stdout,
		ErrWriter: os.Stderr,
	}
	for _, f := range flags {
		app.Flags = append(app.Flags, globalFlag{f.(cli.DocGenerationFlag)})
	}
	return app
}

// Name returns the running command's name for error messages, such as "node drain".
func Name(c *cli.Context) string {
	return strings.TrimPrefix(c.Command.HelpName, "rowel ")
}

// Args returns a Before hook that checks the argument count with WantArgs.
func Args(minimum, maximum int) cli.BeforeFunc {
	return func(c *cli.Context) error { return WantArgs(c, minimum, maximum) }
}

// WantArgs returns a usage error if the argument count is out of range. A negative maximum means no limit.
func WantArgs(c *cli.Context, minimum, maximum int) error {
	switch n := c.NArg(); {
	case n < minimum:
		return UsageErrorf(`%s: missing argument %s. Type "rowel %[1]s --help" for an example`, Name(c), c.Command.ArgsUsage)
	case maximum >= 0 && n > maximum:
		return UsageErrorf("%s: unexpected argument %.80q", Name(c), c.Args().Get(maximum))
	}
	return nil
}

// SignalContext returns a context that SIGTERM or SIGINT cancels. A second signal does not force an exit: see
// supervisor.Guard.
func SignalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, unix.SIGTERM, unix.SIGINT)
}
