package simulation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// slurmRoot is the account that all others of an imported specification are below.
const slurmRoot = "root"

// specEditor adds to a copy of a specification.
type specEditor struct {
	spec   core.ClusterSpec
	before *cluster.Rules // of the specification without the additions

	accounts, users map[string]int // positions
}

func newSpecEditor(spec core.ClusterSpec) *specEditor {
	cloneLists(&spec)
	spec.Normalize()
	e := &specEditor{spec: spec, before: cluster.New(&spec), accounts: map[string]int{}, users: map[string]int{}}
	cloneLists(&e.spec)
	for i := range spec.Accounts {
		e.accounts[spec.Accounts[i].Name] = i
	}
	for i := range spec.Users {
		e.users[spec.Users[i].Name] = i
	}
	return e
}

// cloneLists copies the lists that Normalize or an editor changes in place.
func cloneLists(spec *core.ClusterSpec) {
	spec.Partitions, spec.QOS = slices.Clone(spec.Partitions), slices.Clone(spec.QOS)
	spec.Accounts, spec.Users = slices.Clone(spec.Accounts), slices.Clone(spec.Users)
	spec.Reservations, spec.Topologies = slices.Clone(spec.Reservations), slices.Clone(spec.Topologies)
}

// partitionOf returns a partition of a specification, or nil.
func partitionOf(spec *core.ClusterSpec, name string) *core.Partition {
	if at := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == name }); at >= 0 {
		return &spec.Partitions[at]
	}
	return nil
}

// qosOf returns a QOS of a specification, or nil.
func qosOf(spec *core.ClusterSpec, name string) *core.QOS {
	if at := slices.IndexFunc(spec.QOS, func(q core.QOS) bool { return q.Name == name }); at >= 0 {
		return &spec.QOS[at]
	}
	return nil
}

func (e *specEditor) hasAccount(name string) bool {
	_, found := e.accounts[name]
	return found
}

func (e *specEditor) addAccount(account core.Account) {
	if !e.hasAccount(account.Name) {
		e.accounts[account.Name] = len(e.spec.Accounts)
		e.spec.Accounts = append(e.spec.Accounts, account)
	}
}

// membership returns the one that covers a key, for the caller to change, or nil.
func (e *specEditor) membership(key cluster.Key) (general *core.Membership) {
	at, found := e.users[key.User]
	if !found {
		return nil
	}
	user := &e.spec.Users[at]
	user.Accounts = slices.Clone(user.Accounts)
	for i := range user.Accounts {
		switch m := &user.Accounts[i]; {
		case m.Account != key.Account:
		case m.Partition == key.Partition:
			return m
		case m.Partition == "":
			general = m
		}
	}
	return general
}

// addMembership covers a key, if the specification lists users and the key's account.
func (e *specEditor) addMembership(key cluster.Key) {
	if len(e.spec.Users) == 0 || !e.hasAccount(key.Account) || e.membership(key) != nil {
		return
	}
	m := core.Membership{Account: key.Account}
	if at, found := e.users[key.User]; found {
		e.spec.Users[at].Accounts = append(e.spec.Users[at].Accounts, m)
		return
	}
	user := core.User{Name: key.User, Accounts: []core.Membership{m}}
	trial := core.ClusterSpec{Accounts: []core.Account{{Name: key.Account}}, Users: []core.User{user}}
	trial.Normalize()
	if trial.Validate() == nil {
		e.users[key.User] = len(e.spec.Users)
		e.spec.Users = append(e.spec.Users, user)
	}
}

// allowQOS lets a key's membership, or else its account, use its QOS.
func (e *specEditor) allowQOS(key cluster.Key) {
	if qosOf(&e.spec, key.QOS) == nil {
		return
	}
	if m := e.membership(key); m != nil {
		m.QOS = new(withQOS(m.QOSList(), key.QOS))
	} else if at, found := e.accounts[key.Account]; found {
		e.spec.Accounts[at].QOS = withQOS(e.spec.Accounts[at].QOS, key.QOS)
	}
}

// withQOS adds a name to a copy of a list of allowed QOS, which may be relative to the parent's.
func withQOS(list []string, name string) []string {
	if len(list) == 0 || strings.HasPrefix(list[0], "+") || strings.HasPrefix(list[0], "-") {
		list = slices.DeleteFunc(slices.Clone(list), func(item string) bool { return item == "-"+name })
		name = "+" + name
	}
	if slices.Contains(list, name) {
		return list
	}
	return append(slices.Clip(list), name)
}

