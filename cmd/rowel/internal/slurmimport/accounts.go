package slurmimport

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmconf"
	"github.com/rowelhq/rowel/core"
)

const rootAccount = "root"

// association is an account, or a user in an account.
type association struct {
	name     string
	at       *setting
	isUser   bool
	parent   *association
	children []*association

	partition       *setting // of a user; nil: all
	shares          uint32
	group, max      limits
	budget          limits // of an account, in minutes
	qos, defaultQOS *setting
	coordinators    []string
}

func (a *association) hasAccounts() bool {
	return slices.ContainsFunc(a.children, func(child *association) bool { return !child.isUser })
}

func (a *association) covers(partition string) bool {
	return a.partition == nil || strings.EqualFold(a.partition.Value, partition)
}

func errorIn(file, text string) error { return fmt.Errorf("%s: %s", file, text) }

// convertAccounting converts the dump and the QOS.
func (im *importer) convertAccounting() {
	var records []slurmconf.Record
	for _, file := range []struct {
		path string
		read func(string) ([]slurmconf.Record, error)
	}{{im.QOS, slurmconf.ReadQOS}, {im.Dump, slurmconf.ReadDump}} {
		if file.path == "" {
			continue
		}
		more, err := file.read(file.path)
		if err != nil {
			im.fail(err)
			return
		}
		records = append(records, more...)
	}
	im.register(records...)
	im.readAssociations(records)
	im.linkQOS()
	im.checkEnforcement(im.take(im.global, "accountingstorageenforce"))
	if im.Dump == "" {
		return
	}
	if len(im.users) == 0 {
		im.fail(errorIn(im.Dump, `no user: expected the file that "sacctmgr dump" writes, with its User lines`))
		return
	}
	im.convertRights()
	im.convertUsers(im.convertAccounts())
	im.noteOverrides()
}

func (im *importer) readAssociations(records []slurmconf.Record) {
	root := &association{name: rootAccount, group: limits{}, max: limits{}}
	if im.Dump != "" {
		im.accounts[rootAccount] = root
	}
	parent, leftOut := root, map[string]bool{}
	for _, record := range records {
		first, line := record[0], settingsOf(record[1:])
		im.handled[first] = true
		switch title, name := first.Name(), lower(first); {
		case title == "qos":
			im.readQOS(first, line)
		case title == "cluster":
			im.readCluster(root, first, line)
		case title == "parent":
			if parent = im.accounts[name]; parent == nil && !leftOut[name] {
				im.invalid(first, "an account that an earlier line defines")
			}
			im.rest(line, nil, Restriction)
		case parent == nil || !isName(first.Value):
			leftOut[name] = true
			im.leaveOut(first, line, "left out because its name or its account's name is invalid: "+nameRule)
		case title == "user":
			im.readUser(im.readAssociation(&association{name: first.Value, at: first, isUser: true}, parent, line), line)
		case im.accounts[name] != nil:
			im.invalid(first, "each account once")
		default:
			im.accounts[name] = im.readAssociation(&association{name: name, at: first}, parent, line)
			im.rest(line, associationRules(), Restriction)
		}
	}
}

func (im *importer) readCluster(root *association, first *setting, line settings) {
	if root.at != nil {
		im.invalid(first, "one cluster in a dump")
	}
	if name := im.spec.Slurm.ClusterName; name != "" && name != lower(first) {
		im.note(Changed, first, "imported although slurm.conf names the cluster %s", name)
	}
	root.at = first
	im.readAssociation(root, nil, line)
	im.rest(line, associationRules(), Restriction)
}

// parentShares is how a dump writes Fairshare=parent.
const parentShares = math.MaxInt32

func (im *importer) readAssociation(a, parent *association, line settings) *association {
	if a.parent = parent; parent != nil {
		parent.children = append(parent.children, a)
	}
	switch s := im.take(line, "fairshare", "shares", "share"); {
	case s == nil || parent == nil:
	case lower(s) == "parent" || im.number(s) == parentShares:
		im.note(Changed, s, "imported as 1 share: Rowel has no Fairshare=parent")
	case im.number(s) == 0:
		im.note(Changed, s, "imported as 1 share, the minimum")
	case im.number(s) > 1:
		a.shares = im.number(s)
	}
	a.qos, a.defaultQOS = im.take(line, "qos", "qoslevel"), im.take(line, "defaultqos", "defqos")
	a.group, a.max = im.groupLimits(line), im.jobLimits(line)
	if !a.isUser {
		a.budget = im.readBudget(line)
	}
	im.count(a.max, limitJobs, im.take(line, "maxjobs"))
	im.count(a.max, limitSubmitted, im.take(line, "maxsubmitjobs", "maxsubmit"))
	return a
}

