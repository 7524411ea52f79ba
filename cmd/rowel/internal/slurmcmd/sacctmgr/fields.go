package sacctmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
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
func qosOf(r row) *core.QOS            { return r.qos }
func tresOf(r row) *tres               { return r.tres }

// fields returns all fields. An abbreviation selects the first that it matches. In a tree, accounts are indented.
func fields(tree bool) []Field {
	account := field("Account Accounts Acct", 10, of(accountOf, func(a *core.Account) string { return a.Name }))
	if name := account.Value; tree {
		account.Width, account.Value = -20, func(r row) string { return strings.Repeat(" ", r.depth) + name(r) }
	}
	return slices.Concat([]Field{account}, identityFields(), limitFields(), qosFields(), clusterFields(), rareFields())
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
		field("Share Fairshare Shares", 9, of(associationOf, func(a *association) string {
			if a.shares == acctedit.ParentShares {
				return "parent"
			}
			return view.Decimal(a.shares)
		})),
		field("QOS QOSLevel", 20, of(associationOf, func(a *association) string { return sortedList(a.qos) })),
		field("Descr Description Descriptions", 20, row.description),
		field("Org Organization Organizations", 20, of(accountOf, acctedit.Organization)),
		field("DefaultAccount:Def+Acct", 10, of(userOf, func(u *user) string { return u.defaultAccount })),
		field("DefaultQOS:Def+QOS", 9, of(associationOf, func(a *association) string { return a.defaultQOS })),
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
		l := r.association.limits
		counts := core.Bounds{Jobs: l.Max.Jobs, Submitted: l.Max.Submitted, Accruing: l.Max.Accruing}
		l.PerUser, l.PerJob = tighter(l.PerUser, counts), tighter(l.PerJob, l.Max)
		return l
	case r.qos != nil:
		return r.qos.Limits
	}
	return core.Limits{}
}

func count[N uint32 | uint64](n *N) string {
	if n == nil {
		return ""
	}
	return fmt.Sprint(*n)
}

func limitFields() []Field {
	type bounds = core.Bounds
	group := func(value func(bounds) string) func(row) string {
		return func(r row) string { return value(r.limits().Group) }
	}
	perUser := func(value func(bounds) string) func(row) string {
		return func(r row) string { return value(r.limits().PerUser) }
	}
	perJob := func(value func(bounds) string) func(row) string {
		return func(r row) string { return value(r.limits().PerJob) }
	}
	jobs := func(b bounds) string { return count(b.Jobs) }
	submitted := func(b bounds) string { return count(b.Submitted) }
	cpus := func(b bounds) string { return count(b.CPUs) }
	nodes := func(b bounds) string { return count(b.Nodes) }
	return []Field{
		field("GrpJobs", 7, group(jobs)),
		field("GrpSubmit GrpSubmitJobs", 9, group(submitted)),
		field("GrpTRES", 13, group(formatTRES)),
		field("GrpCPUs", 8, group(cpus)),
		field("GrpNodes", 8, group(nodes)),
		field("GrpMem GrpMemory", 7, group(func(b bounds) string { return count(b.MemoryMiB) })),
		field("MaxJobs", 7, perUser(jobs)),
		field("MaxSubmit MaxSubmitJobs", 9, perUser(submitted)),
		field("MaxTRES MaxTRESPerJob MaxTRESPJ", 13, perJob(formatTRES)),
		field("MaxCPUs MaxCPUsPerJob", 8, perJob(cpus)),
		field("MaxNodes MaxNodesPerJob", 8, perJob(nodes)),
		field("MaxWall MaxWallDurationPerJob", 11, perJob(func(b bounds) string { return duration(b.Wall) })),
		field("MaxJobsPU MaxJobsPerUser", 9, perUser(jobs)),
		field("MaxSubmitPU MaxSubmitJobsPerUser MaxSubmitJobsPU MaxSubmitPerUser", 11, perUser(submitted)),
		field("MaxTRESPU MaxTRESPerUser", 13, perUser(formatTRES)),
		field("MaxCPUsPU MaxCPUsPerUser", 9, perUser(cpus)),
		field("MaxNodesPU MaxNodesPerUser", 10, perUser(nodes)),
	}
}

func qosFields() []Field {
	type qos = *core.QOS
	return []Field{
		field("Priority", 10, of(qosOf, func(q qos) string { return view.Decimal(q.Priority) })),
		field("Preempt", 10, of(qosOf, func(q qos) string { return sortedList(q.Preempts) })),
		field("PreemptMode", 11, of(qosOf, func(q qos) string { return cmp.Or(q.Preempt, "cluster") })),
		field("UsageFactor", 11, of(qosOf, func(q qos) string { return view.Fraction(usageFactor(q)) })),
		field("GraceTime", 10, of(qosOf, func(q qos) string { return notation.Duration(time.Duration(q.GraceTime)) })),
	}
}

