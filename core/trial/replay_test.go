package trial

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// record asks a policy that has worked before about some clusters, and returns what a listener
// makes of it. The policy has the limits and the configuration given.
func record(t *testing.T, module []byte, limits plugin.Limits, config string, calls int) *bytes.Reader {
	t.Helper()
	limits.Strikes = mostStrikes
	p, err := configWith(t, config).Host.Load(t.Context(), "recorded.wasm", module, limits)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(context.Background())
	if err := p.Configure(t.Context(), plugin.Settings{Config: []byte(config)}); err != nil {
		t.Fatal(err)
	}
	var recorder recording.Recorder
	ask := func(seed int) {
		picture := sdktest.Synthetic(uint64(seed), 50+seed, 10*(seed%20), 0.8)
		picture.Cycle = uint64(seed)
		_, _ = recorder.Cycle(t.Context(), p, picture) // a fault is recorded too
	}
	for seed := range 7 {
		ask(seed)
	}
	listener, err := recorder.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var file bytes.Buffer
	w, err := recording.NewWriter(&file)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range calls {
		ask(seed)
		call, err := listener.Next(t.Context())
		if err == nil {
			err = w.Write(call)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return bytes.NewReader(file.Bytes())
}

func replay(t *testing.T, module []byte, config string, from io.ReadSeeker) *Replay {
	t.Helper()
	r, err := Replayed(t.Context(), configWith(t, config).Host, "replayed.wasm", module, []byte(config), from)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestReplayOfTheSamePolicyIsExact(t *testing.T) {
	testenv.Slow(t)
	const calls = 40
	for _, config := range []string{"", `{"backfill":"conservative"}`} {
		r := replay(t, plugin.Embedded(), "", record(t, plugin.Embedded(), plugin.Limits{Memory: 64 << 20}, config, calls))
		if !r.Same || r.Calls != calls || r.EqualPlans != calls || r.EqualFuel != calls || len(r.Differences) != 0 || r.CutShort != nil {
			t.Errorf("with the configuration %q: %+v", config, r)
		}
		if r.Now.Fuel != r.Then.Fuel || r.Now.Fuel == 0 || r.Now.Median == 0 || r.Then.Slowest < r.Then.Median {
			t.Errorf("the figures are %+v and %+v", r.Then, r.Now)
		}
	}
}

func TestReplayOfFaultsIsExact(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "core/trial/testdata/wrong")
	r := replay(t, module, "", record(t, module, plugin.Limits{}, `{"way":"trap"}`, 3))
	if r.Calls != 3 || r.EqualPlans != 3 || r.EqualFuel != 3 {
		t.Errorf("%+v", r)
	}
}

func TestReplayOfAnotherPolicyTellsWhatDiffers(t *testing.T) {
	from := record(t, plugin.Embedded(), plugin.Limits{}, "", 20)
	r := replay(t, plugin.Embedded(), `{"placement":"worst-fit"}`, from)
	if r.EqualPlans == 20 || len(r.Differences) < 20-r.EqualPlans {
		t.Fatalf("worst fit is taken for best fit: %+v", r)
	}
	told := r.Differences[len(r.Differences)-1]
	if len(told.Jobs) == 0 || !strings.HasPrefix(told.Jobs[0].Then, "starts on n") || told.Jobs[0].Then == told.Jobs[0].Now {
		t.Errorf("the difference is told as %+v", told)
	}
	from.Seek(0, io.SeekStart)
	r = replay(t, testguest.Module(t, "core/trial/testdata/wrong"), `{"way":"trap"}`, from)
	if r.Same || r.Calls != 20 || len(r.Differences) == 0 || r.Differences[0].FaultNow != "trap" || r.Recorded[0].Calls != 20 {
		t.Errorf("a policy that traps is replayed as %+v", r)
	}
}

func TestReplayUsesWhatIsLeftOfARecording(t *testing.T) {
	from := record(t, plugin.Embedded(), plugin.Limits{}, "", 20)
	half := make([]byte, from.Len()/2)
	if _, err := io.ReadFull(from, half); err != nil {
		t.Fatal(err)
	}
	r := replay(t, plugin.Embedded(), "", bytes.NewReader(half))
	if r.CutShort == nil || r.Calls == 0 || r.EqualPlans != r.Calls || r.EqualFuel != r.Calls {
		t.Errorf("%+v", r)
	}
	for name, file := range map[string][]byte{"another file": []byte("#!/bin/sh\n"), "nothing": nil} {
		_, err := Replayed(t.Context(), config(t).Host, "x.wasm", plugin.Embedded(), nil, bytes.NewReader(file))
		if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "not a recording") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
