package slurmimport

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

// user gathers the lines of one user.
type user struct {
	associations                            []*association
	defaultAccount, adminLevel, coordinates *setting
}

// resolveUsers returns the names of a dump's users. Slurm's database has them in lower case, and often without their domain.
func (im *importer) resolveUsers(records []slurmconf.Record) username.Names {
	if im.UserNames == nil {
		return nil
	}
	var users []string
	for _, record := range records {
		if record[0].Name() == "user" {
			users = append(users, record[0].Value)
		}
	}
	names, err := im.UserNames(users...)
	if err != nil {
		im.fail(err)
	}
	return names
}

func (im *importer) readUser(a *association, line settings) {
	if s := line["partition"]; lower(s) != "" && !isName(s.Value) {
		im.leaveOut(a.at, line, "left out because its partition's name is invalid: "+nameRule)
		return
	}
	im.readAssociation(a, line)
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

func (im *importer) convertUsers() {
	for _, name := range slices.Sorted(maps.Keys(im.users)) {
		u := im.users[name]
		all, standard := im.memberships(u), lower(u.defaultAccount)
		if at := slices.IndexFunc(all, func(m core.Membership) bool { return m.Account == standard }); at >= 0 {
			all = slices.Concat(all[at:at+1], all[:at], all[at+1:])
		} else if u.defaultAccount != nil {
			im.note(Changed, u.defaultAccount, "%s has no association with it, so the default is %s", name, all[0].Account)
		}
		im.spec.Users = append(im.spec.Users, core.User{Name: name, Accounts: all})
	}
}

// memberships returns one membership for each association of a user.
func (im *importer) memberships(u *user) (all []core.Membership) {
	seen, first := map[string]bool{}, map[*association]*association{}
	for _, a := range u.associations {
		m := core.Membership{
			Account: a.parent.name, Partition: lower(a.partition), Shares: a.shares, ParentShares: a.parentShares,
			Limits: a.limits, DefaultQOS: a.defaultQOS,
		}
		if len(a.qos) > 0 {
			m.QOS = &a.qos
		}
		if seen[m.Label()] {
			im.note(Restriction, a.at, "an earlier line defines the association; this one is left out, with its limits")
			continue
		}
		if other := first[a.parent]; other == nil {
			first[a.parent] = a
		} else if im.sharedUsage = cmp.Or(im.sharedUsage, a.at); other.shares != a.shares || other.parentShares != a.parentShares {
			im.note(Changed, a.at, "fair share uses one share value for a user in an account: that without a partition, or the first")
		}
		seen[m.Label()], all = true, append(all, m)
	}
	return all
}

// linkPartitions spells the partitions of memberships as slurm.conf does. The database has them in lower case.
func (im *importer) linkPartitions(all []*partition) {
	spelled := map[string]string{}
	for _, p := range all {
		spelled[strings.ToLower(p.Name)] = p.Name
	}
	for _, u := range im.spec.Users {
		for i := range u.Accounts {
			m := &u.Accounts[i]
			m.Partition = cmp.Or(spelled[m.Partition], m.Partition)
		}
	}
}
