package client

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// leaderlessFollower loses its leader during the first call.
type leaderlessFollower struct {
	wireconnect.UnimplementedJobServiceHandler
	calls atomic.Int32
}

func (b *leaderlessFollower) Submit(context.Context, *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error) {
	if b.calls.Add(1) == 1 {
		return nil, rpc.ToStatus(core.Errorf(core.Unknown, "leadership moved on"))
	}
	return connect.NewResponse(&wire.SubmitResponse{Ids: []uint64{7}}), nil
}

// The next address may be that of the leader, which hangs.
func TestUnknownOutcomeIsRetriedOnTheSameControllerFirst(t *testing.T) {
	follower := &leaderlessFollower{}
	_, handler := wireconnect.NewJobServiceHandler(follower)
	var addresses []string
	for _, h := range []http.Handler{handler, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the leader that hangs was asked") })} {
		server := httptest.NewUnstartedServer(h)
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetHTTP1(true)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
		defer server.Close()
		addresses = append(addresses, server.Listener.Addr().String())
	}
	client, err := New(addresses)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	submitted, err := client.Submit(t.Context(), NewRequestKey(), []core.Submission{{}})
	if err != nil || submitted.Jobs[0] != 7 || follower.calls.Load() != 2 {
		t.Errorf("%+v, %v after %d calls", submitted, err, follower.calls.Load())
	}
}

// cutOffFollower cannot forward until a time.
type cutOffFollower struct {
	wireconnect.UnimplementedJobServiceHandler
	until time.Time
}

func (f cutOffFollower) Submit(context.Context, *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error) {
	if time.Now().Before(f.until) {
		return nil, rpc.ToStatus(core.Errorf(core.Unavailable, "the leader is unreachable"))
	}
	return connect.NewResponse(&wire.SubmitResponse{Ids: []uint64{7}}), nil
}

func TestRetryTimeoutHoldsAlthoughTheLastAddressIsUnreachable(t *testing.T) {
	const timeout = 5 * time.Second
	_, handler := wireconnect.NewJobServiceHandler(cutOffFollower{until: time.Now().Add(timeout / 4)})
	server := httptest.NewUnstartedServer(handler)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	client, err := New([]string{server.Listener.Addr().String(), "unix:" + t.TempDir() + "/leader"}, WithRetryTimeout(timeout))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Submit(t.Context(), NewRequestKey(), []core.Submission{{}}); err != nil {
		t.Error(err)
	}
}

// Concurrent calls move the client's position too, so the last round of one may skip the controller that answers.
func TestCallReportsAnAnswerThatItsLastRoundHasSkipped(t *testing.T) {
	client, err := New([]string{"127.0.0.1:1", "127.0.0.1:2"}, WithRetryTimeout(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const code = "account_unavailable"
	answered := false
	err = call(t.Context(), client, func(context.Context, *endpoint) error {
		if !answered {
			answered = true
			return rpc.ToStatus(core.Refuse(core.Unavailable, code, "ann", "ctl-1"))
		}
		client.current.Store(3) // the second address again, and not the value that this call has read
		return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	})
	if core.CodeOf(err) != code {
		t.Errorf("the error is %v", err)
	}
}

func TestReadIsRetriedUntilItsTimeout(t *testing.T) {
	const timeout = time.Second
	client, err := New([]string{"unix:" + t.TempDir() + "/none"}, WithRetryTimeout(timeout))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	began, attempts := time.Now(), 0
	err = call(t.Context(), client, func(ctx context.Context, e *endpoint) error {
		if attempts++; attempts == 1 {
			return rpc.ToStatus(core.Errorf(core.Unknown, "connection lost"))
		}
		_, err := e.MemberService().List(ctx, connect.NewRequest(&wire.ListMembersRequest{}))
		return err
	})
	if took := time.Since(began); core.KindOf(err) != core.Unavailable || took < timeout-maxRetryDelay {
		t.Errorf("after %v: %v", took, err)
	}
}

func TestControllerThatLacksARequestIsToldToUpgrade(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	client, err := New([]string{server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, err = client.TakeOverArchive(t.Context())
	if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "upgrade all controllers") {
		t.Errorf("the error is %v", err)
	}
}
