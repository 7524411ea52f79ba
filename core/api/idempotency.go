package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// writeKind is Call.Write of core/wire/call.proto.
type writeKind uint8

const (
	notWrite writeKind = iota
	submission
	replicated
	delivered
	repeatable
)

// A key also encrypts its reply, so a short one is refused.
const minKeyBytes, maxKeyBytes = 16, 255

// keyOf returns the idempotency key of a write. It consists of letters and digits, so that it can be forwarded.
func keyOf(call string, header http.Header) (string, error) {
	parameter := rpc.CutKey(header)
	key := cmp.Or(parameter, strings.Trim(header.Get(rpc.IdempotencyHeader), `"`))
	switch {
	case key == "" || writes[call] == notWrite:
		return "", nil
	case len(key) < minKeyBytes || len(key) > maxKeyBytes:
		return "", core.Refuse(core.Invalid, "idempotency_header_invalid",
			rpc.IdempotencyHeader, len(key), minKeyBytes, maxKeyBytes)
	case parameter != "" && !strings.ContainsFunc(key, notAlphanumeric):
		return key, nil
	}
	return digest([]byte(key)), nil
}

func notAlphanumeric(r rune) bool {
	isDigit := '0' <= r && r <= '9'
	isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
	return !isDigit && !isLetter
}

// withCallersKey returns the context for forwarding a call to the leader.
func withCallersKey(ctx context.Context) context.Context {
	if attempt := callerOf(ctx).request; attempt != nil && writes[attempt.call] != submission {
		return rpc.WithKey(ctx, attempt.key)
	}
	return ctx
}

// submissionKey returns the key for a submission that has none in its message.
func submissionKey(id identity, position int) string {
	if id.request == nil || id.request.key == "" {
		return ""
	}
	sum := hashParts([]byte(id.User), []byte(id.request.key), []byte{byte(position >> 8), byte(position)})
	return hex.EncodeToString(sum[:sha256.Size/2])
}

// once answers a request on the leader. If it repeats a write that was applied, once returns the first reply instead
// of calling do. upload is the data that followed the request, if any.
func once[A any](ctx context.Context, s *Server, request any, upload []byte, do func(context.Context) (*A, error)) (*A, error) {
	if attempt := callerOf(ctx).request; attempt == nil || attempt.key == "" || writes[attempt.call] == submission {
		return do(ctx)
	}
	answer, err := s.writeOnce(ctx, request.(proto.Message), upload, any(new(A)).(proto.Message), func(ctx context.Context) (proto.Message, error) {
		answer, err := do(ctx)
		return any(answer).(proto.Message), err
	})
	if err != nil {
		return nil, err
	}
	return any(answer).(*A), nil
}

// writeOnce is the part of once that is not generic. It decodes a stored reply into empty.
func (s *Server) writeOnce(
	ctx context.Context, request proto.Message, upload []byte, empty proto.Message, do func(context.Context) (proto.Message, error),
) (proto.Message, error) {
	attempt := callerOf(ctx).request
	w, err := newWrite(s, callerOf(ctx), request, upload)
	if err != nil {
		return nil, err
	}
	// With the lock and the barrier, the view has the receipts of all earlier attempts, and no more can follow.
	unlock, isLocked := s.writing.Lock(ctx, w.key(""))
	if !isLocked {
		return nil, core.Refuse(core.Unknown, "earlier_attempt_running", ctx.Err())
	}
	defer unlock()
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	if receipt := w.receipt(""); receipt != nil {
		attempt.audited.Store(true) // the first attempt is in the audit log
		return empty, w.decode(receipt, empty)
	}
	attempt.write = w
	switch writes[attempt.call] {
	case delivered:
		return w.deliver(ctx, do)
	case repeatable:
		answer, err := do(ctx)
		if err == nil {
			w.tryRecord(ctx, "", answer)
		}
		return answer, err
	}
	return do(ctx)
}
