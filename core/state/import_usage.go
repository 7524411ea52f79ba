package state

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// importUsage changes the bills, and leaves the budgets' usage to the automation that counts it.
func (e *entry) importUsage(c core.ImportUsage) error {
	for _, b := range c.Budgets {
		if err := b.Seconds.Validate(); err != nil {
			return err
		}
	}
	e.flush()
	for _, b := range c.Bills {
		if e.billing {
			e.editBill(cluster.Payer{Account: b.Account, User: b.User}).Import(1000 * min(b.Seconds, core.MaxAmount))
		}
	}
	for _, b := range c.Budgets {
		if e.automated() && b.Holder != "" && b.Seconds != "" {
			seconds := core.ImportedPrefix + strings.ReplaceAll(string(b.Seconds), ",", ","+core.ImportedPrefix)
			e.events = append(e.events, core.AutomationEvent{
				Kind: core.EventUsageReset, Holder: shorten(b.Holder, core.MaxStateKeyBytes), Seconds: core.Budget(seconds),
			})
		}
	}
	return nil
}
