package slurmrest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
)

// step is a part of the change that a record asks for.
type step struct {
	phase int
	run   func(sacctmgr.Changes) error
}

// A request's steps run in this order, so that a record can name one that comes after it.
const (
	addRecords = iota
	setRecords
	setMembers
	setUsers
	setCoordinators
)

// entities has the form of each kind of record that POST takes, and its translation. existed is false for a new one.
var entities = map[string]struct {
	schema string
	form   func() form
	steps  func(p *posted, existed bool) ([]step, error)
}{
	"accounts": {"account", accountForm, accountSteps}, "users": {"user", userForm, userSteps},
	"qos": {"qos", qosForm, qosSteps}, "associations": {"assoc", associationForm, associationSteps},
}

// postRecords serves the POST of lists of records, in one transaction.
func postRecords(keys ...string) func(*call) (any, error) {
	return func(c *call) (any, error) {
		lists, err := c.readRecords(keys...)
		if err != nil {
			return nil, err
		}
		if err := c.checkFixedRecords(lists); err != nil {
			return nil, err
		}
		if err := c.renameUsers(lists); err != nil {
			return nil, err
		}
		var steps []step
		for _, key := range slices.Sorted(maps.Keys(entities)) {
			more, err := c.stepsOf(key, lists[key])
			if err != nil {
				return nil, err
			}
			steps = append(steps, more...)
		}
		slices.SortStableFunc(steps, func(a, b step) int { return a.phase - b.phase })
		return nil, c.editAccounting(client.SpecFilter{OnlyUsers: true, Users: usersIn(lists)}, func(t sacctmgr.Changes) (err error) {
			for i := 0; i < len(steps) && err == nil; i++ {
				err = steps[i].run(t)
			}
			return err
		})
	}
}

// checkFixedRecords checks the lists of config that follow from the cluster.
func (c *call) checkFixedRecords(lists map[string][]object) error {
	for i, cluster := range lists["clusters"] {
		if !strings.EqualFold(ownName(cluster), c.settings.Name()) {
			return inRecord("clusters", i, failf(slurmerr.NotSupported, "%s: this one is %s", oneCluster, c.settings.Name()))
		}
	}
	if len(lists["wckeys"]) > 0 {
		return failf(slurmerr.NotSupported, "unsupported field wckeys: %s", noWCKeys)
	}
	if len(lists["instances"]) > 0 {
		return failf(slurmerr.NotSupported, "unsupported field instances: %s", noInstances)
	}
	if len(lists["tres"]) > 0 {
		c.warn("ignored read-only field tres: " + derivedTRES)
	}
	return nil
}

// usersIn returns the users whose memberships a request reads.
func usersIn(lists map[string][]object) (names []string) {
	names = view.List(lists["users"], ownName)
	for _, a := range lists["associations"] {
		names = append(names, textOf(a, "user"))
	}
	for _, account := range lists["accounts"] {
		own, _ := parseCoordinators(account["coordinators"]) // the form reports an invalid list
		names = append(names, own...)
	}
	return slices.Compact(slices.Sorted(slices.Values(except(names, ""))))
}

// renameUsers gives users and associations the cluster's names, by which they are compared with the existing records.
func (c *call) renameUsers(lists map[string][]object) error {
	users := usersIn(lists)
	if err := checkCount(len(users), len(entities)*maxRecords, "users"); err != nil {
		return err
	}
	var names username.Names
	err := names.Resolve(c.Context(), c.client, users...)
	for key, member := range map[string]string{"users": "name", "associations": "user"} {
		for _, record := range lists[key] {
			if user, isText := record[member].(string); isText {
				record[member] = names.Of(user)
			}
		}
	}
	return err
}

// recordName identifies a record in any case, as sacctmgr does.
func recordName(r object) string {
	return strings.ToLower(strings.Join([]string{ownName(r), textOf(r, "account"), textOf(r, "user"), textOf(r, "partition")}, "\x00"))
}

func (c *call) stepsOf(key string, records []object) (steps []step, _ error) {
	if err := checkCount(len(records), maxRecords, key); err != nil || len(records) == 0 {
		return nil, err
	}
	request, users := []string{key}, strings.Join(usersIn(map[string][]object{key: records}), ",")
	switch key {
	case "users":
		request = append(request, "Name="+users)
	case "associations":
		request = append(request, "User=", "User="+users)
	}
	existing, err := sacctmgr.Show(c.Context(), c.client, c.caller.User, request)
	if err != nil {
		return nil, err
	}
	current, err := c.shown(entities[key].schema, slices.Values(existing), recordName)
	if err != nil {
		return nil, err
	}
	f := entities[key].form()
	for i, record := range records {
		old := current[recordName(record)]
		p, err := c.parseRecord(f, record, old)
		if err != nil {
			return nil, inRecord(key, i, err)
		}
		own, err := entities[key].steps(p, old != nil)
		if err != nil {
			return nil, inRecord(key, i, err)
		}
		for _, s := range own {
			steps = append(steps, step{s.phase, func(t sacctmgr.Changes) error { return inRecord(key, i, s.run(t)) }})
		}
	}
	return steps, nil
}

