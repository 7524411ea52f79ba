package acctedit

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// forget removes deleted records from the access lists of partitions and reservations, which cannot name unknown ones.
// It refuses to empty a list that grants access, because an empty one admits everyone.
func (e *Editor) forget(kind string, gone map[string]bool, listOf func(*core.Access) *[]string) error {
	remove := func(access *core.Access, where string) (last string) {
		*listOf(access) = slices.DeleteFunc(*listOf(access), func(name string) bool {
			if gone[name] {
				last = name
				e.notef("%s %s is also removed from %s", kind, name, where)
			}
			return gone[name]
		})
		return last
	}
	const only = `cannot delete %s %s: it is the only one that may use %s %s; change that with "scontrol update" first`
	for i := range e.spec.Partitions {
		p := &e.spec.Partitions[i]
		remove(&p.Deny, "the deny list of partition "+p.Name)
		if last := remove(&p.Allow, "the allow list of partition "+p.Name); last != "" && len(*listOf(&p.Allow)) == 0 {
			return fmt.Errorf(only, kind, last, "partition", p.Name)
		}
	}
	for i := range e.spec.Reservations {
		r := &e.spec.Reservations[i]
		access := core.Access{Users: r.Users, Accounts: r.Accounts}
		denied := core.Access{Users: r.DenyUsers, Accounts: r.DenyAccounts}
		last, lastDenied := remove(&access, "reservation "+r.Name), remove(&denied, "the deny list of reservation "+r.Name)
		r.Users, r.Accounts, r.DenyUsers, r.DenyAccounts = access.Users, access.Accounts, denied.Users, denied.Accounts
		if last != "" && len(r.Users)+len(r.Groups)+len(r.Accounts) == 0 && (!r.Maintenance || r.HasAccessRules()) {
			return fmt.Errorf(only, kind, last, "reservation", r.Name)
		} else if lastDenied != "" && !r.HasAccessRules() {
			return fmt.Errorf(`cannot delete %s %s: reservation %s names no other; change that with "scontrol update" first`,
				kind, lastDenied, r.Name)
		}
	}
	return nil
}
