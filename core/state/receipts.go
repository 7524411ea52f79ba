package state

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// ReceiptsLevel is the feature level from which writes leave receipts, and the idempotency keys of submissions last
// at least core.IdempotencyKeyLife.
const ReceiptsLevel = feature.Receipts

const (
	maxExpiredAtOnce     = 1024    // receipts that one command removes
	maxReceiptErrorBytes = 4 << 10 // of the errors about single jobs
)

// OmittedError replaces the errors about single jobs for which a receipt has no room.
const OmittedError = "?"

// applyKeyed applies a command and stores its receipt.
func (e *entry) applyKeyed(c core.Keyed) core.Result {
	if tableReceipts.getBy(e.txn, indexKey, []byte(c.Key)) != nil {
		return core.Refuse(core.Unknown, "request_already_applied")
	}
	result := e.apply(c.Command)
	e.storeReceipt(c, result)
	return result
}

// storeReceipt records the result of a command. One that changed nothing needs no receipt: to apply its repeat is the
// same as to apply it for the first time.
func (e *entry) storeReceipt(c core.Keyed, result core.Result) {
	if _, refused := result.(error); refused {
		return
	}
	if controlled, ok := result.(core.Controlled); ok && controlled.Changed == 0 {
		return
	}
	receipt := &core.Receipt{Number: 1, Key: c.Key, At: e.at, Sealed: c.Sealed}
	if last := tableReceipts.last(e.txn, nil); last != nil {
		receipt.Number = last.Number + 1
	}
	if reply := e.replyTo(c.Command, result); reply != nil {
		var err error
		receipt.Result, err = proto.MarshalOptions{Deterministic: true}.Marshal(reply)
		must(err)
	}
	tableReceipts.put(e.txn, receipt)
	e.expireReceipts()
}

// replyTo returns the part of the API's reply that depends on a command's result, or nil.
func (e *entry) replyTo(command core.Command, result core.Result) proto.Message {
	if audited, ok := command.(core.Audited); ok {
		command = audited.Command
	}
	switch c := command.(type) {
	case core.ReplaceSpec:
		replaced := result.(core.SpecReplaced)
		return &wire.ReplaceSpecResponse{Index: replaced.Index, Unchanged: replaced.Unchanged}
	case core.InstallPlugin:
		plugin := tablePlugins.get(e.txn, pluginKey(c.Plugin.Ref()))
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
	if !slices.ContainsFunc(c.Errors, func(err error) bool { return err != nil }) {
		return reply
	}
	room := maxReceiptErrorBytes
	for _, refused := range c.Errors {
		outcome := &wire.CancelOutcome{}
		if refused != nil && room > 0 {
			outcome.Kind, outcome.Coded = core.KindOf(refused).String(), wire.FromMessage(core.MessageOf(refused).Shortened(maxMessageBytes))
			room -= proto.Size(outcome)
		} else if refused != nil {
			outcome.Error = OmittedError
		}
		reply.Outcomes = append(reply.Outcomes, outcome)
	}
	return reply
}

// expireReceipts removes the oldest receipts, while they are too old or too many.
func (e *entry) expireReceipts() {
	last := tableReceipts.last(e.txn, nil)
	for range maxExpiredAtOnce {
		oldest := tableReceipts.first(e.txn)
		if oldest == nil || e.at.Sub(oldest.At) <= core.IdempotencyKeyLife && last.Number-oldest.Number < core.MaxReceipts {
			return
		}
		tableReceipts.remove(e.txn, oldest)
	}
}

// Receipt returns the receipt with a key, or nil.
func (v *View) Receipt(key string) *core.Receipt {
	return tableReceipts.getBy(v.read(), indexKey, []byte(key))
}
