package command

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/core"
)

// ReplaceFile writes a file atomically with exactly the given mode. A failure has exit code 73.
func ReplaceFile(path string, contents []byte, mode os.FileMode) error {
	return ReplaceOwnedFile(path, contents, mode, Creator)
}

// Owner is that of a file. As in os.Chown, -1 changes nothing.
type Owner struct{ UID, GID int }

// Creator leaves a file to the process that creates it.
var Creator = Owner{UID: -1, GID: -1}

// ReplaceOwnedFile is ReplaceFile for a file that never has another owner.
func ReplaceOwnedFile(path string, contents []byte, mode os.FileMode, owner Owner) error {
	if filepath.Dir(path) == "/dev" { // root would replace /dev/stdout for the whole machine
		return &ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write %s: it is a device: give a regular file", path)}
	}
	// renameio.WriteFile would keep the mode of an existing file, which may be too open for a key.
	file, err := renameio.NewPendingFile(path,
		renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(mode))
	if err == nil {
		defer file.Cleanup()
		if owner != Creator {
			err = file.Chown(owner.UID, owner.GID)
		}
		if err == nil {
			_, err = file.Write(contents)
		}
		if err == nil {
			err = file.CloseAtomicallyReplace()
		}
	}
	if err != nil {
		return &ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write %s: %w", path, err)}
	}
	return nil
}
