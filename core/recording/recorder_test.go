package recording

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testguest"
)

func policy(t testing.TB) *plugin.Plugin {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	p, err := host.Load(t.Context(), "backfill.wasm", plugin.Embedded(), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close(context.Background()) })
	return p
}

// call asks a policy about a small cluster in which a job waits.
func call(t *testing.T, r *Recorder, p *plugin.Plugin, cycle uint64) {
	t.Helper()
	picture := sdktest.New().Nodes(2, 8, 1000).Queue(sdktest.Job{ID: 1, CPUs: 4, Limit: time.Hour}).Picture()
	picture.Cycle = cycle
	plan, err := r.Cycle(t.Context(), p, picture)
	if err != nil || plan.Cycle != cycle || len(plan.Proposals) != 1 {
		t.Fatalf("cycle %d: %+v, %v", cycle, plan, err)
	}
}

func listen(t testing.TB, r *Recorder) *Listener {
	t.Helper()
	l, err := r.Listen()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

func next(t *testing.T, l *Listener) *wire.RecordedCycle {
	t.Helper()
	call, err := l.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return call
}

func TestListenerFollowsAnInstanceFromItsStart(t *testing.T) {
	var r Recorder
	p := policy(t)
	call(t, &r, p, 1)
	l := listen(t, &r)
	call(t, &r, p, 2)
	call(t, &r, p, 3)
	first, second := next(t, l), next(t, l)
	if !first.GetFresh() || second.GetFresh() || first.GetMissed()+second.GetMissed() != 0 {
		t.Errorf("got %v, then %v", first, second)
	}
	if first.GetPolicy().GetName() != "backfill" || first.GetSha256() != p.SHA256() || first.GetFuel() <= second.GetFuel() ||
		first.GetTookNanoseconds() == 0 || len(first.GetPicture()) == 0 || len(first.GetPlan()) == 0 || first.GetFuelLimit() != p.Limits().Fuel {
		t.Errorf("the call is told as %v", first)
	}
}

func TestSlowListenerMissesCallsAndBeginsAnewWhenItHasCaughtUp(t *testing.T) {
	var r Recorder
	p := policy(t)
	l, other := listen(t, &r), listen(t, &r)
	call(t, &r, p, 1)
	l.bytes = maxWaiting // as if pictures were large
	call(t, &r, p, 2)
	call(t, &r, p, 3)
	l.bytes = 0
	call(t, &r, p, 4) // there is room, but it has not caught up
	if got := next(t, l); got.GetMissed() != 0 {
		t.Errorf("first it gets %v", got)
	}
	call(t, &r, p, 5)
	if got := next(t, l); got.GetMissed() != 3 || !got.GetFresh() {
		t.Errorf("after the gap it gets %v", got)
	}
	for cycle := range 5 {
		if got := next(t, other); got.GetMissed() != 0 || got.GetFresh() != (cycle == 0 || cycle == 4) {
			t.Errorf("who is not slow gets %v for cycle %d", got, cycle+1)
		}
	}
}

func TestNobodyListensWithoutEnd(t *testing.T) {
	var r Recorder
	for range maxListeners {
		listen(t, &r)
	}
	if _, err := r.Listen(); core.KindOf(err) != core.Exhausted {
		t.Errorf("one more gives %v", err)
	}
	r.listeners[0].Close()
	r.listeners[0].Close()
	l := listen(t, &r)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := l.Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("waiting ends with %v", err)
	}
}

func TestFileHoldsWhatWasWritten(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file)
	if err != nil {
		t.Fatal(err)
	}
	calls := []*wire.RecordedCycle{{Picture: bytes.Repeat([]byte("p"), 1<<20), Fuel: 7}, {Fault: "trap", Missed: 3}}
	for _, call := range calls {
		if err := w.Write(call); err != nil {
			t.Fatal(err)
		}
	}
	if w.Size() != int64(file.Len()) || file.Len() > 10_000 {
		t.Errorf("it has %d bytes and says %d", file.Len(), w.Size())
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(&file)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for _, want := range calls {
		got, err := r.Next()
		if err != nil || !proto.Equal(want, got) { // cmp takes seconds for a megabyte
			t.Errorf("%v (-written +read):\n%s", err, cmp.Diff(want, got, protocmp.Transform()))
		}
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) || core.KindOf(err) == core.Invalid {
		t.Errorf("it ends with %v", err)
	}
}

func FuzzReader(f *testing.F) {
	var file bytes.Buffer
	w, err := NewWriter(&file)
	if err == nil {
		err = w.Write(&wire.RecordedCycle{Picture: []byte("picture"), Plan: []byte("plan")})
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		f.Fatal(err)
	}
	f.Add(file.Bytes())
	f.Add(file.Bytes()[:file.Len()/2])
	f.Fuzz(func(t *testing.T, file []byte) {
		r, err := NewReader(bytes.NewReader(file))
		if err != nil {
			return
		}
		defer r.Close()
		for err == nil {
			_, err = r.Next()
		}
		if !errors.Is(err, io.EOF) && core.KindOf(err) != core.Invalid {
			t.Errorf("the error %v has no kind", err)
		}
	})
}
