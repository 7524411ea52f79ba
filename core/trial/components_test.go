package trial

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestHeterogeneousClusterExposesAPolicyThatIgnoresComponents(t *testing.T) {
	picture := heterogeneous()
	if plancheck.Check(picture, sdk.Policy{Schedule: backfill.EASY}.Run(picture)) == nil {
		t.Error("a plan that treats components as ordinary jobs is valid")
	}
	if err := plancheck.Check(picture, sdk.Policy{}.Run(picture)); err != nil {
		t.Error(err)
	}
}

func TestPolicyWithoutComponentsIsNotJudgedByThem(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "test/testdata/policies/mode")
	report, err := Check(t.Context(), "mode.wasm", module, config(t))
	if err != nil || slices.ContainsFunc(report.Calls, func(c Call) bool { return c.Question == "heterogeneous jobs" }) {
		t.Errorf("%v, %+v", err, report)
	}

	active, err := config(t).Host.Load(t.Context(), "backfill.wasm", plugin.Embedded(), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer active.Close(context.Background())
	var recorder recording.Recorder
	listener, err := recorder.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if _, err := recorder.Cycle(t.Context(), active, heterogeneous()); err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w, _ := recording.NewWriter(&file)
	call, _ := listener.Next(t.Context())
	if err := w.Write(call); err != nil || w.Close() != nil {
		t.Fatal("write the recording:", err)
	}
	for name, module := range map[string][]byte{"the same policy": plugin.Embedded(), "one without components": module} {
		if r := replay(t, module, "", bytes.NewReader(file.Bytes())); r.EqualPlans != 1 || len(r.Faults) > 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}
}
