//go:build compat

package compat

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// inventory is the output of testdata/inventory.go.
type inventory struct {
	Commands map[string][]option // by path, once for each alias: "rowel node drain"
	Keys     []string            // of the configuration and the specification
}

type option struct {
	Names      []string
	TakesValue bool
	Type       string // in Go
}

var currentNames = sync.OnceValues(func() ([]byte, error) {
	root, err := testenv.SourceDir()
	if err != nil {
		return nil, err
	}
	return takeInventory(root, root, "current")
})

func currentInventory(t *testing.T) (v inventory) {
	t.Helper()
	text, err := currentNames()
	check(t, err)
	check(t, json.Unmarshal(text, &v))
	return v
}

// storedNames serializes the tests that may write a release's file.
var storedNames sync.Mutex

// releasedInventory reads a release's file in testdata, so that the release need not be compiled. With -update it writes
// a missing one.
func releasedInventory(t *testing.T, release testenv.Version) (v inventory) {
	t.Helper()
	storedNames.Lock()
	defer storedNames.Unlock()
	path := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-names.json.gz")
	if _, err := os.Stat(path); err != nil && *update {
		storeInventory(t, release, path)
	}
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
	}
	text, err := gzip.NewReader(bytes.NewReader(packed))
	check(t, err)
	check(t, json.NewDecoder(text).Decode(&v))
	return v
}

func storeInventory(t *testing.T, release testenv.Version, path string) {
	text, err := takeInventory(sourceTree(t), release.Tree(t), release.Name)
	check(t, err)
	var packed bytes.Buffer
	to := gzip.NewWriter(&packed)
	_, err = to.Write(text)
	check(t, err)
	check(t, to.Close())
	check(t, os.WriteFile(path, packed.Bytes(), 0o644))
}

// takeInventory builds and runs the inventory program in the source tree of a version.
func takeInventory(root, tree, version string) ([]byte, error) {
	binary := filepath.Join(root, "bin", "test", "inventory-"+version)
	unlock, err := testenv.Lock(binary)
	if err != nil {
		return nil, err
	}
	defer unlock()
	overlay := fmt.Appendf(nil, `{"Replace": {"cmd/rowel/compat.go": %q}}`, filepath.Join(root, "test/compat/testdata/inventory.go"))
	if err := os.WriteFile(binary+".json", overlay, 0o644); err != nil {
		return nil, err
	}
	build := exec.Command("go", "build", "-C", tree, "-buildvcs=false", "-ldflags=-s", "-overlay", binary+".json", "-o", binary, "./cmd/rowel")
	if _, err := output(build); err != nil {
		return nil, err
	}
	text, err := output(exec.Command(binary))
	return []byte(text), err
}
