package backupcmd

import (
	"github.com/urfave/cli/v2"
)

const (
	backupKind  = "backup"
	exitBadFile = "65 the file is corrupt, or of another kind"
)

// Snapshot returns the command "rowel snapshot".
func Snapshot() *cli.Command {
	return backupCommand("snapshot", "back up and restore the cluster's state", `but not the job history, which "rowel backup save" includes`)
}