func (im *importer) checkEnforcement(s *setting) {
	flags := split(lower(s))
	has := func(list string) bool {
		return slices.ContainsFunc(flags, func(f string) bool { return inList(list, f) })
	}
	switch root := im.accounts[rootAccount]; {
	case root == nil && has("all associations limits qos safe wckeys 1 2"):
		im.note(Restriction, s, "accounts, users and their limits are missing, so any user can submit: %s", needsDump)
	case root != nil && (!has("all limits safe 2") || !has("all qos")) && cmp.Or(s, root.at) != nil:
		im.note(Changed, cmp.Or(s, root.at), "Rowel enforces the imported associations, limits and QOS lists; "+
			"Slurm enforces all three only with AccountingStorageEnforce=limits,qos")
	}
	if has("all wckeys") {
		im.note(Restriction, s, "wckeys is not enforced: a job may give any --wckey")
	}
	if has("nojobs nosteps") {
		im.note(Unsupported, s, "Rowel records all jobs and steps")
	}
}

// accountWalk is what an account passes on to its children.
type accountWalk struct {
	parent     string
	qos        []string
	defaultQOS string
	max        limits // the maximums that no account above enforces
}

// convertAccounts adds the accounts to the specification, and returns what each passes on to its users. Slurm's root
// account becomes the parent of the others only if it has something that applies to all of them together.
func (im *importer) convertAccounts() map[*association]accountWalk {
	passed := map[*association]accountWalk{}
	var walk func(a *association, from accountWalk)
	walk = func(a *association, from accountWalk) {
		to := accountWalk{parent: a.name, qos: im.qosList(a.qos, from.qos), max: from.max.with(a.max)}
		to.defaultQOS = im.chooseQOS(a.defaultQOS, from.defaultQOS, to.qos)
		account := core.Account{Name: a.name, Parent: from.parent, Shares: a.shares, Coordinators: a.coordinators}
		if from.parent == "" || !slices.Equal(to.qos, from.qos) {
			account.QOS = to.qos
		}
		if (from.parent == "" || to.defaultQOS != from.defaultQOS) && slices.Contains(to.qos, to.defaultQOS) {
			account.DefaultQOS = to.defaultQOS
		}
		account.Limits.Group = im.bounds(a.group)
		if a.parent == nil && len(a.group)+len(a.budget)+len(a.coordinators) == 0 {
			to.parent = ""
		} else {
			account.Limits.PerUser, account.Limits.PerJob = im.splitBounds(to.max.takeEnforceable(a))
		}
		im.spec.Accounts, passed[a] = append(im.spec.Accounts, account), to
		for _, child := range a.children {
			if !child.isUser {
				walk(child, to)
			}
		}
	}
	from := accountWalk{}
	if root := im.accounts[rootAccount]; root.qos == nil {
		from.qos = []string{im.declareQOS(defaultQOS, root.at)}
	}
	walk(im.accounts[rootAccount], from)
	return passed
}

// noteOverrides reports QOS limits that lifted the limit of an association in Slurm, where the QOS has precedence.
func (im *importer) noteOverrides() {
	lowest := limits{}
	for _, account := range im.accounts {
		for _, a := range append([]*association{account}, account.children...) {
			for key, l := range a.max {
				if other, ok := lowest[key]; !ok || l.most < other.most {
					lowest[key] = l
				}
			}
		}
	}
	for _, q := range im.qos {
		own := q.perUser.with(q.perJob)
		for _, key := range slices.Sorted(maps.Keys(own)) {
			if other, ok := lowest[key]; ok && own[key].most > other.most {
				im.note(Changed, own[key].at, "does not lift the lower limit of an account or user: in Rowel both apply")
			}
		}
	}
}
