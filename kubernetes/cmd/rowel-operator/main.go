// Command rowel-operator joins a Kubernetes cluster to a Rowel cluster: `rowel operator`
// runs it. It is a program of its own so that controllers, agents and the small process
// beside every job do not carry Kubernetes' libraries.
package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/buildinfo"
)

// version is set by the linker, or else by main.
var version string

func main() {
	version = buildinfo.Version(version)
	os.Exit(run(os.Args))
}

func run(args []string) int {
	app := &cli.App{
		Name:            "rowel operator",
		HelpName:        "rowel operator",
		Usage:           "run the jobs of a Rowel cluster as pods",
		Version:         version,
		HideHelpCommand: true,
		ExitErrHandler:  func(*cli.Context, error) {},
		Description: `Submits RowelJobs to a Rowel cluster, shows what becomes of them, and makes nodes of that cluster of the
Kubernetes nodes labelled rowel.dev/runs-jobs=true. It finds Kubernetes as kubectl does, or from inside a pod.
docs/kubernetes.md has the whole picture.

EXIT STATUS
  0 it was asked to stop   64 bad command line   69 Kubernetes is not there   78 bad configuration`,
		Flags:        operatorFlags(),
		OnUsageError: usageError,
		Action:       runOperator,
		Commands:     []*cli.Command{leaveCommand()},
	}
	err := app.RunContext(signals.SetupSignalHandler(), args)
	if err == nil {
		return 0
	}
	fmt.Fprintf(os.Stderr, "rowel operator: %v\n", err)
	var coded cli.ExitCoder
	switch {
	case errors.As(err, &coded):
		return coded.ExitCode()
	case core.KindOf(err) == core.Invalid:
		return core.ExitBadConfig
	}
	return core.ExitUnavailable
}

func usageError(_ *cli.Context, err error, _ bool) error { return cli.Exit(err, core.ExitUsage) }
