package command

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
)

// ReplaceFile writes a file atomically with exactly the given mode. A failure has exit code 73.
func ReplaceFile(path string, contents []byte, mode os.FileMode) error {
	err := func() error {
		next, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*.tmp") // 0600
		if err != nil {
			return err
		}
		defer os.Remove(next.Name()) // no-op after the rename
		defer next.Close()
		if _, err := next.Write(contents); err != nil {
			return err
		}
		if err := next.Chmod(mode); err != nil {
			return err
		}
		if err := next.Sync(); err != nil {
			return err
		}
		return os.Rename(next.Name(), path)
	}()
	if err != nil {
		return &ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write %s: %w", path, err)}
	}
	return nil
}
