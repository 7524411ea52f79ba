package slurmrest

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core/api/client"
)

// condition is the member that lists what accounts_association and users_association add.
const condition = "association_condition/"

// additionForm returns the form of such a request, with the settings of a new association below condition.
func additionForm(entity, lists string, own []attribute, lacks string) form {
	f := form{attributes: own, lacks: lacks + " " + condition + "association/comment", readOnly: "meta errors warnings"}
	f.inert = condition + "association/priority"
	f.schemas = map[string]string{"association_condition": entity + "s_add_cond", "association": "assoc_rec_set", entity: entity + "_short"}
	for name := range strings.FieldsSeq(lists) {
		f.attributes = append(f.attributes, attributes(list, mapping{path: condition + name})...)
	}
	for _, a := range newAssociationForm().attributes {
		a.name = condition + "association/" + a.name
		f.attributes = append(f.attributes, a)
	}
	return f
}

func accountAddition() form {
	return additionForm("account", "accounts clusters", attributes(text,
		mapping{path: "account/description", key: "Descr"},
		mapping{path: "account/organization", key: "Org"},
	), "")
}

func userAddition() form {
	own := slices.Concat(attributes(text, mapping{path: "user/defaultaccount", key: "DefaultAccount"}),
		attributes(list, mapping{path: "user/adminlevel", key: "Admin"}))
	return additionForm("user", "users accounts partitions clusters", own, "user/defaultwckey user/defaultqos "+condition+"wckeys")
}

func (c *call) readAddition(f form) (*posted, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	return c.parseRecord(f, body, nil)
}

// add commits an addition, and returns sacctmgr's summary. Records that exist stay as they are.
func (c *call) add(p *posted, change func(sacctmgr.Changes) error) (summary string, _ error) {
	count := 1
	for name := range strings.FieldsSeq("users accounts partitions") {
		count *= max(len(p.given[condition+name]), 1)
		if err := checkCount(count, maxRecords, "associations"); err != nil {
			return "", err
		}
	}
	filter := client.SpecFilter{OnlyUsers: true, Users: p.given[condition+"users"]}
	err := c.editAccounting(filter, func(t sacctmgr.Changes) error {
		err := cmp.Or(t.CheckCluster(p.given[condition+"clusters"]...), change(t))
		summary = t.Summary()
		return err
	})
	if err == nil && summary == "" {
		c.warn("nothing new added")
	}
	return summary, err
}

// addAccounts is "sacctmgr add account".
func addAccounts(c *call) (any, error) {
	p, err := c.readAddition(accountAddition())
	if err != nil {
		return nil, err
	}
	if _, err := p.required(condition + "accounts"); err != nil {
		return nil, err
	}
	return c.add(p, func(t sacctmgr.Changes) error { return t.AddAccounts(p.given[condition+"accounts"], p.settings()) })
}

// addUsers is "sacctmgr add user".
func addUsers(c *call) (any, error) {
	p, err := c.readAddition(userAddition())
	if err != nil {
		return nil, err
	}
	if _, err := p.required(condition + "users"); err != nil {
		return nil, err
	}
	accounts, partitions := p.given[condition+"accounts"], p.given[condition+"partitions"]
	if len(accounts) == 0 {
		accounts = except(p.given["user/defaultaccount"], "")
	}
	if len(accounts) == 0 {
		return nil, failf(slurmerr.AmbiguousQuery, "missing field %saccounts: give the accounts of the users", condition)
	}
	if len(partitions) == 0 {
		partitions = []string{""}
	}
	return c.add(p, func(t sacctmgr.Changes) error {
		for _, user := range p.given[condition+"users"] {
			if err := t.AddUser(user, accounts, partitions, p.settings()); err != nil {
				return err
			}
		}
		return nil
	})
}

// deleteRecord serves the deletion of the account, user or QOS that the path names.
func deleteRecord(entity string) func(*call) (any, error) {
	return func(c *call) (any, error) {
		if strings.ContainsAny(c.name, `,"'`) { // a condition of sacctmgr would be a list
			return nil, invalidf("invalid name %.80q: give one name", c.name)
		}
		return c.remove(entity, []acctedit.Setting{{Key: "Name", Value: c.name}}, false)
	}
}

// deleteAssociations serves the deletion of the associations that the query selects, or of exactly one.
func deleteAssociations(onlyOne bool) func(*call) (any, error) {
	return func(c *call) (any, error) {
		var where []acctedit.Setting
		for name := range c.query {
			if strings.Trim(c.query.text(name), `,"' `) == "" { // a client's unset variable must not select a whole account
				return nil, invalidf("invalid parameter %s: it is empty; give a value, or leave it out", name)
			}
			where = append(where, acctedit.Setting{Key: strings.TrimSuffix(associationConditions[name], "="), Value: c.query.text(name)})
		}
		if len(where) == 0 || len(where) == 1 && c.query.has("cluster") {
			return nil, invalidf("no association selected: give a parameter such as account or user")
		}
		return c.remove("associations", where, onlyOne)
	}
}

func (c *call) remove(entity string, where []acctedit.Setting, onlyOne bool) (names []string, _ error) {
	err := c.editAccounting(client.SpecFilter{Users: sacctmgr.UsersIn(entity, where)}, func(t sacctmgr.Changes) (err error) {
		names, err = t.Delete(entity, where, onlyOne)
		return err
	})
	if errors.Is(err, sacctmgr.ErrAmbiguous) {
		return nil, failf(slurmerr.AmbiguousChange, "%w: add parameters, or use associations", err)
	}
	if err == nil && len(names) == 0 {
		c.warn("nothing deleted: the query found nothing")
	}
	return append([]string{}, names...), err
}
