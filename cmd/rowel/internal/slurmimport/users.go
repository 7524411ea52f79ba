package slurmimport

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// user gathers the lines of one user.
type user struct {
	associations                            []*association
	defaultAccount, adminLevel, coordinates *setting
}

// byAccount groups a user's associations, of which there can be one for each partition.
func (u *user) byAccount() (groups [][]*association) {
	for _, a := range u.associations {
		at := slices.IndexFunc(groups, func(group []*association) bool { return group[0].parent == a.parent })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], a)
	}
	return groups
}

func (im *importer) readUser(a *association, line settings) {
	u := im.users[a.name]
	if u == nil {
		u = &user{}
		im.users[a.name] = u
	}
	u.associations, a.partition = append(u.associations, a), im.take(line, "partition")
	// A dump repeats these on each line of a user.
	for key, kept := range map[string]**setting{
		"defaultaccount": &u.defaultAccount, "adminlevel": &u.adminLevel, "coordinator": &u.coordinates,
	} {
		if s := im.take(line, key); *kept == nil {
			*kept = s
		} else if s != nil && lower(s) != lower(*kept) {
			im.note(Changed, s, "differs from line %d, which is used", (*kept).Line)
		}
	}
	im.rest(line, associationRules(), Restriction)
}

// convertRights converts admin levels and coordinators.
func (im *importer) convertRights() {
	for _, name := range slices.Sorted(maps.Keys(im.users)) {
		u, rights := im.users[name], &im.spec.Rights
		switch level := lower(u.adminLevel); {
		case level == "" || level == "none":
		case name == "root":
			im.note(Changed, u.adminLevel, "root is an admin only on the controllers; to extend that, add it to rights.admins")
		case inList("admin* superuser", level):
			rights.Admins = append(rights.Admins, name)
		case inList("oper*", level):
			rights.Operators = append(rights.Operators, name)
		default:
			im.invalid(u.adminLevel, "None, Operator or Administrator")
		}
		for _, account := range split(lower(u.coordinates)) {
			if a := im.accounts[account]; a != nil {
				a.coordinators = append(a.coordinators, name)
			} else {
				im.note(Changed, u.coordinates, "account %q is left out: it is not in the dump", account)
			}
		}
	}
}

func (im *importer) convertUsers(passed map[*association]accountWalk) {
	for _, name := range slices.Sorted(maps.Keys(im.users)) {
		u, converted := im.users[name], core.User{Name: name}
		for _, own := range u.byAccount() {
			m := im.membership(own, passed[own[0].parent])
			if m.Account == lower(u.defaultAccount) {
				converted.Accounts = slices.Insert(converted.Accounts, 0, m)
			} else {
				converted.Accounts = append(converted.Accounts, m)
			}
		}
		if first := converted.Accounts[0].Account; u.defaultAccount != nil && first != lower(u.defaultAccount) {
			im.note(Changed, u.defaultAccount, "%s has no association with it, so the default is %s", name, first)
		}
		im.spec.Users = append(im.spec.Users, converted)
	}
}

// membership merges the associations of a user in one account. The one without a partition decides, or else the first.
func (im *importer) membership(own []*association, from accountWalk) core.Membership {
	main := own[max(slices.IndexFunc(own, func(a *association) bool { return a.partition == nil }), 0)]
	for _, a := range own {
		im.checkUserQOS(a, from)
		if a == main {
			continue
		}
		if a.shares != main.shares {
			im.note(Changed, a.at, "a user has one share value in an account; that of line %d is used", main.at.Line)
		}
		for _, l := range slices.Concat(a.group.differing(main.group), a.max.differing(main.max)) {
			im.note(Restriction, l.at, "not enforced: a user has one set of limits in an account; that of line %d is used",
				main.at.Line)
		}
	}
	if len(own) > 1 && len(main.group)+len(main.max) > 0 {
		im.note(Changed, main.at, "its limits apply to the user's jobs of this account in all partitions together")
	}
	// The jobs of one user in one account are a group, so MaxJobs and GrpJobs bound the same count.
	group, perJob := maps.Clone(main.group), limits{}
	for key, l := range from.max.with(main.max) {
		if other, both := group[key]; !isJobCount(key) {
			perJob[key] = l
		} else if !both || l.most < other.most {
			group[key] = l
		}
	}
	return core.Membership{
		Account: main.parent.name, Shares: main.shares,
		Limits: core.Limits{Group: im.bounds(group), PerJob: im.bounds(perJob)},
	}
}

// checkUserQOS reports a user's QOS settings unless they equal the account's, which are the only ones in Rowel.
func (im *importer) checkUserQOS(a *association, account accountWalk) {
	own := im.qosList(a.qos, account.qos)
	without := func(list, others []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(list), func(q string) bool {
			return slices.Contains(others, q)
		}), ", ")
	}
	if gained := without(account.qos, own); gained != "" {
		im.note(Restriction, a.qos, "not enforced: QOS lists belong to accounts, so %s can also use %s", a.name, gained)
	}
	if lost := without(own, account.qos); lost != "" {
		im.note(Changed, a.qos, "QOS lists belong to accounts, so %s cannot use %s", a.name, lost)
	}
	if a.defaultQOS != nil && lower(a.defaultQOS) != account.defaultQOS {
		im.note(Changed, a.defaultQOS, "the default QOS belongs to the account, and is %s",
			cmp.Or(account.defaultQOS, "unset"))
	}
}
