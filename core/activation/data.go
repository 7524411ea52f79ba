package activation

import (
	"context"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Transaction collects the state changes of admission rules for one log command. Transactions that reach a rule with
// state run one at a time, so that each reads the writes of the one before. One goroutine uses it.
type Transaction struct {
	lock chan struct{} // nil until it is held
	view *state.View   // taken with the lock
	data map[string]*abi.Data
}

type transactionKey struct{}

// Begin starts a transaction for the admission calls that are made with the returned context. Without one, their state
// changes are dropped. The caller ends it after the command is applied or abandoned.
func Begin(ctx context.Context) (context.Context, *Transaction) {
	t := &Transaction{}
	return context.WithValue(ctx, transactionKey{}, t), t
}

// Changes returns the writes so far, sorted by plugin.
func (t *Transaction) Changes() (changes []core.StateChange) {
	for _, name := range slices.Sorted(maps.Keys(t.data)) {
		changes = append(changes, plugindata.Changes(t.view, name, t.data[name].Changes())...)
	}
	return changes
}

// End drops the changes and lets the next transaction run. It can be used again afterwards.
func (t *Transaction) End() {
	if t.lock != nil {
		<-t.lock
	}
	*t = Transaction{}
}

// ruleData returns the state and feeds of an admission rule.
func (r *Registry) ruleData(ctx context.Context, rule *guest, view *state.View) (*abi.Data, error) {
	m := rule.plugin.Manifest()
	t, _ := ctx.Value(transactionKey{}).(*Transaction)
	if t == nil || !slices.Contains(m.Inputs, abi.InputState) {
		return rule.data.Read(view, m.Name, m.Inputs), nil
	}
	if t.lock == nil {
		if !chans.Send(ctx, r.transaction, struct{}{}) {
			return nil, core.Errorf(core.Unavailable, "wait for the state of admission rule %s: %w", m.Name, ctx.Err())
		}
		t.lock, t.view, t.data = r.transaction, r.config.View(), map[string]*abi.Data{}
	}
	if t.data[m.Name] == nil {
		t.data[m.Name] = rule.data.Read(t.view, m.Name, m.Inputs)
	}
	return t.data[m.Name], nil
}

// Data returns a copy of a plugin's current state and feeds, or nil if it declares neither.
func (r *Registry) Data(p *plugin.Plugin) *abi.Data {
	return new(plugindata.Reader).Read(r.config.View(), p.Manifest().Name, p.Manifest().Inputs)
}
