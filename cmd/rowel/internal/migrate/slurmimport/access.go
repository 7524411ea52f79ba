package slurmimport

import (
	"cmp"
	"slices"
)

const needsDump = `give the file of "sacctmgr dump" with --accounts`

// partitionAccess converts the rules on who may use a partition. As in Slurm, an allow list turns the deny list off.
func (im *importer) partitionAccess(p *partition, line settings, defaults partitionDefaults) {
	if allow, deny := im.accessLists(line, "allowaccounts", "denyaccounts"); allow != nil {
		p.Allow.Accounts = im.listedAccounts(p, allow, true)
	} else if deny != nil {
		p.Deny.Accounts = im.listedAccounts(p, deny, false)
	}
	if allow, deny := im.accessLists(line, "allowqos", "denyqos"); allow != nil {
		p.Allow.QOS = im.listedQOS(p, allow, true)
	} else if deny != nil {
		p.Deny.QOS = im.listedQOS(p, deny, false)
	}
	if s := im.take(line, "allowgroups"); s != nil && lower(s) != "all" {
		p.Allow.Groups = split(s.Value)
	}
	if s := im.take(line, "rootonly"); im.yes(s) {
		if p.Allow.Users = im.knownUsers([]string{"root"}); len(p.Allow.Users) == 0 {
			im.closePartition(p, s, "root has no association")
		}
	}
	if im.yes(cmp.Or(im.take(line, "disablerootjobs"), defaults.noRootJobs)) {
		p.Deny.Users = im.knownUsers([]string{"root"})
	}
}

func (im *importer) accessLists(line settings, allowKey, denyKey string) (allow, deny *setting) {
	allow, deny = im.take(line, allowKey), im.take(line, denyKey)
	if lower(allow) == "all" {
		allow = nil
	}
	if allow != nil && deny != nil {
		im.note(Unneeded, deny, "has no effect beside %s", allow.Key)
	}
	return allow, deny
}

func (im *importer) listedAccounts(p *partition, s *setting, allow bool) []string {
	if len(im.accounts) == 0 {
		im.closePartition(p, s, "the accounts are unknown; "+needsDump)
		return nil
	}
	names := slices.DeleteFunc(split(lower(s)), func(name string) bool {
		a := im.accounts[name]
		if a == nil {
			im.note(Changed, s, "account %q is left out: it is not in the dump", name)
		} else if a.hasAccounts {
			im.note(Changed, s, "also applies to the accounts below %s, as in Slurm 23.02 and later", name)
		}
		return a == nil
	})
	if allow && len(names) == 0 {
		im.closePartition(p, s, "none of these accounts exists")
	}
	return names
}

func (im *importer) listedQOS(p *partition, s *setting, allow bool) (names []string) {
	if len(im.accounts) == 0 { // then jobs have no default QOS, and any user can ask for any
		if slices.Contains(split(lower(s)), defaultQOS) == allow {
			im.note(Restriction, s, "not enforced: the QOS of each account are unknown; %s", needsDump)
		} else {
			im.closePartition(p, s, "the QOS of each account are unknown; "+needsDump)
		}
		return nil
	}
	for _, name := range split(lower(s)) {
		if name = im.declareQOS(name, s); name != "" {
			names = append(names, name)
		}
	}
	if allow && len(names) == 0 {
		im.closePartition(p, s, "none of these QOS could be imported")
	}
	return names
}

// knownUsers returns the names that a specification can refer to, sorted and each once.
func (im *importer) knownUsers(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return !isName(name) || len(im.users) > 0 && im.users[name] == nil
	})
}
