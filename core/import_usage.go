package core

// ImportUsage states the usage that another system has counted so far. Rowel adds the difference to the previous
// statement, which decays like usage, so a repeated command changes nothing. It requires feature level 6. Result: nil.
type ImportUsage struct {
	Bills   []ImportedBill
	Budgets []ImportedBudget
}

// ImportedBill is the fair-share usage of a user in an account or, without a user, what the account has beyond its members.
type ImportedBill struct {
	Account, User string
	Seconds       uint64
}

// ImportedBudget is a holder's usage of some resources, including that of the holders below it. See HolderOf.
type ImportedBudget struct {
	Holder  string
	Seconds Budget
}

func (ImportUsage) command() {}

// ImportedPrefix begins the resources of an EventUsageReset that comes from ImportUsage.
const ImportedPrefix = "in/"
