package client

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// attendSilence is the time without a message after which a controller counts as hung. It sends one every 3 s.
const attendSilence = 10 * time.Second

var errAttendSilence = connect.NewError(connect.CodeUnavailable, errors.New("timed out: the controller sends nothing"))

// Attend keeps a job that was submitted with [core.Origin.Attached] from being cancelled. It returns when ctx is done or
// the job has finished, and at once if the cluster does not watch the job's client.
//
// Meanwhile all calls of the client outlast an outage of any length, because giving up would cost the job. Attend calls
// outage once for each that exceeds ten seconds, and notice with each message of [Client.Notify].
func (c *Client) Attend(ctx context.Context, job core.JobID, outage func(), notice func(string)) {
	a := &attendance{client: c, request: &wire.AttendRequest{Job: uint64(job)}, outage: outage, notice: notice}
	defer a.setAttending(false)
	for {
		err := call(ctx, c, a.follow)
		if err == nil || core.KindOf(err) == core.Invalid {
			return
		}
		if core.KindOf(err) == core.Denied {
			a.setAttending(false)
		}
		if !retry.Sleep(ctx, time.Second) {
			return
		}
	}
}

// attendance is the state of one Attend call.
type attendance struct {
	client  *Client
	request *wire.AttendRequest
	outage  func()
	notice  func(string)

	attending bool
	lostAt    time.Time // of the first failure since the last message; zero: none
	reported  bool      // outage was called since then
}

func (a *attendance) setAttending(attending bool) {
	if attending == a.attending {
		return
	}
	change := int32(-1)
	if a.attending = attending; attending {
		change = 1
	}
	for c := a.client; c != nil; c = c.fallback {
		c.attending.Add(change)
	}
}

// follow reads the stream of one controller to its end.
func (a *attendance) follow(ctx context.Context, e *endpoint) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(attendSilence, cancel)
	defer silent.Stop()
	err := receive(ctx, e.AttachedJobService().Attend, a.request, func(m *wire.AttendResponse) bool {
		silent.Reset(attendSilence)
		a.setAttending(true)
		a.lostAt, a.reported = time.Time{}, false
		if text := m.GetNotice(); text != "" {
			a.notice(text)
		}
		return true
	})
	if err == nil {
		return nil
	}
	if a.lostAt.IsZero() {
		a.lostAt = time.Now()
	} else if a.attending && !a.reported && time.Since(a.lostAt) > attendSilence {
		a.reported = true
		a.outage()
	}
	if ctx.Err() != nil {
		return errAttendSilence
	}
	if !connect.IsWireError(err) && connect.CodeOf(err) == connect.CodeInvalidArgument { // the stream was cut short
		return connect.NewError(connect.CodeUnavailable, err)
	}
	return err
}