func (p *posted) required(path string) (string, error) {
	if p.given.text(path) == "" {
		return "", invalidf("missing field %s", path)
	}
	return p.given.text(path), nil
}

func errorOf(_ bool, err error) error { return err }

func accountSteps(p *posted, _ bool) ([]step, error) {
	name, err := p.required("name")
	gained, lost := p.difference("coordinators")
	return []step{
		{addRecords, func(t sacctmgr.Changes) error { return errorOf(t.AddAccount(name)) }},
		{setMembers, func(t sacctmgr.Changes) error { return sacctmgr.Apply(name, t.SetAccount, p.settings()) }}, // after its parent
		{setCoordinators, func(t sacctmgr.Changes) (err error) {
			for i, user := range slices.Concat(lost, gained) {
				err = cmp.Or(err, errorOf(t.SetCoordinator(name, user, i >= len(lost))))
			}
			return err
		}},
	}, err
}

func qosSteps(p *posted, _ bool) ([]step, error) {
	name, err := p.required("name")
	return []step{
		{addRecords, func(t sacctmgr.Changes) error { return errorOf(t.AddQOS(name)) }},
		{setRecords, func(t sacctmgr.Changes) error { return sacctmgr.Apply(name, t.SetQOS, p.qosSettings()) }},
	}, err
}

// userSteps adds a new user to their default account, because Rowel stores a user with their associations.
func userSteps(p *posted, existed bool) ([]step, error) {
	name, err := p.required("name")
	return []step{{setUsers, func(t sacctmgr.Changes) error {
		switch account := p.changed.text("default/account"); {
		case t.HasUser(name):
		case account != "":
			return t.AddUser(name, []string{account}, []string{""}, p.settings())
		case !existed:
			t.Notes = append(t.Notes, "user "+name+" has no account yet: POST an association, or give default/account")
		}
		return sacctmgr.Apply(name, t.SetUser, p.settings())
	}}}, err
}

func associationSteps(p *posted, existed bool) ([]step, error) {
	account, err := p.required("account")
	a := acctedit.Association{Account: account, User: p.given.text("user"), Partition: p.given.text("partition")}
	list, isDefault := p.settings(), p.changed.isTrue("is_default")
	steps := []step{{addRecords, func(t sacctmgr.Changes) error { return t.CheckCluster(except(p.given["cluster"], "")...) }}}
	switch {
	case err != nil:
		return nil, err
	case a.User == "" && (a.Partition != "" || isDefault):
		return nil, invalidf("missing field user: only a user's association has a partition or is a default")
	case a.User == "":
		return append(steps,
			step{addRecords, func(t sacctmgr.Changes) error { return errorOf(t.AddAccount(account)) }},
			step{setRecords, func(t sacctmgr.Changes) error { return sacctmgr.Apply(account, t.SetAccount, list) }},
		), nil
	case existed && p.whole && len(list) == 0 && !isDefault: // a cluster without users lists the caller in each account
		return steps, nil
	}
	list = slices.DeleteFunc(list, func(s acctedit.Setting) bool { return s.Key == "ParentName" && strings.EqualFold(s.Value, account) })
	return append(steps, step{setMembers, func(t sacctmgr.Changes) error {
		_, err := t.AddMember(a)
		if err == nil {
			err = sacctmgr.Apply(a, t.SetMember, list)
		}
		if err == nil && isDefault {
			err = t.SetUser(a.User, setting("is_default", "DefaultAccount", account))
		}
		return err
	}}), nil
}

// editAccounting commits a transaction of sacctmgr.
func (c *call) editAccounting(filter client.SpecFilter, change func(sacctmgr.Changes) error) error {
	notes, err := sacctmgr.Edit(c.Context(), c.client, filter, c.activateBudget, change)
	if c.warnings = append(c.warnings, notes...); err != nil {
		return failure{err, codeOfChange(err)}
	}
	return nil
}

// activateBudget activates that automation with the caller's own role, as sacctmgr does for the first budget.
func (c *call) activateBudget() error {
	if c.caller.Role < core.RoleAdmin {
		return failf(slurmerr.AccessDenied, `budgets require the automation budget: an admin must run "rowel plugin activate %s `+
			`--grant action:allow" once`, core.BudgetPlugin)
	}
	module, err := plugin.Shipped{}.Module(c.Context(), core.BudgetPlugin)
	if err != nil {
		return err
	}
	installed, _, err := c.client.InstallPlugin(c.Context(), module, "", "", func(int) {})
	if err != nil {
		return err
	}
	_, _, err = c.client.ActivatePlugin(c.Context(), core.ActivatePlugin{Plugin: installed.Ref(), Grants: []string{"action:allow"}})
	if err == nil {
		c.warn("activated the automation budget; budgets count usage from now on")
	}
	return err
}
