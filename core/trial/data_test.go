package trial

import (
	"bytes"
	"context"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRecordingHoldsStateFeedsAndFaults(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "test/testdata/tally")
	p, err := config(t).Host.Load(t.Context(), "tally", module, plugin.Limits{})
	must(t, err)
	defer p.Close(context.Background())
	var recorder recording.Recorder
	listener, err := recorder.Listen()
	must(t, err)
	defer listener.Close()
	var file bytes.Buffer
	writer, err := recording.NewWriter(&file)
	must(t, err)

	data := new(abi.Data).PutFeed("secret", []byte("x"), 1)
	data.Set("old", []byte{0xff})
	calls := []struct{ gate, fault string }{
		{"open", ""},
		{"open", ""},
		{"third", "third call"},
		{"overflow", "state limit exceeded"},
		{"long-key", "invalid state key"},
		{"undeclared", `undeclared input "feed:secret"`},
		{"open", ""},
	}
	var inputs []*abi.Data
	for i, call := range calls {
		data.PutFeed("gate", []byte(call.gate), int64(i))
		inputs = append(inputs, data.Select(p.Manifest().Inputs))
		plan, err := recorder.Cycle(t.Context(), p, sdktest.New().Nodes(1, 1, 1).Queue(sdktest.Job{ID: uint64(i + 1)}).Data(data).Picture())
		if err == nil {
			data.Commit(plan.State)
		}
		recorded, err := listener.Next(t.Context())
		must(t, err)
		if d := recorded.GetData(); i == 1 && (len(d.GetFeeds()[0].GetContent()) > 0 || len(d.GetState()) != 3) {
			t.Errorf("the second call repeats unchanged data: %v", d)
		}
		must(t, writer.Write(recorded))
	}
	must(t, writer.Close())
	if got := string(data.Get("calls")) + " " + string(data.Get("started")); got != "3 job/1 job/2 job/7" {
		t.Errorf("the state is %q", got)
	}

	r := replay(t, module, "", bytes.NewReader(file.Bytes()))
	if len(r.Differences) > 0 || r.EqualFuel != len(calls) || r.EqualFaults != 4 || len(r.Faults) != 8 ||
		slices.ContainsFunc(r.Faults, func(f Fault) bool { return !strings.Contains(f.Trace, "main.schedule") }) {
		t.Errorf("the replay is %+v", r)
	}
	path := filepath.Join(t.TempDir(), "cycles.bin")
	must(t, os.WriteFile(path, file.Bytes(), 0o600))
	loaded := slices.Collect(sdktest.Recording(t, path))
	for i, call := range calls {
		got := loaded[i].Picture.Data
		if !reflect.DeepEqual(got.State(), inputs[i].State()) || !reflect.DeepEqual(got.Feeds(), inputs[i].Feeds()) ||
			!strings.Contains(loaded[i].Fault, call.fault) || (loaded[i].Plan == nil) != (call.fault != "") {
			t.Errorf("sdktest loads call %d as %+v with %+v", i, loaded[i], got)
		}
	}

	subject, err := NewSubject(t.Context(), "tally", module, config(t))
	must(t, err)
	defer subject.Close(t.Context())
	server := httptest.NewServer(subject)
	defer server.Close()
	t.Setenv(HostVariable, server.URL)
	if got := loaded[6].Replay(t, sdk.Policy{}).Starts(7).Plan; !reflect.DeepEqual(got, loaded[6].Plan) {
		t.Errorf("under rowel plugin test the plan is %+v, recorded was %+v", got, loaded[6].Plan)
	}
}

func TestReplayGivesAnEndlessLoopItsRecordedTime(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "core/trial/testdata/wrong")
	reader, err := recording.NewReader(record(t, module, plugin.Limits{}, `{"way":"trap"}`, 1))
	must(t, err)
	defer reader.Close()
	call, err := reader.Next()
	must(t, err)
	picture := sdktest.New().Queue(sdktest.Job{ID: 1}).Picture()
	call.Picture = make([]byte, picture.Size())
	picture.Encode(call.Picture)
	call.Config, call.Fault, call.TookNanoseconds = `{"way":"loop"}`, "deadline", time.Second.Nanoseconds()
	var file bytes.Buffer
	writer, err := recording.NewWriter(&file)
	must(t, err)
	must(t, writer.Write(call))
	must(t, writer.Close())
	r := replay(t, module, "", bytes.NewReader(file.Bytes()))
	if len(r.Differences) > 0 || r.EqualFaults != 1 || r.Faults[1].Message != "timed out after 1s" {
		t.Errorf("the replay is %+v", r)
	}
}
