package sacctmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// Field is one column of sacctmgr. A field that an entity does not have is empty.
type Field = columns.Field[row]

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
	account := Field{
		Name: "Account", Aliases: []string{"Accounts", "Acct"}, Width: 10,
		Value: of(accountOf, func(a *core.Account) string { return a.Name }),
	}
	if name := account.Value; tree {
		account.Width, account.Value = -20, func(r row) string { return strings.Repeat(" ", r.depth) + name(r) }
	}
	all := slices.Concat(
		[]Field{account}, identityFields(), keyFields(slurmattr.Association), limitFields(), keyFields(slurmattr.QOS),
		clusterFields(), rareFields(),
	)
	for i, f := range all {
		all[i].Title = cmp.Or(f.Title, f.Name)
	}
	return all
}

func identityFields() []Field {
	return []Field{
		{Name: "User", Aliases: []string{"Users"}, Width: 10, Value: of(userOf, func(u *user) string { return u.name })},
		{
			Name: "Name", Aliases: []string{"Names"}, Width: 10,
			Value: func(r row) string {
				if r.tres != nil {
					return r.tres.Name
				}
				return r.name
			},
		},
		{Name: "Cluster", Aliases: []string{"Clusters"}, Width: 10, Value: func(r row) string { return r.cluster }},
		{
			Name: "Partition", Aliases: []string{"Partitions"}, Width: 10,
			Value: of(associationOf, func(a *association) string { return a.partition }),
		},
		{
			Name: "ParentName", Aliases: []string{"Parent"}, Width: 10,
			Value: of(associationOf, func(a *association) string {
				if a.user != nil || a.parent == nil {
					return ""
				}
				return a.parent.account.Name
			}),
		},
		{Name: "Descr", Aliases: []string{"Description", "Descriptions"}, Width: 20, Value: row.description},
		{Name: "Org", Aliases: []string{"Organization", "Organizations"}, Width: 20, Value: of(accountOf, acctedit.Organization)},
		{Name: "DefaultAccount", Title: "Def Acct", Width: 10, Value: of(userOf, func(u *user) string { return u.defaultAccount })},
		{Name: "Admin", Aliases: []string{"AdminLevel"}, Width: 9, Value: of(userOf, func(u *user) string { return u.adminLevel })},
		{
			Name: "Coordinators", Title: "Coord Accounts", Width: 20,
			Value: func(r row) string { return sortedList(r.coordination()) },
		},
		{Name: "Type", Width: 8, Value: of(tresOf, func(t *tres) string { return t.Type })},
		{
			Name: "ID", Aliases: []string{"IDs"}, Width: 6,
			Value: func(r row) string {
				return cmp.Or(of(tresOf, func(t *tres) string { return strconv.Itoa(t.ID) })(r), "0")
			},
		},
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
		list = append(list, Field{
			Name: l.Name(), Aliases: l.Names()[1:], Width: l.Width,
			Value: func(r row) string { return l.Shown(r.limits()) },
		})
	}
	return list
}

func keyFields(h slurmattr.Holder) (list []Field) {
	for _, key := range slurmattr.Keys {
		if key.Holder == h {
			value := func(r row) (shown string) {
				if (h == slurmattr.QOS && r.qos != nil) || (h == slurmattr.Association && r.association != nil) {
					shown, _ = key.Of(r.record())
				}
				return shown
			}
			list = append(list, Field{Name: key.Name, Title: key.Title, Aliases: key.Aliases, Width: key.Width, Value: value})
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
		{Name: "ControlHost", Width: 15, Value: func(r row) string { return r.host }},
		{Name: "ControlPort", Width: 12, Value: func(r row) string { return r.port }},
		{Name: "RPC", Width: 5, Value: func(row) string { return "0" }},
		{Name: "TRES", Width: 20, Value: func(r row) string { return slurmfmt.NodesTRES(r.nodes).Sorted(slurmfmt.Units{}) }},
		{Name: "NodeCount", Width: 9, Value: func(r row) string { return strconv.Itoa(len(r.nodes)) }},
		{
			Name: "CPUCount", Title: "CPU Cnt", Width: 7,
			Value: func(r row) string { return fmt.Sprint(slurmfmt.NodesTRES(r.nodes).CPUs) },
		},
		{
			Name: "NodeNames", Title: "NodeName", Aliases: []string{"ClusterNodes"}, Width: -15,
			Value: func(r row) string { return slurmfmt.NodeList(r.nodes) },
		},
	}
}

// rareFields returns the other fields, most of which Rowel has no value for.
func rareFields() []Field {
	empty := func(row) string { return "" }
	return []Field{
		{Name: "MinPrioThres", Aliases: []string{"MinPrioThreshold"}, Width: 12, Value: empty},
		{Name: "LimitFactor", Width: 11, Value: empty},
		{Name: "UsageThres", Aliases: []string{"UsageThreshold"}, Width: 10, Value: empty},
		{Name: "QOSRAW", Title: "QOS_RAW", Aliases: []string{"QOSRAWLevel"}, Width: 10, Value: empty},
		{Name: "ParentID", Width: 8, Value: empty},
		{Name: "LFT", Width: 6, Value: empty},
		{Name: "RGT", Width: 6, Value: empty},
		{Name: "Lineage", Width: -20, Value: of(associationOf, (*association).lineage)},
		{Name: "Comment", Width: 20, Value: empty},
		{Name: "DefaultWCKey", Title: "Def WCKey", Width: 10, Value: empty},
		{Name: "WCKey", Aliases: []string{"WCKeys"}, Width: 10, Value: empty},
		{Name: "Class", Aliases: []string{"Classification"}, Width: 9, Value: empty},
		{Name: "Features", Width: 20, Value: empty},
		{Name: "Federation", Width: 10, Value: empty},
		{Name: "FedState", Width: 12, Value: empty},
		{Name: "FedStateRaw", Width: 12, Value: empty},
		{Name: "PluginIDSelect", Width: 14, Value: empty},
	}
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
