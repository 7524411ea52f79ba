package sharedconf

import (
	"os"
	"testing"

	"github.com/rowelhq/rowel/core/config"
)

func TestCommandsUseTheLastGoodVersionOfTheirDaemon(t *testing.T) {
	local := newTestNode(t, "").local
	local.TLS = config.TLS{CA: "/ca", Cert: "/cert", Key: "/key"}
	local.SharedSettings = true
	wantLevel := func(daemon config.Daemon, want string) {
		t.Helper()
		if got := must(Effective(local, daemon))(t).Log.Level; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	wantLevel(config.ControllerDaemon, "info")

	stored := Stored{Good: &Version{Text: `log { level = "warn" }`}, Next: &Version{Text: `log { level = "debug" }`}}
	path := Path(local, config.ControllerDaemon)
	must(0, stored.write(path))(t)
	wantLevel(config.ControllerDaemon, "warn")
	wantLevel(config.AgentDaemon, "info")

	must(0, os.WriteFile(path, []byte("{"), 0o644))(t)
	if _, err := Effective(local, config.ControllerDaemon); err == nil {
		t.Error("a corrupt copy gives the default settings")
	}
	local.SharedSettings = false
	wantLevel(config.ControllerDaemon, "info")
}
