// Command ci runs the stages of .ci/run, and prints the wall and CPU time of each and the slowest tests.
// A stage is a call of make. Its output is in bin/ci/NAME.log, and is printed if the stage fails.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("ci", flag.ExitOnError)
	setup := flags.String("setup", "", "the `seconds` that the installation took, for the table: WALL USER SYSTEM")
	_ = flags.Parse(args) // it exits on an error

	installation, err := parseSetup(*setup)
	if err != nil {
		return err
	}
	commit, err := git(".", "rev-parse", "HEAD")
	if err != nil {
		return err
	}
	r := runner{dir: ".", out: out}
	results, err := r.run(ctx, stages(commit))
	if err != nil {
		return err
	}
	results = append(installation, results...)
	writeReport(out, results)
	return failure(results)
}
