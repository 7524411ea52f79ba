package slurmimport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

const rootAccount = "root"

// association is an account, or a user in an account.
type association struct {
	name        string
	at          *setting
	parent      *association
	hasAccounts bool

	partition    *setting // of a user; nil: all
	shares       uint32
	parentShares bool
	limits       core.Limits
	qos          []string // as written, with signs
	allowedQOS   []string // with those inherited
	defaultQOS   string
}

// account is an account of the dump.
type account struct {
	association
	coordinators              []string
	description, organization string
}

func errorIn(file, text string) error { return fmt.Errorf("%s: %s", file, text) }

// convertAccounting converts the dump and the QOS.
func (im *importer) convertAccounting() {
	var records []slurmconf.Record
	for _, file := range []struct {
		path string
		read func(string) ([]slurmconf.Record, error)
	}{{im.QOS, im.readQOSFile}, {im.Dump, slurmconf.ReadDump}} {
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
	if im.Live != nil {
		im.restoreTexts(records)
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
	im.convertAccounts()
	im.convertUsers()
	im.spec.FallbackQOS = im.declareQOS(defaultQOS, nil)
}

func (im *importer) readAssociations(records []slurmconf.Record) {
	root := &account{association: association{name: rootAccount, qos: []string{defaultQOS}, allowedQOS: []string{defaultQOS}}}
	if im.Dump != "" {
		im.accounts[rootAccount] = root
	}
	for _, record := range records { // first, because a line can refer to a later QOS
		if im.handled[record[0]] = true; record[0].Name() == "qos" {
			im.readQOS(record[0], settingsOf(record[1:]))
		}
	}
	users := im.resolveUsers(records)
	parent, leftOut := root, map[string]bool{}
	for _, record := range records {
		first, line := record[0], settingsOf(record[1:])
		switch title, name := first.Name(), lower(first); {
		case title == "qos":
		case title == "cluster":
			im.readCluster(root, first, line)
		case title == "parent":
			if parent = im.accounts[name]; parent == nil && !leftOut[name] {
				im.invalid(first, "an account that an earlier line defines")
			}
			im.rest(line, nil, Restriction)
		case title == "user" && parent != nil && core.IsUserName(users.Of(first.Value)):
			im.readUser(&association{name: users.Of(first.Value), at: first, parent: &parent.association}, line)
		case title == "user" || parent == nil || !isName(first.Value):
			leftOut[name] = true
			im.leaveOut(first, line, "left out because its name or its account's name is invalid: "+nameRule)
		case im.accounts[name] != nil:
			im.invalid(first, "each account once")
		default:
			im.accounts[name] = &account{association: association{name: name, at: first, parent: &parent.association}}
			parent.hasAccounts = true
			im.readAccount(im.accounts[name], line)
		}
	}
}

func (im *importer) readCluster(root *account, first *setting, line settings) {
	if root.at != nil {
		im.invalid(first, "one cluster in a dump")
	}
	if name := im.spec.Slurm.ClusterName; name != "" && name != lower(first) {
		im.note(Changed, first, "imported although slurm.conf names the cluster %s", name)
	}
	root.at = first
	im.readAccount(root, line)
}

func (im *importer) readAccount(a *account, line settings) {
	im.readAssociation(&a.association, line)
	a.description, a.organization = im.text(im.take(line, "description")), im.text(im.take(line, "organization"))
	im.rest(line, associationRules(), Restriction)
}

func (im *importer) readAssociation(a *association, line settings) {
	switch s := im.take(line, "fairshare", "shares", "share"); {
	case s == nil:
	case lower(s) == "parent" || im.number(s) == slurmattr.ParentShares:
		a.parentShares = a.parent != nil
	case im.number(s) == 0:
		im.note(Changed, s, "imported as 1 share, the minimum")
	case im.number(s) > 1:
		a.shares = im.number(s)
	}
	im.readQOSList(a, im.take(line, "qos", "qoslevel"))
	if s := im.take(line, "defaultqos", "defqos"); slices.Contains(a.allowedQOS, lower(s)) {
		a.defaultQOS = lower(s)
	} else if s != nil && !slurmattr.Clears(s.Value) {
		im.note(Changed, s, "left out: it is not among the QOS of %s", a.name)
	}
	a.limits = im.convertLimits(slurmattr.Association, im.readLimits(slurmattr.Association, line))
}

func (im *importer) checkEnforcement(s *setting) {
	flags := split(lower(s))
	has := func(list string) bool {
		return slices.ContainsFunc(flags, func(f string) bool { return inList(list, f) })
	}
	switch root := im.accounts[rootAccount]; {
	case root == nil && has("all associations limits qos safe wckeys 1 2"):
		im.note(Restriction, s, "accounts, users and their limits are missing, so any user can submit: %s", needsDump)
	case root != nil && !has("all associations limits qos safe wckeys 1 2"):
		im.spec.Slurm.OptionalAssociations = true
		if at := cmp.Or(s, root.at); at != nil {
			im.note(Changed, at, "as in Slurm, any user can submit with any account and QOS (slurm.optional_associations), "+
				"but Rowel enforces the limits of the imported associations and QOS")
		}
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

func (im *importer) convertAccounts() {
	for _, name := range slices.Sorted(maps.Keys(im.accounts)) {
		a := im.accounts[name]
		converted := core.Account{
			Name: name, Shares: a.shares, ParentShares: a.parentShares, Limits: a.limits, QOS: a.qos, DefaultQOS: a.defaultQOS,
			Coordinators: a.coordinators, Description: a.description, Organization: a.organization,
		}
		if a.parent != nil {
			converted.Parent = a.parent.name
		}
		im.spec.Accounts = append(im.spec.Accounts, converted)
	}
}
