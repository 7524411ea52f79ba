package setup

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core/config"
)

// savedListeners has addresses that are reserved for documentation, which no machine has.
const savedListeners = `api { listen = "127.0.0.2:7817" }
raft { listen = "203.0.113.1:7821" }
metrics { listen = "203.0.113.1:7822" }
probes { listen = "127.0.0.1:7823" }
`

func listenersOf(t *testing.T, text []byte) [4]string {
	c, err := config.Parse("config.hcl", text)
	must(t, err)
	return [4]string{c.API.Listen, c.Raft.Listen, c.Metrics.Listen, c.Probes.Listen}
}

func machineWith(t *testing.T, text string) *Machine {
	d, c, err := parseDraft("config.hcl", []byte(text))
	must(t, err)
	return &Machine{draft: d, config: c, Warn: func(string) {}}
}

func TestJoiningControllersInheritNoAddressFromARebuild(t *testing.T) {
	s, err := machineWith(t, savedListeners).shareSettings(Plan{Rebuild: &Rebuild{}}, nil)
	must(t, err)
	want := listenersOf(t, []byte(`probes { listen = "127.0.0.1:7823" }`))
	if got := listenersOf(t, s[slurmimport.ControllerFile]); got != want {
		t.Errorf("they listen on %q, want %q", got, want)
	}
}

func TestRebuildKeepsOnlyThisMachinesAddresses(t *testing.T) {
	m := machineWith(t, savedListeners)
	m.replaceLostListeners()
	want := [4]string{"127.0.0.2:7817", ":7821", "127.0.0.1:7822", "127.0.0.1:7823"}
	if got := listenersOf(t, m.draft.Bytes()); got != want {
		t.Errorf("it listens on %q, want %q", got, want)
	}
}
