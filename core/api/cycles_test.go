package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// fakeCycles has two calls of a policy named for the controller, and then none.
type fakeCycles struct{ of string }

func (f fakeCycles) Follow(ctx context.Context, each func(*wire.RecordedCycle) error) error {
	call := &wire.RecordedCycle{Policy: &wire.PluginRef{Name: f.of}, Picture: make([]byte, 1<<20)}
	for _, told := range []*wire.RecordedCycle{nil, call, call} {
		if err := each(told); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// FollowAutomation has one call, whose request needs several messages.
func (f fakeCycles) FollowAutomation(ctx context.Context, name string, each func(*wire.RecordedCycle) error) error {
	data := &wire.RecordedData{Request: make([]byte, 3<<20)}
	return errors.Join(each(nil), each(&wire.RecordedCycle{Policy: &wire.PluginRef{Name: name}, Data: data}))
}

func TestRecordingOfAnAutomationHasOnlyItsCalls(t *testing.T) {
	client, enough := alone(t, false).local(), errors.New("enough")
	started := func() error { return nil }
	each := func(call *wire.RecordedCycle) error {
		if name, size := call.GetPolicy().GetName(), len(call.GetData().GetRequest()); name != "heal" || size != 3<<20 {
			t.Errorf("got a call of %s with a request of %d bytes", name, size)
		}
		return enough
	}
	if err := client.RecordAutomation(t.Context(), "heal", started, each); !errors.Is(err, enough) {
		t.Errorf("it ends with %v", err)
	}
}

func TestRecordingGoesOnWithTheNextLeader(t *testing.T) {
	store, apply := state.New(), &sync.Mutex{}
	first, second := newReplica(t, "ctl-1", store, apply, true), newReplica(t, "ctl-2", store, apply, true)
	third := newReplica(t, "ctl-3", store, apply, true)
	moves := third.follows("ctl-1", first.address)
	var told []string
	began := 0
	enough := errors.New("enough")
	err := third.local().RecordCycles(t.Context(), func() error { began++; return nil }, func(call *wire.RecordedCycle) error {
		told = append(told, call.GetPolicy().GetName())
		switch len(told) {
		case 2:
			first.stop()
			moves(Leader{Name: "ctl-2", APIAddress: second.address, Changed: never})
		case 4:
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) || began != 2 || !slices.Equal(told, []string{"ctl-1", "ctl-1", "ctl-2", "ctl-2"}) {
		t.Errorf("it began %d times, told %v and ended with %v", began, told, err)
	}
}

func TestRecordingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := alone(t, false).local().RecordCycles(ctx, func() error { cancel(); return nil }, func(*wire.RecordedCycle) error { return nil })
	if err != nil {
		t.Errorf("an end that was asked for is told as %v", err)
	}
}

func TestRecordingIsNotForStrangers(t *testing.T) {
	r := alone(t, false)
	err := r.client(r.address).RecordCycles(t.Context(), func() error { return errors.New("it began") }, nil)
	if core.KindOf(err) != core.Denied {
		t.Errorf("who is not authenticated is told %v", err)
	}
}

// oneCycle records a single call of a policy, and no automations.
type oneCycle struct{ data *wire.RecordedData }

func (c oneCycle) Follow(_ context.Context, each func(*wire.RecordedCycle) error) error {
	return each(&wire.RecordedCycle{Data: c.data})
}

func TestCycleDataBeyondAChunkIsSentSeparately(t *testing.T) {
	f := newFixture(t)
	record := func(size int, p pipe, automation string) ([]*wire.RecordCyclesResponse, error) {
		data := &wire.RecordedData{Request: make([]byte, size)}
		data.Request = data.Request[proto.Size(data)-size:]
		f.config.Cycles = oneCycle{data}
		return download(asAdmin.context(), p, cycleService{f.server}.Record, &wire.RecordCyclesRequest{Automation: automation})
	}
	same(t, "messages for one chunk", len(valueOf(record(rpc.ChunkBytes, pipe{}, ""))), 1)
	same(t, "for a byte more", len(valueOf(record(rpc.ChunkBytes+1, pipe{}, ""))), 3)
	coded(t, "a client that is gone", errOf(record(rpc.ChunkBytes+1, pipe{failAt: 1}, "")), injected)
	coded(t, "an automation", errOf(record(10, pipe{}, "mail")), "recording_unsupported")
}
