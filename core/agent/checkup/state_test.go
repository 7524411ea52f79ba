package checkup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestStateOutlastsItsAgentAndActivation(t *testing.T) {
	dir, m := t.TempDir(), abi.Manifest{Name: "links", Inputs: []string{abi.InputState}}
	first, second := &store{dir: dir}, &store{dir: dir}
	data, err := first.loadData(m.Name, m.Inputs, nil)
	if err != nil {
		t.Fatal(err)
	}
	data.Set("errors", []byte("12"))
	if err := first.saveState(m.Name, data); err != nil {
		t.Fatal(err)
	}
	second.prune(nil)
	if data, err = second.loadData(m.Name, m.Inputs, nil); err != nil || string(data.Get("errors")) != "12" {
		t.Errorf("got %q, %v", data.Get("errors"), err)
	}
	if err := os.Truncate(filepath.Join(dir, stateDir, m.Name), 3); err != nil {
		t.Fatal(err)
	}
	if _, err := second.loadData(m.Name, m.Inputs, nil); err == nil || !strings.Contains(err.Error(), "remove it") {
		t.Errorf("a corrupt file gives %v", err)
	}
}

func TestPruneKeepsTheNewestSharedCode(t *testing.T) {
	dir := t.TempDir()
	for age, name := range []string{"new", "old"} {
		path := filepath.Join(dir, codeDir, plugin.SharedCodePrefix+name)
		if err := errors.Join(os.MkdirAll(path, 0o700), os.Chtimes(path, time.Time{}, time.Now().Add(-time.Duration(age)*time.Hour))); err != nil {
			t.Fatal(err)
		}
	}
	(&store{dir: dir}).prune(nil)
	if left, _ := os.ReadDir(filepath.Join(dir, codeDir)); len(left) != 1 || left[0].Name() != plugin.SharedCodePrefix+"new" {
		t.Errorf("%v is left", left)
	}
}
