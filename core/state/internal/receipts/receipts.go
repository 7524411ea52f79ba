// Package receipts records requests: the receipts that make a write idempotent, and the audit log.
package receipts

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// Log is this part of the state machine for one log entry.
type Log struct {
	*db.Tx
}

const (
	maxExpiredAtOnce     = 1024    // receipts that one command removes
	maxReceiptErrorBytes = 4 << 10 // of the errors about single jobs
)

// OmittedError replaces the errors about single jobs for which a receipt has no room.
const OmittedError = "?"

// Store records the result of a command. One that changed nothing needs no receipt: to apply its repeat is the
// same as to apply it for the first time.
func (l *Log) Store(c core.Keyed, result core.Result) {
	if _, refused := result.(error); refused {
		return
	}
	if controlled, ok := result.(core.Controlled); ok && controlled.Changed == 0 {
		return
	}
	receipt := &core.Receipt{Number: 1, Key: c.Key, At: l.At, Sealed: c.Sealed}
	if last := db.Receipts.Last(l.Txn, nil); last != nil {
		receipt.Number = last.Number + 1
	}
	if reply := l.replyTo(c.Command, result); reply != nil {
		var err error
		receipt.Result, err = proto.MarshalOptions{Deterministic: true}.Marshal(reply)
		db.Must(err)
	}
	db.Receipts.Put(l.Txn, receipt)
	l.Expire()
}

// replyTo returns the part of the API's reply that depends on a command's result, or nil.
func (l *Log) replyTo(command core.Command, result core.Result) proto.Message {
	if audited, ok := command.(core.Audited); ok {
		command = audited.Command
	}
	switch c := command.(type) {
	case core.ReplaceSpec:
		replaced := result.(core.SpecReplaced)
		return &wire.ReplaceSpecResponse{Index: replaced.Index, Unchanged: replaced.Unchanged}
	case core.InstallPlugin:
		plugin := db.Plugins.Get(l.Txn, db.PluginKey(c.Plugin.Ref()))
		return &wire.InstallPluginResponse{Plugin: wire.FromPlugin(plugin), Duplicate: result.(core.Installed).Duplicate}
	case core.ActivatePlugin:
		activated := result.(core.Activated)
		return &wire.ActivatePluginResponse{Activation: wire.FromActivation(&activated.Activation), Unchanged: activated.Unchanged}
	case core.RollbackPlugin:
		if now := result.(core.Activated).Activation; now.Name != "" {
			return &wire.RollbackPluginResponse{Activation: wire.FromActivation(&now)}
		}
	case core.PutFeed:
		return &wire.PutFeedResponse{Feed: wire.FromFeed(new(result.(core.Feed)))}
	case core.RestoreState:
		return wire.FromRestored(result.(core.Restored))
	}
	if controlled, ok := result.(core.Controlled); ok {
		return controlReply(controlled)
	}
	return nil
}

// controlReply has no outcomes if no job was refused.
func controlReply(c core.Controlled) *wire.ControlResponse {
	reply := &wire.ControlResponse{Changed: c.Changed}
	if c.Next != nil {
		reply.Next = wire.FromSelectionCursor(*c.Next)
	}
	if !slices.ContainsFunc(c.Errors, func(err error) bool { return err != nil }) {
		return reply
	}
	room := maxReceiptErrorBytes
	for _, refused := range c.Errors {
		outcome := &wire.CancelOutcome{}
		if refused != nil && room > 0 {
			outcome.Kind, outcome.Coded = core.KindOf(refused).String(), wire.FromMessage(core.MessageOf(refused).Shortened(db.MaxMessageBytes))
			room -= proto.Size(outcome)
		} else if refused != nil {
			outcome.Error = OmittedError
		}
		reply.Outcomes = append(reply.Outcomes, outcome)
	}
	return reply
}

// Expire removes the oldest receipts, while they are too old or too many.
func (l *Log) Expire() {
	last := db.Receipts.Last(l.Txn, nil)
	for range maxExpiredAtOnce {
		oldest := db.Receipts.First(l.Txn)
		if oldest == nil || l.At.Sub(oldest.At) <= core.IdempotencyKeyLife && last.Number-oldest.Number < core.MaxReceipts {
			return
		}
		db.Receipts.Remove(l.Txn, oldest)
	}
}
