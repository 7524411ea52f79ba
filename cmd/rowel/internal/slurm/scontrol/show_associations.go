package scontrol

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/balance"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// showAssociations implements show assoc_mgr: the users, associations and QOS of the specification. A limit is
// printed as LIMIT(USED), with N for no limit.
func showAssociations(s *session, args []string) error {
	filters := map[string][]string{}
	for _, arg := range args {
		key, value, _ := strings.Cut(arg, "=")
		found := find([]keyword{{names: "users"}, {names: "accounts"}, {names: "qos"}, {names: "flags"}}, key)
		if found == nil {
			return usagef("invalid filter %.80q for assoc_mgr: use users=, accounts=, qos= or flags=", arg)
		}
		filters[found.names] = append(filters[found.names], command.SplitList(value)...)
	}
	return s.withPartOfSpec(client.SpecFilter{}, func(from *client.Client, v *inventory) error {
		jobs, err := from.Jobs(s.ctx(), client.JobFilter{})
		if err != nil {
			return err
		}
		tree, err := from.Shares(s.ctx(), false)
		if err != nil {
			return err
		}
		if filters["users"], err = username.Widen(s.ctx(), from, filters["users"]); err != nil {
			return err
		}
		a := associations{inventory: v, filters: filters, oneLine: s.Bool("oneliner"), shares: map[cluster.Payer]cluster.FairShare{}}
		for _, share := range tree {
			a.shares[share.Payer] = share
		}
		if a.sheet, err = balance.Read(s.ctx(), from, v.spec, tree); err != nil {
			return err
		}
		a.sheet.CountJobs(v.rules, jobs, s.now())
		err = s.printf("Current Association Manager state\n\n")
		for _, section := range []struct {
			flag, title string
			records     func() []record
		}{{"users", "User", a.users}, {"assoc", "Association", a.associations}, {"qos", "QOS", a.qos}} {
			flagged := func(flag string) bool { return strings.EqualFold(flag[:1], section.flag[:1]) }
			if len(filters["flags"]) == 0 || slices.ContainsFunc(filters["flags"], flagged) {
				err = cmp.Or(err, s.printf("%s Records\n\n", section.title), s.writeRecords("", section.records()))
			}
		}
		return err
	})
}

type associations struct {
	*inventory
	filters map[string][]string
	shares  map[cluster.Payer]cluster.FairShare
	sheet   *balance.Sheet
	oneLine bool
}

func (a associations) passes(filter, name string) bool {
	return len(a.filters[filter]) == 0 || slices.ContainsFunc(a.filters[filter], func(s string) bool { return strings.EqualFold(s, name) })
}

func (a associations) users() (records []record) {
	levels := map[core.Role]string{core.RoleAdmin: "Administrator", core.RoleOperator: "Operator"}
	for _, u := range a.spec.Users {
		level := cmp.Or(levels[a.rules.RoleOf(u.Name)], "None")
		if a.passes("users", u.Name) && len(u.Accounts) > 0 {
			records = append(records, record{{
				"UserName", withUID(u.Name), "DefAccount", u.Accounts[0].Account, "DefWckey", "",
				"AdminLevel", level,
			}})
		}
	}
	return records
}

func (a associations) associations() (records []record) {
	add := func(m core.Membership, user, parent string) {
		if !a.passes("accounts", m.Account) || user != "" && !a.passes("users", user) {
			return
		}
		most, own := a.rules.Inherit(m.Account, &m).Max, &m.Limits.PerJob
		*own = core.Bounds{
			TRES: own.Resources().Or(most.Resources()), Wall: cmp.Or(own.Wall, most.Wall),
			Minutes: own.Minutes.Or(most.Minutes), PerNode: own.PerNode.Or(most.PerNode),
		}
		m.Limits.Max = most
		share := a.shares[cluster.Payer{Account: m.Account, User: user}]
		all := max(a.shares[cluster.Payer{}].Cost, 1)
		records = append(records, append(record{
			{"ClusterName", a.cluster, "Account", m.Account, "UserName", withUID(user), "Partition", m.Partition},
			{"SharesRaw", max(m.Shares, 1), "ParentAccount", parent},
			{"UsageRaw/Norm/Efctv", fmt.Sprintf("%.2f/%.2f/%.2f", float64(share.Cost)/1000, float64(share.Cost)/float64(all), share.PartUsed)},
		}, limitLines(m.Limits, a.sheet.Of(core.HolderOf(m.Account, user, m.Partition)))...))
	}
	for _, account := range a.spec.Accounts {
		own := core.Membership{Account: account.Name, Shares: account.Shares, Limits: account.Limits}
		add(own, "", cmp.Or(account.Parent, "root"))
	}
	for _, u := range a.spec.Users {
		for _, m := range u.Accounts {
			add(m, u.Name, "")
		}
	}
	return records
}

