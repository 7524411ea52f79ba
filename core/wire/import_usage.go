package wire

import "github.com/rowelhq/rowel/core"

// FromImportUsage converts the command to its message.
func FromImportUsage(c core.ImportUsage) *ImportUsage {
	m := &ImportUsage{}
	for _, b := range c.Bills {
		m.Bills = append(m.Bills, &ImportedBill{Account: b.Account, User: b.User, Seconds: b.Seconds})
	}
	for _, b := range c.Budgets {
		m.Budgets = append(m.Budgets, &ImportedBudget{Holder: b.Holder, Seconds: string(b.Seconds)})
	}
	return m
}

// ToImportUsage is the inverse of FromImportUsage.
func ToImportUsage(m *ImportUsage) (c core.ImportUsage) {
	for _, b := range m.GetBills() {
		c.Bills = append(c.Bills, core.ImportedBill{Account: b.GetAccount(), User: b.GetUser(), Seconds: b.GetSeconds()})
	}
	for _, b := range m.GetBudgets() {
		c.Budgets = append(c.Budgets, core.ImportedBudget{Holder: b.GetHolder(), Seconds: core.Budget(b.GetSeconds())})
	}
	return c
}
