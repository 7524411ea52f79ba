package api

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// write is one request with an idempotency key, on the leader. Its receipts are named by step. That of the empty step
// means that the request is complete, and has its reply.
type write struct {
	server *Server
	secret []byte        // of the user, the call, the key and the request; the state has only hashes of it
	reply  proto.Message // see setReply
}

func newWrite(s *Server, id identity, request proto.Message, upload []byte) (*write, error) {
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(request)
	if err != nil {
		return nil, core.Refuse(core.Invalid, "request_invalid", err)
	}
	return &write{server: s, secret: hashParts([]byte(id.User), []byte(id.request.call), []byte(id.request.key), encoded, upload)}, nil
}

// writeOf returns the write of a handler's context, or nil.
func writeOf(ctx context.Context) *write {
	if attempt := callerOf(ctx).request; attempt != nil {
		return attempt.write
	}
	return nil
}

func hashParts(parts ...[]byte) []byte {
	hash := sha256.New()
	for _, part := range parts {
		hash.Write(binary.AppendUvarint(nil, uint64(len(part))))
		hash.Write(part)
	}
	return hash.Sum(nil)
}

func (w *write) key(step string) string {
	return base64.RawStdEncoding.EncodeToString(hashParts(w.secret, []byte(step))[:18])
}

func (w *write) receipt(step string) *core.Receipt {
	return w.server.config.View().Receipt(w.key(step))
}

// cipher encrypts replies, because one may hold a token's secret, which must not reach the log or a backup.
func (w *write) cipher() (cipher.AEAD, error) {
	block, err := aes.NewCipher(w.secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// keyed returns the command that also stores a step's receipt. The reply may be nil.
func (w *write) keyed(step string, command core.Command, reply proto.Message) (core.Keyed, error) {
	keyed := core.Keyed{Command: command, Key: w.key(step)}
	plain, err := proto.Marshal(reply)
	if err != nil || len(plain) == 0 {
		return keyed, err
	}
	aead, err := w.cipher()
	if err != nil {
		return keyed, err
	}
	keyed.Sealed = aead.Seal(nil, nil, plain, nil)
	return keyed, nil
}

// decode merges the two parts of a stored reply.
func (w *write) decode(receipt *core.Receipt, reply proto.Message) error {
	var plain []byte
	aead, err := w.cipher()
	if err == nil && len(receipt.Sealed) > 0 {
		plain, err = aead.Open(nil, nil, receipt.Sealed, nil)
	}
	if err == nil {
		err = proto.Unmarshal(append(plain, receipt.Result...), reply)
	}
	if err != nil {
		return fmt.Errorf("the request was applied, but its stored reply is unreadable: %w", err)
	}
	return nil
}

// stepOf names the commands of which one request may propose several, and counts their job references. Any other
// command completes its request.
func stepOf(command core.Command) (step string, refs int) {
	if c, ok := command.(interface{ Selection() core.JobSelection }); ok {
		jobs := c.Selection()
		step = selectionText(&jobs)
		if !jobs.Elements.Empty() {
			step += " elements " + jobs.Elements.String()
		}
		if jobs.From.Step > 0 {
			step += fmt.Sprint(" step ", jobs.From.Step)
		}
		return step, len(jobs.Refs)
	}
	if c, ok := command.(core.DrainNode); ok {
		return "node " + c.Name, 0
	}
	return "", 0
}

// propose replicates a command of the request, as it is wrapped for the log, unless an earlier attempt did.
func (w *write) propose(ctx context.Context, command, wrapped core.Command) (core.Result, error) {
	if result, found, err := w.repeated(command); found {
		return result, err
	}
	step, _ := stepOf(command)
	return w.commit(ctx, step, wrapped, w.reply)
}

// repeated returns the result of a step that an earlier attempt has applied. w may be nil.
func (w *write) repeated(command core.Command) (done core.Controlled, found bool, _ error) {
	step, refs := stepOf(command)
	if w == nil || step == "" {
		return done, false, nil
	}
	receipt := w.receipt(step)
	if receipt == nil {
		return done, false, nil
	}
	var reply wire.ControlResponse
	err := w.decode(receipt, &reply)
	done = core.Controlled{Changed: reply.GetChanged(), Notes: reply.GetNotes(), Errors: make([]error, max(refs, len(reply.GetOutcomes())))}
	if next := reply.GetNext(); next != nil {
		done.Next = new(wire.ToSelectionCursor(next))
	}
	for i, outcome := range reply.GetOutcomes() {
		done.Errors[i] = wire.ToOutcome(outcome)
		if outcome.GetError() == state.OmittedError {
			done.Errors[i] = core.Refuse(core.Conflict, "refusal_not_kept")
		}
	}
	return done, true, err
}

// commit waits for the outcome even if the client is gone, so that the next attempt finds the receipt.
func (w *write) commit(ctx context.Context, step string, command core.Command, reply proto.Message) (core.Result, error) {
	keyed, err := w.keyed(step, command, reply)
	if err != nil {
		return nil, err
	}
	return w.server.replica.Propose(context.WithoutCancel(ctx), keyed)
}

// optionalReceiptWait bounds the wait for a receipt that a request can do without.
const optionalReceiptWait = 2 * time.Second

// tryRecord stores a receipt without changing anything else, if the log accepts it soon.
func (w *write) tryRecord(ctx context.Context, step string, reply proto.Message) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), optionalReceiptWait)
	defer cancel()
	keyed, err := w.keyed(step, core.RecordEvents{}, reply)
	if err == nil {
		_, err = w.server.replica.Propose(ctx, keyed)
	}
	if err != nil {
		w.server.log.Debug("receipt not stored", "error", err)
	}
}

// deliver calls do unless an earlier attempt may have. An attempt that is known to have failed does not count.
func (w *write) deliver(ctx context.Context, do func(context.Context) (proto.Message, error)) (proto.Message, error) {
	n := 0
	for w.receipt(fmt.Sprint("failed ", n)) != nil {
		n++
	}
	begun := fmt.Sprint("begun ", n)
	if w.receipt(begun) != nil {
		return nil, core.Refuse(core.Unknown, "earlier_attempt_interrupted")
	}
	if _, err := w.commit(ctx, begun, core.RecordEvents{}, nil); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deliveryLimit)
	defer cancel()
	answer, err := do(ctx)
	if err == nil {
		w.tryRecord(ctx, "", answer)
	} else if core.KindOf(err) != core.Unknown {
		w.tryRecord(ctx, fmt.Sprint("failed ", n), nil)
	}
	return answer, err
}

// deliveryLimit bounds a delivery, which goes on without its client so that the next attempt gets its outcome.
const deliveryLimit = time.Minute

// setReply gives the fields of the reply that the next command's result does not. w may be nil.
func (w *write) setReply(reply proto.Message) {
	if w != nil {
		w.reply = reply
	}
}
