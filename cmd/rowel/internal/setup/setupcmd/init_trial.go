package setupcmd

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
)

// BackupVerifier reads all of a backup, and returns what it has. It fails if this version cannot restore it.
// It decrypts only if secret is not nil.
type BackupVerifier func(path string, secret func() (string, error)) (recovery.Summary, error)

// tryRebuild is "rowel init --restore --dry-run". It reads only the backup and the key.
func tryRebuild(c *cli.Context, rebuild *setup.Rebuild, summary recovery.Summary) error {
	files, err := recovery.Unseal(rebuild.Backup, rebuild.Key)
	if err != nil {
		return err
	}
	saved, err := recovery.Try(recovery.Dir, files, time.Now())
	if cluster := c.Args().First(); err == nil && cluster != "" && cluster != saved.Cluster {
		err = errors.New("it is of cluster " + saved.Cluster + ": give that name")
	}
	if err != nil {
		return core.Errorf(core.Invalid, "%s cannot rebuild the cluster: %w", rebuild.Backup, err)
	}
	for _, lack := range summary.Lacks {
		command.Warn(c.App.ErrWriter, "warning: the backup lacks "+lack+": put it back after a rebuild")
	}
	if len(saved.Backup.KeptElsewhere) > 0 {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("a rebuild also needs the files of backup.kept_elsewhere: %q", saved.Backup.KeptElsewhere))
	}
	out := initOutput{Cluster: saved.Cluster, Name: saved.Name, Joins: []setup.Invitation{}, Lacks: slices.Clone(summary.Lacks)}
	return command.Printf(c, out, "%sThe backup and the recovery key can rebuild cluster %s. Nothing was changed.\n", summary.Text, saved.Cluster)
}