// isValidName reports whether a partition, a QOS or an account can have a name.
func isValidName(name string) bool {
	trial := core.ClusterSpec{Partitions: []core.Partition{{Name: name, Default: true}}}
	return trial.Validate() == nil
}

// assigned returns a key with the defaults of some rules.
func assigned(rules *cluster.Rules, key cluster.Key) cluster.Key {
	job := core.JobSpec{Partition: key.Partition, Account: key.Account, QOS: key.QOS, User: key.User}
	rules.FoldNames(&job.Account, &job.QOS)
	rules.Assign(&job)
	return cluster.KeyOf(&job)
}

// restore returns a specification with the partitions, QOS, accounts and memberships that the jobs have used, and that
// both it and the baseline lack. It opens the partitions that both have closed.
func (x *exemptions) restore(spec core.ClusterSpec) core.ClusterSpec {
	e := newSpecEditor(spec)
	for _, submitted := range x.keys {
		key := assigned(x.baseline, submitted)
		x.restorePartition(e, key.Partition)
		qosIsLost := key.QOS != "" && len(x.baseline.Spec().QOS) > 0 && qosOf(x.baseline.Spec(), key.QOS) == nil
		if qosIsLost && len(e.spec.QOS) > 0 && qosOf(&e.spec, key.QOS) == nil && isValidName(key.QOS) {
			e.spec.QOS = append(e.spec.QOS, core.QOS{Name: key.QOS})
		}
		if x.baseline.Spec().Slurm.OptionalAssociations {
			continue
		}
		if x.baseline.Account(key.Account) == nil && len(e.spec.Accounts) > 0 && isValidName(key.Account) {
			restored := core.Account{Name: key.Account}
			if e.hasAccount(slurmRoot) {
				restored.Parent = slurmRoot
			}
			e.addAccount(restored)
		}
		if len(x.baseline.Spec().Users) > 0 && x.baseline.Membership(key) == nil {
			e.addMembership(key)
		}
		if !allowsQOS(x.baseline, key) && !allowsQOS(e.before, key) {
			e.allowQOS(key)
		}
	}
	return e.spec
}

func allowsQOS(rules *cluster.Rules, key cluster.Key) bool {
	return slices.Contains(rules.Inherit(key.Account, rules.Membership(key)).QOS, key.QOS)
}

func (x *exemptions) restorePartition(e *specEditor, name string) {
	switch today, own := partitionOf(x.baseline.Spec(), name), partitionOf(&e.spec, name); {
	case today == nil && own == nil && isValidName(name):
		ordinary := e.before.Default()
		restored := core.Partition{Name: name, Nodes: x.usedNodes[name], Tier: ordinary.Tier, Priority: ordinary.Priority}
		e.spec.Partitions = append(e.spec.Partitions, restored)
	case today != nil && own != nil && cmp.Or(today.State, core.PartitionUp) != core.PartitionUp:
		own.State = ""
	}
}

// guessedRanks returns the partitions that were restored on a side, if their tiers and priorities matter there.
func (x *exemptions) guessedRanks(spec *core.ClusterSpec) []string {
	isRanked := slices.ContainsFunc(spec.Partitions, func(p core.Partition) bool {
		return p.Tier != spec.Partitions[0].Tier || p.Priority != spec.Partitions[0].Priority
	})
	if x == nil || !isRanked {
		return nil
	}
	return slices.Sorted(maps.Keys(x.usedNodes))
}

// nodesOfLostPartitions returns, for each partition that the rules lack, the known nodes on which its jobs ran.
func nodesOfLostPartitions(w *Workload, present []Identity, rules *cluster.Rules) map[string]string {
	known := map[string]bool{}
	for _, node := range present {
		known[node.Name] = true
	}
	for _, node := range w.removed {
		known[node.name] = true
	}
	used := map[string]map[string]bool{}
	for _, run := range w.executions() {
		if run.Partition == "" || partitionOf(rules.Spec(), run.Partition) != nil {
			continue
		}
		if used[run.Partition] == nil {
			used[run.Partition] = map[string]bool{}
		}
		names, _ := core.ExpandHosts(run.Nodes) // an invalid list names no node
		for _, name := range names {
			if known[name] {
				used[run.Partition][name] = true
			}
		}
	}
	lists := map[string]string{}
	for partition, names := range used {
		lists[partition] = core.FoldHosts(slices.SortedFunc(maps.Keys(names), core.CompareHosts))
	}
	return lists
}
