package checkup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/sdk/abi"
)

// stateDir has one file for each check with state, by the check's name. All its versions and activations share it.
const stateDir = "state"

// loadData returns the input of a check's call: its feeds, and its state if it declares one. The file is read for
// each call, so that removing it clears the state.
func (s *store) loadData(check string, inputs []string, feeds *abi.Data) (*abi.Data, error) {
	if !slices.Contains(inputs, abi.InputState) {
		return feeds, nil
	}
	path := filepath.Join(s.dir, stateDir, check)
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the check's state: %w", err)
	}
	state, err := abi.DecodeState(content)
	if err != nil {
		return nil, fmt.Errorf("corrupt state file %s: %w; remove it to start with an empty state", path, err)
	}
	return abi.NewData(state, feeds.Feeds()...), nil
}

// saveState replaces a check's state file if a call has changed the state.
func (s *store) saveState(check string, data *abi.Data) error {
	if len(data.Changes()) == 0 {
		return nil
	}
	dir := filepath.Join(s.dir, stateDir)
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = renameio.WriteFile(filepath.Join(dir, check), data.State().Encode(), 0o600, renameio.WithTempDir(dir))
	}
	if err != nil {
		return fmt.Errorf("save the check's state: %w", err)
	}
	return nil
}
