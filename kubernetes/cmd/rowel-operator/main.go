// Command rowel-operator runs the jobs of a Rowel cluster as Kubernetes pods; `rowel operator` executes it.
// It is a separate program so that controllers, agents and shims do not link the Kubernetes libraries.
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
		Description: `Submits RowelJobs to a Rowel cluster and updates their status. Registers the Kubernetes nodes labelled
rowel.dev/runs-jobs=true with that cluster and runs their jobs as pods. It uses KUBECONFIG, the pod's service
account or ~/.kube/config. See docs/kubernetes.md.

EXIT STATUS
  0 stopped by a signal   64 usage error   69 Kubernetes is unreachable   78 invalid configuration`,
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
