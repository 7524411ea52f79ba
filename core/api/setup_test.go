package api

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestOnlyAControllerGetsTheCAKey(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	for _, name := range []string{"ca.key", "controller.hcl", "agent-n1.hcl"} {
		if err := os.WriteFile(dir+"/"+name, []byte("key"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, controller := setupService{f.server}, identity{controller: true}
	told := func(id identity) string {
		answer := valueOf(ask(id, s.GetSetup, &wire.GetSetupRequest{}))
		return fmt.Sprint(string(answer.CaKey), slices.Sorted(maps.Keys(answer.Files)))
	}
	f.config.Fleet.CAKeyFile = dir + "/ca.key"
	same(t, "without join_dir", told(controller), "[]")
	f.config.Fleet.JoinDir = dir
	same(t, "a controller", told(controller), "key[agent-n1.hcl controller.hcl]")
	same(t, "an agent", told(identity{agent: "n1"}), "[agent-n1.hcl]")
	same(t, "an admin", told(asAdmin), "[]")
	f.config.Fleet.JoinDir += "/missing"
	coded(t, "a missing directory", errOf(ask(controller, s.GetSetup, &wire.GetSetupRequest{})), "join_files_unreadable")
}
