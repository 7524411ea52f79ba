package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestKeyIsBoundedAndHashedUnlessItCanBeForwarded(t *testing.T) {
	const cancel = wireconnect.JobServiceCancelProcedure
	inHeader := func(key string) http.Header { return http.Header{rpc.IdempotencyHeader: {key}} }
	for size, want := range map[int]core.Code{
		minKeyBytes - 1: "idempotency_header_invalid", minKeyBytes: "", maxKeyBytes: "", maxKeyBytes + 1: "idempotency_header_invalid",
	} {
		coded(t, fmt.Sprint(size, " bytes"), errOf(keyOf(cancel, inHeader(strings.Repeat("k", size)))), want)
	}
	const plain = "09azAZ0000000000"
	same(t, "the key of a read", valueOf(keyOf(wireconnect.JobServiceListProcedure, inHeader(plain))), "")
	same(t, "a key in the header", valueOf(keyOf(cancel, inHeader(plain))), digest([]byte(plain)))
	for _, key := range []string{plain, plain + "/", plain + ":", plain + "`", plain + "{"} {
		want := map[bool]string{true: plain, false: digest([]byte(key))}[key == plain]
		same(t, key, valueOf(keyOf(cancel, http.Header{"Content-Type": {"application/proto; idempotency-key=" + key}})), want)
	}
}

// keyed returns the caller as the gate admits it for a call with an idempotency key.
func (id identity) keyed(call string) identity {
	id.request = &requestState{call: call, key: "key", auditOnlyDenial: true}
	return id
}

func TestOnlyKeysOfOtherWritesThanSubmissionsAreForwarded(t *testing.T) {
	for caller, want := range map[identity]bool{
		asAlice: false, asAlice.keyed(wireconnect.JobServiceCancelProcedure): true,
		asAlice.keyed(wireconnect.JobServiceSubmitProcedure): false,
	} {
		ctx := caller.context()
		same(t, fmt.Sprint(caller.request), withCallersKey(ctx) != ctx, want)
	}
}

func TestWriteIsDoneOnceIfItHasAKey(t *testing.T) {
	const reload, signal = wireconnect.SpecEditServiceReloadProcedure, wireconnect.JobServiceSignalProcedure
	unknown := core.Errorf(core.Unknown, "lost")
	for name, c := range map[string]struct {
		call, key string
		failure   error // of the first attempt
		setUp     func(*fixture)
		done      int
		want      core.Code // of the second
	}{
		"with a key":      {reload, "k", nil, func(*fixture) {}, 1, ""},
		"without one":     {reload, "", nil, func(*fixture) {}, 2, ""},
		"after a failure": {reload, "k", errInjected, func(*fixture) {}, 2, ""},
		"a submission": {
			wireconnect.JobServiceSubmitEachProcedure, "k", nil, func(f *fixture) { f.barrier = errInjected }, 2, "",
		},
		"a failed barrier":       {reload, "k", nil, func(f *fixture) { f.barrier = errInjected }, 0, injected},
		"a delivery":             {signal, "k", nil, func(*fixture) {}, 1, ""},
		"one that has failed":    {signal, "k", errInjected, func(*fixture) {}, 2, ""},
		"one that may have run":  {signal, "k", unknown, func(*fixture) {}, 1, "earlier_attempt_interrupted"},
		"one without its record": {signal, "k", nil, func(f *fixture) { f.refuse = refusing[core.Keyed] }, 0, injected},
	} {
		f, done := newFixture(t), 0
		c.setUp(f)
		send := func(failure error) error {
			caller := identity{request: &requestState{call: c.call, key: c.key}}
			return errOf(once(caller.context(), f.server, &wire.ReloadRequest{}, nil, func(context.Context) (*wire.ReloadResponse, error) {
				done++
				return &wire.ReloadResponse{Notes: []string{"done"}}, failure
			}))
		}
		_ = send(c.failure)
		coded(t, name, send(nil), c.want)
		same(t, name+" is done", done, c.done)
	}
}

func TestWriteIsRefusedIfItCannotBeIdentifiedOrStillRuns(t *testing.T) {
	f := newFixture(t)
	ctx, q := asAdmin.keyed(wireconnect.SpecEditServiceReloadProcedure).context(), &wire.ReloadRequest{}
	nothing := func(context.Context) (*wire.ReloadResponse, error) { return &wire.ReloadResponse{}, nil }
	coded(t, "text that is not UTF-8", errOf(once(ctx, f.server, &wire.GetNodeRequest{Name: "\xff"}, nil, nothing)), "request_invalid")
	coded(t, "a retry during the first attempt", errOf(once(ctx, f.server, q, nil, func(context.Context) (*wire.ReloadResponse, error) {
		return once(cancelled(ctx), f.server, q, nil, nothing)
	})), "earlier_attempt_running")
}