func (a associations) qos() (records []record) {
	for i, q := range a.spec.QOS {
		if a.passes("qos", q.Name) {
			spent := a.sheet.Of(core.QOSHolder + q.Name)
			records = append(records, append(record{
				{"QOS", fmt.Sprintf("%s(%d)", q.Name, i+1)},
				{"UsageRaw", fmt.Sprintf("%d.000000", spent.Seconds("billing"))},
				{"Priority", q.Priority, "PreemptMode", strings.ToUpper(cmp.Or(q.Preempt, core.PreemptOff))},
			}, slices.Concat(limitLines(q.Limits, spent), qosLimitLines(q.Limits), record{
				{"Account Limits", a.usageInQOS(a.sheet.AccountsIn(q.Name), q.Limits.PerAccount, "PA", "No Accounts")},
				{"User Limits", a.usageInQOS(a.sheet.UsersIn(q.Name), q.Limits.PerUser, "PU", "No Users")},
			})...))
		}
	}
	return records
}

// usageInQOS returns the section of a QOS that lists accounts (suffix PA) or users (PU), each with its usage of the limits.
func (a associations) usageInQOS(loads iter.Seq2[string, balance.Balance], most core.Bounds, suffix, none string) verbatim {
	var entries []string
	for name, load := range loads {
		if suffix == "PU" {
			name = withUID(name)
		}
		lines := record{
			{
				"MaxJobs" + suffix, usage(most.Jobs, load.Running), "MaxJobsAccrue" + suffix, usage(most.Accruing, load.Accruing),
				"MaxSubmitJobs" + suffix, usage(most.Submitted, load.Submitted),
			},
			{"MaxTRES" + suffix, load.HeldOf(most.Resources())},
			{"MaxTRESRunMins" + suffix, load.RunMinutesOf(most.Minutes)},
		}
		if name = lines.escape(name); a.oneLine {
			entries = append(entries, " "+name+"={"+lines.format(" ")+"}")
		} else {
			entries = append(entries, "\n      "+name+"\n        "+lines.format("\n        "))
		}
	}
	if a.oneLine {
		return verbatim("=" + cmp.Or(strings.Join(entries, ""), none))
	}
	return verbatim(cmp.Or(strings.Join(entries, ""), "\n        "+none))
}

// limitLines returns the lines of limits, with the usage of the jobs that count towards them.
func limitLines(limits core.Limits, spent balance.Balance) record {
	group, most, wall := limits.Group, limits.Max, ""
	if limits.PerJob.Wall > 0 {
		wall = fmt.Sprint(int64(time.Duration(limits.PerJob.Wall) / time.Minute))
	}
	return record{
		{
			"GrpJobs", usage(group.Jobs, spent.Running), "GrpJobsAccrue", usage(group.Accruing, spent.Accruing),
			"GrpSubmitJobs", usage(group.Submitted, spent.Submitted), "GrpWall", spent.Wall(),
		},
		{"GrpTRES", spent.HeldOf(group.Resources())},
		{"GrpTRESMins", spent.LimitsAndUsed()},
		{"GrpTRESRunMins", spent.RunMinutesOf(group.Minutes)},
		{
			"MaxJobs", when(most.Jobs != nil, usage(most.Jobs, spent.Running)),
			"MaxJobsAccrue", when(most.Accruing != nil, usage(most.Accruing, spent.Accruing)),
			"MaxSubmitJobs", when(most.Submitted != nil, usage(most.Submitted, spent.Submitted)),
		},
		{"MaxJobsPU", bound(limits.PerUser.Jobs), "MaxSubmitJobsPU", bound(limits.PerUser.Submitted), "MaxWallPJ", wall},
		{"MaxTRESPU", boundTRES(limits.PerUser.Resources())},
		{"MaxTRESPJ", boundTRES(limits.PerJob.Resources())},
		{"MaxTRESPN", boundTRES(limits.PerJob.PerNode)},
		{"MaxTRESMinsPJ", boundTRES(limits.PerJob.Minutes)},
	}
}

// qosLimitLines returns the lines that only a QOS has.
func qosLimitLines(limits core.Limits) record {
	user, account := limits.PerUser, limits.PerAccount
	return record{
		{"MinTRESPJ", boundTRES(limits.MinPerJob.Resources())},
		{"MaxJobsAccruePU", bound(user.Accruing), "MaxTRESRunMinsPU", boundTRES(user.Minutes)},
		{"MaxJobsPA", bound(account.Jobs), "MaxJobsAccruePA", bound(account.Accruing), "MaxSubmitJobsPA", bound(account.Submitted)},
		{"MaxTRESPA", boundTRES(account.Resources()), "MaxTRESRunMinsPA", boundTRES(account.Minutes)},
	}
}

// withUID returns NAME(UID), with Slurm's number for a user that this machine does not know.
func withUID(name string) string {
	if name == "" {
		return ""
	}
	return name + "(" + cmp.Or(slurmfmt.UserID(name), "4294967294") + ")"
}

func bound[N uint32 | uint64](limit *N) string {
	if limit == nil {
		return ""
	}
	return fmt.Sprint(*limit)
}

func usage[N uint32 | uint64](limit *N, used uint64) string {
	return fmt.Sprintf("%s(%d)", cmp.Or(bound(limit), "N"), used)
}

// boundTRES formats a list in the order of Slurm's TRES IDs.
func boundTRES(list core.Amounts) string {
	var pairs []string
	for _, name := range []string{"cpu", "mem", "node", "billing"} {
		if most := list.Get(name); most != nil {
			pairs, list = append(pairs, name+"="+bound(most)), list.With(name, nil)
		}
	}
	return join(append(pairs, slurmfmt.List(string(list))...))
}
