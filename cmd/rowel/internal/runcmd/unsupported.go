package runcmd

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	api "github.com/rowelhq/rowel/core/api/client"
)

// refuseComponents refuses the command line of a heterogeneous job: a ":" that comes first, or that srun finds before
// an option for a component's size. Any other ":" is an argument of the command, as of cut or mpiexec.
func refuseComponents(c *cli.Context, argv []string) error {
	i := slices.Index(argv, ":")
	if i > 0 && i+1 < len(argv) && c.Command.Name == "run" && !strings.HasPrefix(filepath.Base(argv[0]), "mpi") {
		sizes := []string{"-n", "-N", "--ntasks", "--nodes", "--het-group", "--cpus-per-task", "--gres", "--gpus"}
		if slices.ContainsFunc(sizes, func(option string) bool { return strings.HasPrefix(argv[i+1], option) }) {
			i = 0
		}
	}
	if i == 0 {
		return command.UsageErrorf("%s: %w", command.Name(c), batch.RefuseComponent(":"))
	}
	return nil
}

// checkClusters fails if --clusters names only other clusters.
func checkClusters(c *cli.Context, client *api.Client, r *batch.Request) error {
	if r.Clusters == "" {
		return nil
	}
	settings, err := client.SlurmSettings(c.Context)
	ours := func(name string) bool {
		return strings.EqualFold(name, "all") || strings.EqualFold(name, settings.Name())
	}
	if err != nil || slices.ContainsFunc(command.SplitList(r.Clusters), ours) {
		return err
	}
	return slurmcli.UnknownCluster(c, r.Clusters, settings.Name())
}
