package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// fakeCycles has the calls of a policy that decides as the embedded one does, but for the last one, and
// then none.
type fakeCycles struct {
	wireconnect.UnimplementedCycleServiceHandler
	*fakeAPI
}

func (f fakeCycles) Record(ctx context.Context, request *connect.Request[wire.RecordCyclesRequest], stream *connect.ServerStream[wire.RecordCyclesResponse]) error {
	if f.refuse != nil {
		return f.refuse
	}
	if name := request.Msg.GetAutomation(); name != "" {
		call := &wire.RecordedCycle{Policy: &wire.PluginRef{Name: name, Version: "1.0.0"}, Sha256: "ab", Data: &wire.RecordedData{
			Request: []byte(`{"now":1,"events":[{"kind":"ended","job":{"id":7}}]}`),
			Answer:  []byte(`{"actions":[{"kind":"hold","job":7,"reason":"why not"}]}`),
		}}
		err := errors.Join(stream.Send(&wire.RecordCyclesResponse{}), stream.Send(&wire.RecordCyclesResponse{Cycle: call}))
		<-ctx.Done()
		return err
	}
	picture := sdktest.New().Nodes(2, 8, 1000).Queue(sdktest.Job{ID: 7, CPUs: 8, Limit: time.Hour}, sdktest.Job{ID: 8, CPUs: 8}).Picture()
	encoded := make([]byte, picture.Size())
	picture.Encode(encoded)
	other := &abi.Plan{Cycle: picture.Cycle}
	other.Add(abi.Proposal{Kind: abi.Start}, 1)
	other.Add(abi.Proposal{Kind: abi.Skip, Job: 1, Reason: abi.BecauseResources})
	for _, plan := range []*abi.Plan{nil, sdk.Run(backfill.EASY, picture), other} {
		response := &wire.RecordCyclesResponse{}
		if plan != nil {
			response.Cycle = &wire.RecordedCycle{
				Policy: &wire.PluginRef{Name: "other", Version: "1.0.0"}, Sha256: "ab", Picture: encoded, Plan: recording.EncodePlan(plan), Fuel: 1,
			}
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

func TestWhatIsRecordedCanBeReplayed(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	f := newFakeAPI(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "cycles.bin")
	got := f.run(t, "plugin", "record", file, "--duration", "1s")
	if got.code != 0 || !strings.HasPrefix(got.stdout, "Recorded 2 calls in "+file+", ") || got.stderr != "Recording to "+file+"; press Ctrl-C to stop\n" {
		t.Fatalf("recording: %+v", got)
	}
	module := writeFile(t, filepath.Join(dir, "backfill.wasm"), string(plugin.Embedded()))
	replayed := rowel(t, "plugin", "replay", module, file)
	for _, want := range []string{"2 calls of other@1.0.0 from", "plans     1 equal, 1 differ\n", "  7 starts on n1        starts on n0\n", "  8 waits for resources starts on n1\n"} {
		if !strings.Contains(replayed.stdout, want) {
			t.Errorf("the replay does not say %q:\n%s", want, replayed.stdout)
		}
	}
	if replayed.code != core.ExitFailure || replayed.stderr != "" {
		t.Errorf("it exits with %d and says %q", replayed.code, replayed.stderr)
	}
}

func TestReplayListsTheActionsThatDiffer(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	file := filepath.Join(t.TempDir(), "calls.bin")
	if got := newFakeAPI(t).run(t, "plugin", "record", file, "--automation", "other", "--size", "1B"); got.code != 0 {
		t.Fatalf("recording: %+v", got)
	}
	got := rowel(t, "plugin", "replay", testguest.File(t, "core/trial/testdata/counter"), file)
	for _, want := range []string{
		"answers   0 equal, 1 differ\n", " 7 hold job=7: why not no decision\n", ` run tag="1" command="log"`,
	} {
		if got.code != core.ExitFailure || !strings.Contains(got.stdout, want) {
			t.Errorf("the replay does not say %q: %+v", want, got)
		}
	}
}

func TestRecordingEndsWithItsSize(t *testing.T) {
	t.Parallel()
	f := newFakeAPI(t)
	file := filepath.Join(t.TempDir(), "cycles.bin")
	if got := f.run(t, "plugin", "record", file, "--size", "1B", "--json"); !strings.Contains(got.stdout, `"calls": 1,`) || !strings.Contains(got.stdout, `"end": "size"`) {
		t.Errorf("it says %s", got.stdout)
	}
	f.run(t, "plugin", "record", filepath.Join(file, "x")).fails(t, core.ExitCannotOpen, "rowel: write the recording: "+file)
	f.run(t, "plugin", "record", file, "--size", "12").fails(t, core.ExitUsage, "plugin record: --size: \"12\" is not a size")
}
