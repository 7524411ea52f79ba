package speccmd

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
)

// keepMode handles a file without slurm.strict for a cluster in strict mode. A mode that the cluster was created with
// stays. One that an earlier file selected is removed like any other key, with a warning.
func keepMode(c *cli.Context, client *api.Client, src []byte, before, after *core.ClusterSpec) error {
	if !before.Slurm.Strict || after.Slurm.Strict || config.SetsStrict(src) {
		return nil
	}
	edited, err := client.EditedBlocks(c.Context)
	if err != nil {
		return err
	}
	after.Slurm.Strict = slices.ContainsFunc(edited, func(b core.EditedBlock) bool { return b.Kind == core.BlockSlurm })
	if !after.Slurm.Strict {
		command.Warn(c.App.ErrWriter, "warning: the file turns strict mode off by omitting it; slurm { strict = true } keeps it")
	}
	return nil
}
