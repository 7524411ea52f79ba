package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core/pki"
)

func TestRunningMembersNeedNoToken(t *testing.T) {
	roles := map[string][]string{"c2": {Controller}, "c3": {Controller}, "c4": {Controller}, "n0": {Controller, Node}}
	for _, node := range []string{"n1", "n2", "n3"} {
		roles[node] = []string{Node}
	}
	got := ""
	for _, v := range groupHosts(roles, []string{"c2"}, []string{"n0", "n2"}) {
		got += fmt.Sprint(v.Hosts, v.Running, " ")
	}
	if want := "[c2] true [c3] false [c4] false [n0] false [n1 n3] false [n2] true "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnotherServerIsNoController(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	if got := holderAt(t.Context(), server.Listener.Addr().String()); got.Role == pki.Controller {
		t.Errorf("got %v", got)
	}
}

func TestResetMovesFilesAndDeletesNone(t *testing.T) {
	m := &Machine{Host: &Host{Disk: localDisk{}}}
	dir := t.TempDir()
	for _, name := range []string{"first", "second"} {
		if err := os.WriteFile(filepath.Join(dir, "raft"), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
		if former, err := m.moveAway(dir, name, nil); err != nil || former != filepath.Join(dir, "former", name) {
			t.Fatal(former, err)
		}
	}
	kept, _ := filepath.Glob(dir + "/former/*/raft")
	if former, err := m.moveAway(dir, "third", []string{"raft"}); former != "" || err != nil || len(kept) != 2 {
		t.Errorf("got %q, %v, and %v are kept", former, err, kept)
	}
}
