package structure

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"
)

// Go compiles the methods of a generic type in each package that can reach it, even through unexported fields.
func TestConnectIsInstantiatedOnlyWhereItIsUsed(t *testing.T) {
	var got []string
	for path, archive := range exportsOf(t, "./cmd/rowel") {
		name, ours := strings.CutPrefix(path, "github.com/rowelhq/rowel/")
		if !ours {
			continue
		}
		compiled, err := os.ReadFile(archive)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(compiled, []byte("connect.(*Request[github.com/rowelhq/rowel/core/wire.CancelRequest]")) {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	want := []string{"core/api", "core/api/client", "core/api/internal/rpc", "core/wire/wireconnect"}
	if !slices.Equal(got, want) {
		t.Errorf("Connect's generic types are compiled in %v, want only %v: see rpc.Link", got, want)
	}
}
