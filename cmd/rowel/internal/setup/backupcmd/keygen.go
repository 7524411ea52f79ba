package backupcmd

import (
	"crypto/fips140"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/core"
)

// keygenOutput is the JSON output of backup keygen.
type keygenOutput struct {
	File        string `json:"file"`         // path of the public half
	RecoveryKey string `json:"recovery_key"` // the secret that decrypts backups
}

func keygenCommand() *cli.Command {
	return &cli.Command{
		Name:      "keygen",
		Usage:     "create a recovery key for a cluster that rowel init has not set up",
		ArgsUsage: "FILE",
		Description: command.Manual(`Prints a new recovery key once, and writes its public half to FILE, which must not exist. Store the key
outside the cluster, and name FILE in backup.public_key_file of each controller. All later backups are encrypted,
and after the loss of the controllers only this key decrypts them. Contacts no controller. See docs/backup.md.`,
			"rowel backup keygen recovery.pub",
			command.ExitDone, "1 refused: FILE exists", command.ExitUsage, command.ExitCannotCreate),
		Flags:  []cli.Flag{command.JSONFlag()},
		Before: command.Args(1, 1),
		Action: runKeygen,
	}
}

func runKeygen(c *cli.Context) error {
	if fips140.Enforced() {
		return core.Errorf(core.Conflict, "GODEBUG=fips140=only forbids the cipher of a recovery key: see docs/backup.md")
	}
	secret, public, err := backupkey.New()
	if err != nil {
		return err
	}
	path := c.Args().First()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return core.Errorf(core.Conflict, "%s already exists: delete it to replace the recovery key", path)
	}
	if err != nil {
		return cannotWrite("public key", err)
	}
	_, err = fmt.Fprintln(file, public)
	err = errors.Join(err, file.Chmod(0o644), file.Close()) // the controller reads it, whatever root's umask is
	if err == nil {
		err = makePrivate(c.App.Writer)
	}
	if err == nil {
		const text = "# Store this recovery key outside the cluster; it is shown only once.\n%s\n"
		err = command.Printf(c, keygenOutput{File: path, RecoveryKey: secret}, text, secret)
	}
	if err != nil { // no backup may be encrypted for a key that was not shown
		return cannotWrite("recovery key", errors.Join(err, os.Remove(path)))
	}
	return nil
}
