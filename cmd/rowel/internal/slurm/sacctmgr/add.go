package sacctmgr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// withoutUsers is the filter of a change that reads no membership.
var withoutUsers = client.SpecFilter{OnlyUsers: true}

const addingAccounts = "Adding Account(s)"

func (s *session) addAccounts(st statement) error {
	list := slices.Concat(st.where, st.set)
	names, clusters := list.take("Name", "Account"), list.take("Cluster")
	if len(names) == 0 {
		return s.usagef("missing name of the account to add")
	}
	return s.commit(withoutUsers, nothingAdded, func(t *transaction) error {
		return cmp.Or(checkCluster(t.spec, clusters...), t.addEach(addingAccounts, names, t.AddAccount, t.SetAccount, list))
	})
}

func (s *session) addQOS(st statement) error {
	list := slices.Concat(st.where, st.set)
	names := list.take("Name", "QOS")
	if len(names) == 0 {
		return s.usagef("missing name of the QOS to add")
	}
	return s.commit(withoutUsers, nothingAdded, func(t *transaction) error {
		return t.addEach("Adding QOS(s)", names, t.AddQOS, t.SetQOS, list)
	})
}

// addEach adds the records that do not exist yet, and leaves the others unchanged.
func (t *transaction) addEach(
	heading string, names []string, add func(string) (bool, error), set func(string, acctedit.Setting) error, list settings,
) error {
	for _, name := range names {
		added, err := add(name)
		if added {
			t.report(heading, strings.ToLower(name))
			err = cmp.Or(err, Apply(name, set, list))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) addUsers(st statement) error {
	list := slices.Concat(st.where, st.set)
	names, clusters := list.take("Name", "User"), list.take("Cluster")
	accounts, partitions := list.take("Account"), list.take("Partition")
	accounts = orElse(accounts, list.values("DefaultAccount"))
	partitions = orElse(partitions, []string{""})
	if len(names) == 0 || len(accounts) == 0 {
		return s.usagef(`missing user or account: write "add user NAME Account=ACCOUNT"`)
	}
	filter := client.SpecFilter{OnlyUsers: true, Users: names, OnlyAccounts: true, Accounts: accounts}
	return s.commit(filter, nothingAdded, func(t *transaction) error {
		for _, name := range names {
			if err := t.AddUser(name, accounts, partitions, list); err != nil {
				return err
			}
		}
		return checkCluster(t.spec, clusters...)
	})
}

// AddUser is "add user". The empty partition stands for all.
func (t *transaction) AddUser(name string, accounts, partitions []string, list settings) error {
	ofUser, ofAssociation := list.split()
	for _, account := range accounts {
		for _, partition := range partitions {
			a := acctedit.Association{Account: account, User: name, Partition: partition}
			added, err := t.addMember(a)
			if added {
				err = Apply(a, t.SetMember, ofAssociation)
			}
			if err != nil {
				return err
			}
		}
	}
	return Apply(name, t.SetAddedUser, ofUser)
}

func (t *transaction) addMember(a acctedit.Association) (added bool, err error) {
	known := t.HasUser(a.User)
	if added, err = t.AddMember(a); added && !known {
		t.report("Adding User(s)", t.Resolve(a).User)
	}
	if added {
		t.reportAssociation("Associations =", a)
	}
	return added, err
}

func (s *session) addCoordinators(st statement) error { return s.setCoordinators(st, true) }

func (s *session) deleteCoordinators(st statement) error { return s.setCoordinators(st, false) }

// setCoordinators adds or removes coordinators. A removal may leave out either the users or the accounts, and means all.
func (s *session) setCoordinators(st statement, add bool) error {
	list := slices.Concat(st.where, st.set)
	users, accounts := list.take("Name", "User"), list.take("Account")
	if len(list) > 0 || len(users)+len(accounts) == 0 || add && len(users)*len(accounts) == 0 {
		return s.usagef("a coordinator takes Account=ACCOUNTS and Names=USERS, and nothing else")
	}
	heading, nothing := "Removed Coordinators (sub accounts not listed)...", nothingDeleted
	if add {
		heading, nothing = "Adding Coordinator User(s)", nothingAdded
	}
	return s.commit(client.SpecFilter{OnlyUsers: true, Users: users}, nothing, func(t *transaction) error {
		var allUsers, allAccounts []string
		for _, a := range t.spec.Accounts {
			allUsers, allAccounts = append(allUsers, a.Coordinators...), append(allAccounts, a.Name)
		}
		for _, account := range orElse(accounts, allAccounts) {
			for _, user := range orElse(users, allUsers) {
				if changed, err := t.SetCoordinator(account, user, add); err != nil {
					return err
				} else if changed || add {
					t.report(heading, "U = "+user+" A = "+account)
				}
			}
		}
		return nil
	})
}

func orElse(list, other []string) []string {
	if len(list) == 0 {
		return other
	}
	return list
}

// addCluster only answers as Slurm does for a cluster that exists: each has its own database.
func (s *session) addCluster(st statement) error {
	return s.commit(withoutUsers, nothingAdded, func(t *transaction) error {
		return cmp.Or[error](checkCluster(t.spec, st.where.values("Name", "Cluster")...),
			outcome{"This cluster " + t.spec.Slurm.Name() + " already exists.  Not adding.", core.ExitFailure})
	})
}
