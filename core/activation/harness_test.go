package activation

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The policy and the admission rule behave as their configuration says, the check as its node says.
func modeModule(t testing.TB) []byte { return testguest.Module(t, "test/testdata/policies/mode") }

func gateModule(t testing.TB) []byte  { return testguest.Module(t, "test/testdata/admissions/gate") }
func moodyModule(t testing.TB) []byte { return testguest.Module(t, "test/testdata/checks/moody") }

// mode is the plugin that modeModule says it is.
var mode = core.PluginRef{Name: "mode", Version: "1.0.0"}

// site is a room over a real state that has the plugin mode installed.
type site struct {
	*Registry
	t       *testing.T
	store   *state.Store
	standby *plugin.Plugin
}

func newSite(t *testing.T) *site {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	limits := plugin.Limits{Strikes: 2}
	standby, err := host.LoadNative(limits)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, store: state.New(), standby: standby}
	s.Registry = New(Config{
		Host: host, Limits: limits, View: func() *state.View { return s.store.View() }, Standby: []*plugin.Plugin{standby},
		Rehearse: func(ctx context.Context, p *plugin.Plugin) ([]string, error) {
			_, err := p.Cycle(ctx, sdktest.New().Nodes(1, 4, 1000).Queue(sdktest.Job{ID: 1}).Picture())
			return nil, err
		},
		Logger: hclog.NewNullLogger(),
	})
	t.Cleanup(func() {
		s.Close(context.Background())
		if err := standby.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	s.install(core.Plugin{Name: mode.Name, Version: mode.Version, Kind: core.PluginPolicy, SHA256: digest(modeModule(t))}, modeModule(t))
	return s
}

func digest(module []byte) string {
	sum := sha256.Sum256(module)
	return hex.EncodeToString(sum[:])
}

func (s *site) apply(command core.Command) core.Result {
	s.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		s.t.Fatal(err)
	}
	results, err := s.store.Apply(s.store.View().Index()+1, time.Now(), [][]byte{data})
	if err != nil {
		s.t.Fatal(err)
	}
	if refused, is := results[0].(error); is {
		s.t.Fatalf("%T: %v", command, refused)
	}
	return results[0]
}

// install puts a module into the state as what p says it is.
func (s *site) install(p core.Plugin, module []byte) {
	s.t.Helper()
	p.Size = uint64(len(module))
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.NoCompression)
	if err != nil {
		s.t.Fatal(err)
	}
	if _, err := w.Write(module); err != nil {
		s.t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		s.t.Fatal(err)
	}
	upload := p.Ref().String()
	s.apply(core.BeginUpload{Upload: upload, SHA256: p.SHA256, Packed: uint64(packed.Len())})
	offset := uint64(0)
	for piece := range slices.Chunk(packed.Bytes(), core.MaxPieceBytes) {
		s.apply(core.UploadPiece{Upload: upload, Offset: offset, Data: piece})
		offset += uint64(len(piece))
	}
	s.apply(core.InstallPlugin{Upload: upload, Plugin: p})
}

// note makes configurations that differ and do the same.
func note(text string) core.ActivatePlugin {
	return core.ActivatePlugin{Plugin: mode, Config: fmt.Sprintf(`{"note":%q}`, text)}
}

// activate does what a leader does.
func (s *site) activate(command core.ActivatePlugin) core.Activation {
	s.t.Helper()
	if err := s.Prepare(s.t.Context(), command); err != nil {
		s.t.Fatal(err)
	}
	return s.apply(command).(core.Activated).Activation
}

// decided returns what decides: "standby", or the configuration of the plugin.
func (s *site) decided() string {
	s.t.Helper()
	taken, done := s.Take(core.DefaultPartition)
	defer done()
	if taken == s.standby {
		return "standby"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seat := range s.slots {
		if seat.guest != nil && seat.guest.plugin == taken {
			return seat.activation.Config
		}
	}
	s.t.Fatal("the policy that decides sits nowhere")
	return ""
}

func (s *site) wantDecided(want string) {
	s.t.Helper()
	if got := s.decided(); got != want {
		s.t.Fatalf("%s decides, want %s", got, want)
	}
}

// run keeps the room in the background until the test ends.
func (s *site) run() {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	s.t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
}

// until waits for a change after which something holds.
func (s *site) until(what string, holds func() bool) {
	s.t.Helper()
	deadline := time.After(testenv.Patience)
	for {
		changed := s.Changed()
		if holds() {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			s.t.Fatalf("not within 20 s: %s", what)
		}
	}
}

// standing returns how the policy of a slot does.
func (s *site) standing(slot string) Standing {
	s.t.Helper()
	for _, standing := range s.Standings() {
		if standing.Index != 0 && standing.Slot == slot {
			return standing
		}
	}
	s.t.Fatalf("slot %q has no standing", slot)
	return Standing{}
}
