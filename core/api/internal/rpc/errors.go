package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
)

var codes = map[core.Kind]connect.Code{
	core.Internal:    connect.CodeInternal,
	core.Invalid:     connect.CodeInvalidArgument,
	core.NotFound:    connect.CodeNotFound,
	core.Conflict:    connect.CodeFailedPrecondition,
	core.NotLeader:   connect.CodeUnavailable,
	core.Unavailable: connect.CodeUnavailable,
	core.Unknown:     connect.CodeAborted,
	core.Denied:      connect.CodePermissionDenied,
	core.Exhausted:   connect.CodeResourceExhausted,
}

// ToStatus turns an error into the status that a client gets.
func ToStatus(err error) error {
	if err == nil {
		return nil
	}
	if already := (*connect.Error)(nil); errors.As(err, &already) {
		return err
	}
	kind := core.KindOf(err)
	if kind == core.Internal && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) {
		// The server ends every request when it stops, wherever that has got to.
		kind = core.Unknown
	}
	status := connect.NewError(codes[kind], errors.New(strings.ToValidUTF8(err.Error(), "\uFFFD")))
	status.Meta().Set(KindHeader, kind.String())
	return status
}

// FromStatus turns a status back into an error with its kind and its sentence. That a
// connection broke is no answer: a request that was on its way may have been served.
func FromStatus(err error) error {
	var status *connect.Error
	if !errors.As(err, &status) {
		return err
	}
	if isBroken(status) {
		return core.Errorf(core.Unknown, "the connection to the controller broke, and what was asked for may be done: %s", status.Message())
	}
	kind := KindOfStatus(status)
	if kind == core.Internal && status.Message() == "" {
		return core.Errorf(kind, "the controller answered %s", status.Code())
	}
	return core.Errorf(kind, "%s", status.Message())
}

// isBroken reports whether a status is what the client made of a connection that it had
// and lost, be it in the middle of a message.
func isBroken(status *connect.Error) bool {
	if errors.Is(status, io.ErrUnexpectedEOF) && !connect.IsWireError(status) {
		return true
	}
	return status.Code() == connect.CodeUnavailable && status.Meta().Get(KindHeader) == "" &&
		!connect.IsWireError(status) && !IsDialError(status)
}

// ParseKind returns the kind that String gives a name.
func ParseKind(name string) (core.Kind, bool) {
	for kind := range codes {
		if kind.String() == name {
			return kind, true
		}
	}
	return 0, false
}

func KindOfStatus(status *connect.Error) core.Kind {
	if kind, known := ParseKind(status.Meta().Get(KindHeader)); known {
		return kind
	}
	switch status.Code() {
	case connect.CodeInvalidArgument, connect.CodeOutOfRange, connect.CodeUnimplemented:
		return core.Invalid
	case connect.CodeNotFound:
		return core.NotFound
	case connect.CodeFailedPrecondition, connect.CodeAlreadyExists:
		return core.Conflict
	case connect.CodeUnavailable:
		return core.Unavailable
	case connect.CodeAborted, connect.CodeDeadlineExceeded, connect.CodeCanceled, connect.CodeUnknown:
		return core.Unknown
	case connect.CodePermissionDenied, connect.CodeUnauthenticated:
		return core.Denied
	case connect.CodeResourceExhausted:
		return core.Exhausted
	case connect.CodeInternal, connect.CodeDataLoss:
		return core.Internal
	}
	return core.Internal
}

// IsDialError reports whether the request never reached a controller.
func IsDialError(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}
