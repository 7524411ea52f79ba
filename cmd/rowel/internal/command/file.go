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
	// renameio.WriteFile would keep the mode of an existing file, which may be too open for a key.
	file, err := renameio.NewPendingFile(path,
		renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(mode))
	if err == nil {
		defer file.Cleanup()
		if _, err = file.Write(contents); err == nil {
			err = file.CloseAtomicallyReplace()
		}
	}
	if err != nil {
		return &ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write %s: %w", path, err)}
	}
	return nil
}
