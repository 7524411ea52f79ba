// Command rowel is the one binary of Rowel: the command line for users and operators,
// and the daemons (controller, agent, dev) that the same binary runs.
//
// A file holds a noun: its command, its call and how its answer is printed. The client
// is core/api's; what a job asks for is core's. Nothing here decides anything about a
// cluster.
package main

import (
	"context"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3".
var version = "dev"

func main() {
	os.Exit(run(time.Now, calledAs(os.Args), os.Stdin, os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit code of the process.
func run(now clock, words []string, stdin io.Reader, stdout, stderr io.Writer) int {
	app := newApp(now)
	app.Reader, app.Writer, app.ErrWriter = stdin, stdout, stderr
	return execute(app, words[1:])
}

// execute parses and runs the words after the program name, prints any error and returns the exit code.
func execute(app *cli.App, words []string) int {
	line, err := parseCommandLine(app, words)
	if err != nil {
		return report(app.ErrWriter, err)
	}
	if line.help {
		return report(app.ErrWriter, writeHelp(app.Writer, app, line.path))
	}
	return report(app.ErrWriter, app.RunContext(context.Background(), line.words(app.Name)))
}

// clock gives the time; commands that show how long something took are given one.
type clock func() time.Time

// newApp lists every command. Help shows them by category, in this order.
func newApp(now clock) *cli.App {
	flags := []cli.Flag{addressFlag(), patienceFlag(), jsonFlag()}
	return buildApp(version, flags, []*cli.Command{
		submitCommand(now),
		runCommand(now),
		allocCommand(now),
		attachCommand(),
		queueCommand(now),
		explainCommand(now),
		priorityCommand(),
		jobCommand(now),
		cancelCommand(),
		holdCommand(),
		releaseCommand(),
		requeueCommand(),
		suspendCommand(),
		resumeCommand(),
		updateCommand(now),
		logsCommand(),
		waitCommand(now),
		historyCommand(now),

		nodesCommand(),
		nodeCommand(now),
		partitionCommand(),
		reservationCommand(now),
		applyCommand(),
		exportCommand(),
		limitsCommand(),
		sharesCommand(),
		pluginCommand(),
		simulateCommand(),
		memberCommand(),
		snapshotCommand(),
		statusCommand(),
		loginCommand(),
		logoutCommand(),
		reportCommand(now),
		eventsCommand(now),
		topCommand(now),
		tokenCommand(),
		joinTokenCommand(),
		joinCommand(),
		auditCommand(now),

		devCommand(),
		controllerCommand(),
		agentCommand(),
		operatorCommand(),
		shimCommand(),
		hostCommand(),
		configCommand(),
		tlsCommand(now),
		raftCommand(now),
		containCommand(),
		taskCommand(),

		squeueCommand(now),
		sinfoCommand(),
		sacctCommand(now),
		sprioCommand(),
		sshareCommand(),
		scontrolCommand(),
		slurmLinksCommand(),

		completionCommand(),
		completeCommand(),
		versionCommand(),
		helpCommand(),
	})
}

// buildApp assembles the program. The flags are those that may precede the command name.
func buildApp(version string, flags []cli.Flag, commands []*cli.Command) *cli.App {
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
		return usageErrorf("%s: %w", commandName(c), err)
	}
	for _, sub := range c.Subcommands {
		finish(sub)
	}
}

// commandName returns the command that runs, as errors name it: "node drain".
func commandName(c *cli.Context) string {
	return strings.TrimPrefix(c.Command.HelpName, "rowel ")
}

// wantArgs refuses a command line with fewer or more arguments than a command has; most
// below zero means any number.
func wantArgs(c *cli.Context, least, most int) error {
	switch n := c.NArg(); {
	case n < least:
		return usageErrorf("%s: %s is missing. Type \"rowel %[1]s --help\" for an example", commandName(c), c.Command.ArgsUsage)
	case most >= 0 && n > most:
		return usageErrorf("%s: %.80q is one argument too many", commandName(c), c.Args().Get(most))
	}
	return nil
}
