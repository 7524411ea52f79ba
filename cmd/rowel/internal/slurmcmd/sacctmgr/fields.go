package sacctmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// Field is one column of sacctmgr. A field that an entity does not have is empty.
type Field = columns.Field[row]

// field defines a field by its name and aliases, separated by spaces. "NAME:TITLE" sets a title, with "+" for a space.
func field(names string, width int, value func(row) string) Field {
	list := strings.Fields(names)
	name, title, _ := strings.Cut(list[0], ":")
	return Field{
		Name: name, Title: strings.ReplaceAll(cmp.Or(title, name), "+", " "), Aliases: list[1:], Width: width, Value: value,
	}
}

// of returns a field's value if the row has the part that it belongs to.
func of[T any](part func(row) *T, value func(*T) string) func(row) string {
	return func(r row) string {
		if p := part(r); p != nil {
			return value(p)
		}
		return ""
	}
}

func accountOf(r row) *core.Account    { return r.account }
func userOf(r row) *user               { return r.user }
func associationOf(r row) *association { return r.association }
func tresOf(r row) *tres               { return r.tres }

// fields returns all fields. An abbreviation selects the first that it matches. In a tree, accounts are indented.
func fields(tree bool) []Field {
	account := field("Account Accounts Acct", 10, of(accountOf, func(a *core.Account) string { return a.Name }))
	if name := account.Value; tree {
		account.Width, account.Value = -20, func(r row) string { return strings.Repeat(" ", r.depth) + name(r) }
	}
	return slices.Concat([]Field{account}, identityFields(), keyFields(slurmattr.Association), limitFields(), keyFields(slurmattr.QOS), clusterFields(), rareFields())
}

func identityFields() []Field {
	return []Field{
		field("User Users", 10, of(userOf, func(u *user) string { return u.name })),
		field("Name Names", 10, func(r row) string {
			if r.tres != nil {
				return r.tres.Name
			}
			return r.name
		}),
		field("Cluster Clusters", 10, func(r row) string { return r.cluster }),
		field("Partition Partitions", 10, of(associationOf, func(a *association) string { return a.partition })),
		field("ParentName Parent", 10, of(associationOf, func(a *association) string {
			if a.user != nil || a.parent == nil {
				return ""
			}
			return a.parent.account.Name
		})),
		field("Descr Description Descriptions", 20, row.description),
		field("Org Organization Organizations", 20, of(accountOf, acctedit.Organization)),
		field("DefaultAccount:Def+Acct", 10, of(userOf, func(u *user) string { return u.defaultAccount })),
		field("Admin AdminLevel", 9, of(userOf, func(u *user) string { return u.adminLevel })),
		field("Coordinators:Coord+Accounts", 20, func(r row) string { return sortedList(r.coordination()) }),
		field("Type", 8, of(tresOf, func(t *tres) string { return t.Type })),
		field("ID IDs", 6, func(r row) string {
			return cmp.Or(of(tresOf, func(t *tres) string { return strconv.Itoa(t.ID) })(r), "0")
		}),
	}
}

func sortedList(items []string) string { return strings.Join(slices.Sorted(slices.Values(items)), ",") }

func (r row) description() string {
	switch {
	case r.qos != nil:
		return cmp.Or(r.qos.Description, r.name)
	case r.account != nil:
		return cmp.Or(r.account.Description, r.account.Name)
	}
	return r.name
}

// coordination returns the accounts that a user's row coordinates, or the coordinators of another row's account.
func (r row) coordination() []string {
	switch {
	case r.user != nil && r.name == r.user.name:
		return r.user.coordinates
	case r.account != nil:
		return r.coordinators[r.account]
	}
	return nil
}

// limits returns the limits of the row's association or QOS.
func (r row) limits() core.Limits {
	switch {
	case r.association != nil:
		l, key := r.association.limits, r.association.key()
		l.Budget = r.budgets[core.HolderOf(key.Account, key.User, key.Partition)]
		counts := core.Bounds{Jobs: l.Max.Jobs, Submitted: l.Max.Submitted, Accruing: l.Max.Accruing}
		l.PerUser, l.PerJob = tighter(l.PerUser, counts), tighter(l.PerJob, l.Max)
		return l
	case r.qos != nil:
		return r.qos.Limits
	}
	return core.Limits{}
}

func limitFields() (list []Field) {
	for _, l := range slurmattr.Limits {
		list = append(list, field(strings.Join(l.Names(), " "), l.Width, func(r row) string { return l.Shown(r.limits()) }))
	}
	return list
}

func keyFields(h slurmattr.Holder) (list []Field) {
	for _, key := range slurmattr.Keys {
		if key.Holder == h {
			list = append(list, field(key.Names, key.Width, func(r row) (shown string) {
				if h == slurmattr.QOS && r.qos != nil || h == slurmattr.Association && r.association != nil {
					shown, _ = key.Of(r.record())
				}
				return shown
			}))
		}
	}
	return list
}

func (r row) record() slurmattr.Record {
	a := cmp.Or(r.association, &association{})
	return slurmattr.Record{QOS: r.qos, Shares: a.shares, AllowedQOS: a.qos, DefaultQOS: a.defaultQOS}
}

func clusterFields() []Field {
	return []Field{
		field("ControlHost", 15, func(r row) string { return r.host }),
		field("ControlPort", 12, func(r row) string { return r.port }),
		field("RPC", 5, func(row) string { return "0" }),
		field("TRES", 20, func(r row) string { return slurmfmt.NodesTRES(r.nodes).Sorted(slurmfmt.Units{}) }),
		field("NodeCount", 9, func(r row) string { return strconv.Itoa(len(r.nodes)) }),
		field("CPUCount:CPU+Cnt", 7, func(r row) string { return fmt.Sprint(slurmfmt.NodesTRES(r.nodes).CPUs) }),
		field("NodeNames:NodeName ClusterNodes", -15, func(r row) string { return slurmfmt.NodeList(r.nodes) }),
	}
}

// rareFields returns the other fields, most of which Rowel has no value for. Each item has a width and the arguments of field.
func rareFields() []Field {
	const table = `12 MinPrioThres MinPrioThreshold, 11 LimitFactor,
		10 UsageThres UsageThreshold, 10 QOSRAW:QOS_RAW QOSRAWLevel, 8 ParentID,
		6 LFT, 6 RGT, -20 Lineage, 20 Comment, 10 DefaultWCKey:Def+WCKey, 10 WCKey WCKeys, 9 Class Classification,
		20 Features, 10 Federation, 12 FedState, 12 FedStateRaw, 14 PluginIDSelect`
	var list []Field
	for item := range strings.SplitSeq(table, ",") {
		digits, names, _ := strings.Cut(strings.TrimSpace(item), " ")
		width, _ := strconv.Atoi(digits)
		value := func(row) string { return "" }
		if names == "Lineage" {
			value = of(associationOf, (*association).lineage)
		}
		list = append(list, field(names, width, value))
	}
	return list
}

// lineage returns the association's path in the tree, such as /science/physics/0-ann/.
func (a *association) lineage() string {
	switch {
	case a.parent == nil:
		return "/"
	case a.user == nil:
		return a.parent.lineage() + a.account.Name + "/"
	}
	return a.parent.lineage() + strings.TrimSuffix("0-"+a.user.name+"/"+a.partition, "/") + "/"
}