func usageFactor(q *core.QOS) float64 { return float64(q.UsagePercent()) / 100 }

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
	const table = `11 GrpWall, 13 GrpTRESMins, 13 GrpTRESRunMins, 11 GrpCPUMins, 13 GrpCPURunMins, 13 GrpJobsAccrue,
		13 MaxJobsAccrue, 15 MaxJobsAccruePA MaxJobsAccruePerAccount, 15 MaxJobsAccruePU MaxJobsAccruePerUser,
		14 MaxTRESPerNode MaxTRESPN, 13 MaxTRESMins MaxTRESMinsPerJob MaxTRESMinsPJ, 11 MaxCPUMins MaxCPUMinsPerJob,
		13 MaxTRESPA MaxTRESPerAccount MaxTRESPerAcct, 9 MaxJobsPA MaxJobsPerAccount MaxJobsPerAcct,
		11 MaxSubmitPA MaxSubmitJobsPerAccount MaxSubmitJobsPerAcct MaxSubmitJobsPA,
		15 MaxTRESRunMinsPA MaxTRESRunMinsPerAccount, 15 MaxTRESRunMinsPU MaxTRESRunMinsPerUser,
		13 MinTRES MinTRESPerJob, 8 MinCPUs MinCPUsPerJob, 12 MinPrioThres MinPrioThreshold, 11 LimitFactor,
		19 PreemptExemptTime, 10 UsageThres UsageThreshold, 40 Flags, 10 QOSRAW:QOS_RAW QOSRAWLevel, 8 ParentID,
		6 LFT, 6 RGT, -20 Lineage, 20 Comment, 10 DefaultWCKey:Def+WCKey, 10 WCKey WCKeys, 9 Class Classification,
		20 Features, 10 Federation, 12 FedState, 12 FedStateRaw, 14 PluginIDSelect`
	values := map[string]func(row) string{
		"GrpTRESMins":       func(r row) string { return joinTRES(r.budget()) },
		"GrpCPUMins":        func(r row) string { return r.minutesOf("cpu") },
		"GrpWall":           row.groupWall,
		"PreemptExemptTime": of(qosOf, func(q *core.QOS) string { return duration(q.MinRunTime) }),
		"Flags":             of(qosOf, func(q *core.QOS) string { return strings.Join(acctedit.Flags(q), ",") }),
		"MaxTRESPA":         func(r row) string { return formatTRES(r.limits().PerAccount) },
		"MaxJobsPA":         func(r row) string { return count(r.limits().PerAccount.Jobs) },
		"MaxSubmitPA":       func(r row) string { return count(r.limits().PerAccount.Submitted) },
		"MinTRES":           func(r row) string { return formatTRES(r.limits().MinPerJob) },
		"MinCPUs":           func(r row) string { return count(r.limits().MinPerJob.CPUs) },
		"Lineage":           of(associationOf, (*association).lineage),

		"GrpTRESRunMins":   func(r row) string { return joinTRES(listTRES(r.limits().Group.Minutes)) },
		"GrpCPURunMins":    func(r row) string { return count(r.limits().Group.Minutes.Get("cpu")) },
		"MaxTRESRunMinsPU": func(r row) string { return joinTRES(listTRES(r.limits().PerUser.Minutes)) },
		"MaxTRESRunMinsPA": func(r row) string { return joinTRES(listTRES(r.limits().PerAccount.Minutes)) },
		"MaxTRESMins":      func(r row) string { return joinTRES(listTRES(r.limits().PerJob.Minutes)) },
		"MaxCPUMins":       func(r row) string { return count(r.limits().PerJob.Minutes.Get("cpu")) },
		"MaxTRESPerNode":   func(r row) string { return joinTRES(listTRES(r.limits().PerJob.PerNode)) },
		"GrpJobsAccrue":    func(r row) string { return count(r.limits().Group.Accruing) },
		"MaxJobsAccrue":    func(r row) string { return count(r.limits().PerUser.Accruing) },
		"MaxJobsAccruePU":  func(r row) string { return count(r.limits().PerUser.Accruing) },
		"MaxJobsAccruePA":  func(r row) string { return count(r.limits().PerAccount.Accruing) },
	}
	var list []Field
	for item := range strings.SplitSeq(table, ",") {
		digits, names, _ := strings.Cut(strings.TrimSpace(item), " ")
		width, _ := strconv.Atoi(digits)
		value := values[strings.Fields(names)[0]]
		if value == nil {
			value = func(row) string { return "" }
		}
		list = append(list, field(names, width, value))
	}
	return list
}

func duration(d core.Duration) string {
	if d == 0 {
		return ""
	}
	return notation.Duration(time.Duration(d))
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
