package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// machine is a node with the healthy adapters a and b, on which a test runs the check repeatedly.
type machine struct {
	t    *testing.T
	dir  string
	node abi.CheckRequest
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	m.node = abi.CheckRequest{Now: 1e12, Facts: abi.Facts{BootID: "first"}, Data: new(abi.Data)}
	m.add("a")
	m.add("b")
	return m
}

func (m *machine) add(device string) {
	m.write(device+"/ports/1/state", "4: ACTIVE")
	m.write(device+"/ports/1/phys_state", "5: LinkUp")
	m.write(device+"/ports/1/rate", "400 Gb/sec (4X NDR)")
	m.write(device+"/ports/1/counters/link_downed", "40")
}

func (m *machine) write(name, text string) {
	name = filepath.Join(m.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text+"\n"), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) remove(device string) {
	if err := os.RemoveAll(filepath.Join(m.dir, device)); err != nil {
		m.t.Fatal(err)
	}
}

// expect runs the check a minute later, with keys such as `"history":false`.
func (m *machine) expect(want string, keys ...string) {
	m.t.Helper()
	m.node.Now += time.Minute.Milliseconds()
	config := "{" + strings.Join(append(keys, `"path":"`+m.dir+`"`), ",") + "}"
	if got := sdktest.Judge(m.t, check, config, m.node).Reason; got != want {
		m.t.Errorf("got %q, want %q", got, want)
	}
}

const oneOfTwo = "1 healthy InfiniBand ports, expected 2"

func TestVanishedAdapterIsMissedUntilAReboot(t *testing.T) {
	m := newMachine(t)
	m.expect("")
	m.remove("b")
	m.expect(oneOfTwo)
	m.expect(oneOfTwo)
	m.expect("", `"min_ports":1`)
	m.expect("", `"ports":["a:1"]`)
	m.expect("", `"history":false`)
	m.add("renamed")
	m.expect("")
	m.remove("renamed")
	m.node.Facts.BootID = "second"
	m.expect("")
}

func TestLinkThatRetrainsSlowerFails(t *testing.T) {
	m := newMachine(t)
	m.write("a/ports/1/rate", "100 Gb/sec (4X EDR)")
	m.expect("")
	m.write("b/ports/1/rate", "200 Gb/sec (2X NDR)")
	m.expect("b:1: the rate fell from 400 to 200 Gb/s; " + oneOfTwo)
	m.expect("b:1: the rate fell from 400 to 200 Gb/s; " + oneOfTwo)
	m.expect("", `"history":false`)
	m.expect("", `"min_rate_gbps":100`)
	m.add("b")
	m.expect("")
}

func TestRateOfAPortThatIsDownIsNotRemembered(t *testing.T) {
	m := newMachine(t)
	m.write("b/ports/1/state", "1: DOWN")
	m.expect(`b:1: state is "1: DOWN"; ` + oneOfTwo)
	m.add("b")
	m.write("b/ports/1/rate", "100 Gb/sec (4X EDR)")
	m.expect("")
}

func TestFlappingLinkFailsForAnHour(t *testing.T) {
	const counter = "b/ports/1/counters/link_downed"
	m := newMachine(t)
	m.expect("")
	m.write(counter, "42")
	m.expect("")
	m.write(counter, "0") // an administrator has cleared it
	m.expect("")
	m.write(counter, "1")
	m.expect("b:1: the link went down 3 times in an hour; " + oneOfTwo)
	m.expect("", `"max_flaps":3`)
	m.expect("", `"history":false`)
	m.node.Now += time.Hour.Milliseconds()
	m.expect("")
}

func TestFlapsDuringALongPauseDoNotCount(t *testing.T) {
	m := newMachine(t)
	m.expect("")
	m.node.Now += 48 * time.Hour.Milliseconds()
	m.write("b/ports/1/counters/link_downed", "45")
	m.expect("")
}

func TestUnusedVirtualFunctionsAreLeftOut(t *testing.T) {
	m := newMachine(t)
	m.add("vf")
	m.write("vf/device/physfn/vendor", "0x15b3")
	m.expect("")
	m.write("vf/ports/1/state", "1: DOWN")
	m.expect("")
	m.remove("vf")
	m.expect("")
}

func FuzzHistory(f *testing.F) {
	f.Add("800 2 1000000000000 1000000000000", "7")
	f.Fuzz(func(t *testing.T, stored, number string) {
		m := newMachine(t)
		m.write("a/ports/1/rate", number)
		m.write("a/ports/1/counters/link_downed", number)
		m.node.Data.Set("boot", []byte(m.node.Facts.BootID))
		m.node.Data.Set("link:a:1", []byte(stored[:min(len(stored), 10_000)]))
		sdktest.Judge(t, check, `{"path":"`+m.dir+`"}`, m.node)
		m.node.Facts.BootID += "and another"
		m.expect("")
	})
}
