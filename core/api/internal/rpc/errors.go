package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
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

// ToStatus converts an error to the status that a client receives.
func ToStatus(err error) error {
	if err == nil {
		return nil
	}
	if already := (*connect.Error)(nil); errors.As(err, &already) {
		return err
	}
	kind := core.KindOf(err)
	if kind == core.Internal && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) {
		// A stopping server cancels requests at any stage.
		kind = core.Unknown
	}
	status := connect.NewError(codes[kind], errors.New(strings.ToValidUTF8(err.Error(), "\uFFFD")))
	status.Meta().Set(KindHeader, kind.String())
	coded := wire.FromRefusal(err)
	status.Meta().Set(CodeHeader, coded.GetCode())
	if detail, err := connect.NewErrorDetail(coded); err == nil {
		status.AddDetail(detail)
	}
	return status
}

// FromStatus converts a status to an error with the original kind, code and text. A lost connection has the kind
// Unknown, because the request may have been applied.
func FromStatus(err error) error {
	var status *connect.Error
	if !errors.As(err, &status) {
		return err
	}
	if isConnectionLost(status) {
		return core.Errorf(core.Unknown, "connection to the controller lost, outcome unknown: %s", status.Message())
	}
	kind := KindOfStatus(status)
	if kind == core.Internal && status.Message() == "" {
		return core.Errorf(kind, "the controller answered %s", status.Code())
	}
	var coded wire.CodedMessage
	for _, detail := range status.Details() {
		if detail.Type() == string(proto.MessageName(&coded)) && proto.Unmarshal(detail.Bytes(), &coded) == nil {
			return core.Relay(kind, status.Message(), wire.ToMessage(&coded))
		}
	}
	return core.Errorf(kind, "%s", status.Message())
}

// isConnectionLost reports whether the status was produced locally because an established connection broke.
func isConnectionLost(status *connect.Error) bool {
	// Connect calls any failed read between two messages of a stream an incomplete envelope.
	cutOff := errors.Is(status, io.ErrUnexpectedEOF) || strings.Contains(status.Message(), "incomplete envelope")
	if cutOff && !connect.IsWireError(status) {
		return true
	}
	return status.Code() == connect.CodeUnavailable && status.Meta().Get(KindHeader) == "" &&
		!connect.IsWireError(status) && !IsDialError(status)
}

// KindOfStatus returns the kind in a status's metadata, or else the closest match for its code.
func KindOfStatus(status *connect.Error) core.Kind {
	if kind, known := core.ParseKind(status.Meta().Get(KindHeader)); known {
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

// IsDialError reports whether the request failed before it reached a controller.
func IsDialError(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}
