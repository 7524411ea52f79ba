// Command ci runs the stages of .ci/run, and prints the wall and CPU time of each and the slowest tests.
// A stage is a call of make. Its output is in bin/ci/NAME.log, and is printed if the stage fails.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

const usage = `usage: .ci/run [-since COMMIT] [-list] [-all | -release | NAME...]

Without names, it runs the stages that always run, the suites whose files have changed, and one other suite.
`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, ".", stages, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, ".ci/run:", err)
		os.Exit(1)
	}
}

// run checks the source tree in a directory with the stages for its commit.
func run(ctx context.Context, dir string, stagesOf func(commit string) []stage, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("ci", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.Usage = func() {
		fmt.Fprint(out, usage)
		flags.PrintDefaults()
	}
	var want request
	flags.BoolVar(&want.all, "all", false, "run the suites of the rotation too")
	flags.BoolVar(&want.release, "release", false, "run those and the long suites, for several hours")
	since := flags.String("since", "", "count the files changed since this `commit` (default: where the branch began)")
	list := flags.Bool("list", false, "print which suites would run and why, and run none")
	setup := flags.String("setup", "", "the `seconds` that the installation took, for the table: WALL USER SYSTEM")
	if err := flags.Parse(args); err != nil {
		return err
	}
	want.names = flags.Args()

	installation, err := parseSetup(*setup)
	if err != nil {
		return err
	}
	if want.change, err = readChange(dir, *since); err != nil {
		return err
	}
	p, err := want.plan(stagesOf(want.change.commit))
	if err != nil {
		return err
	}
	if *list {
		writePlan(out, p)
		return nil
	}
	r := runner{dir: dir, out: out}
	results, err := r.run(ctx, p.stages)
	if err != nil {
		return err
	}
	results = append(installation, results...)
	writeSlowest(out, results)
	writeStages(out, results, p)
	writeFailures(out, results)
	return failure(results)
}
