package core

import (
	"iter"
)

// BudgetPlugin is the automation that counts the usage of budgets.
const BudgetPlugin = "budget"

// ResourceWall is the resource of which every running job holds 1.
const ResourceWall = "wall"

// Budget is Amounts of time, with ResourceWall as a further resource: "cpu=6000,gres/gpu:a100=60,wall=120".
type Budget string

// UnmarshalText reads a list as ParseAmounts does.
func (b *Budget) UnmarshalText(text []byte) error {
	list, err := parseAmounts(string(text), func(name string) bool { return name == ResourceWall || IsTRES(name) })
	*b = Budget(list)
	return err
}

// Validate returns an Invalid error unless the list is valid and in its canonical form.
func (b Budget) Validate() error {
	var parsed Budget
	if parsed.UnmarshalText([]byte(b)) != nil || parsed != b {
		return Refuse(Invalid, "amounts_invalid", string(b), maxAmounts)
	}
	return nil
}

// Amounts yields the resources with their amounts.
func (b Budget) Amounts() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for _, item := range Amounts(b).Items() {
			if !yield(item.Name, int64(item.Count)) {
				return
			}
		}
	}
}

// Of returns the amount of a resource, or -1 if the list lacks it.
func (b Budget) Of(resource string) int64 {
	if amount := Amounts(b).Get(resource); amount != nil {
		return int64(*amount)
	}
	return -1
}

// With returns the list with another amount of a resource. A negative one removes the resource.
func (b Budget) With(resource string, amount int64) Budget {
	if amount < 0 {
		return Budget(Amounts(b).With(resource, nil))
	}
	return Budget(Amounts(b).With(resource, new(uint64(amount))))
}

// The kinds of holder. A holder is what usage is charged to: "account:NAME", "user:NAME:ACCOUNT[:PARTITION]" or
// "qos:NAME". The account without a name is above all others.
const (
	AccountHolder = "account:"
	UserHolder    = "user:"
	QOSHolder     = "qos:"
)

// HolderOf names an account or, with a user, a membership in it.
func HolderOf(account, user, partition string) string {
	if user == "" {
		return AccountHolder + account
	}
	return UserHolder + user + ":" + (&Membership{Account: account, Partition: partition}).Label()
}
