package sreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

func utilization(q *query, s *site) *table {
	t := &table{heading: []string{"Cluster Utilization " + q.period(), q.unitLine()}, format: "Cluster,"}
	if len(q.resources) > 0 {
		t.format += "TRESName,"
	}
	t.format += "Allocated,Down,PLNDDown,Idle,Planned,Reported"
	allocated := s.allocated()
	for _, name := range q.measured() {
		total := max(s.reported[name], allocated[name])
		down := min(s.down[name], total-allocated[name]) // a draining node still runs jobs
		r := row{"Cluster": s.cluster, "TRESName": name, "TRESCount": fmt.Sprintf("%.0f", s.capacity[name])}
		for column, value := range (seconds{
			"Allocated": allocated[name], "Down": down, "Idle": total - allocated[name] - down, "Reported": total,
			"PLNDDown": 0, "Planned": 0, "OverComm": 0,
		}) {
			r[column] = q.unit.format(value, total)
		}
		t.rows = append(t.rows, r)
	}
	t.column("Cluster", 9, "Clusters")
	t.column("TRES Name", 14)
	t.column("TRES Count", 10, "CPUCount")
	t.amounts(q.unit, "Allocated", "Down", "Idle", "Reported", "Planned", "PLND Down", "Over Comm")
	for i, c := range t.columns {
		if alias := (row{"Planned": "Reserved", "PLNDDown": "PlannedDown", "OverComm": "OverCommitted"})[c.Name]; alias != "" {
			t.columns[i].Aliases = []string{alias}
		}
	}
	return t
}

// consumer is an account or a user with their usage.
type consumer struct {
	user     string
	qos      string
	accounts []string
	depth    int
	used     seconds
}

// consumers sorts by its keys.
type consumers map[string]*consumer

func (all consumers) add(key string, c consumer, account string, used map[string]float64) {
	if all[key] == nil {
		c.used, all[key] = seconds{}, &c
	}
	if add(all[key].used, used, 1); !slices.Contains(all[key].accounts, account) {
		all[key].accounts = append(all[key].accounts, account)
	}
}

func (all consumers) sorted() (list []*consumer) {
	for _, key := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[key])
	}
	return list
}

// accountsByUser lists each account with the usage of its subtree, then its users, then its sub-accounts.
func accountsByUser(q *query, s *site) *table {
	all := consumers{}
	for _, u := range s.usages {
		path, key, depth := s.path(u.GetAccount()), "", 0
		if !passes(q.accounts, path...) || !q.selectsUser(u.GetUser()) {
			continue
		}
		for i, account := range path {
			if key += "\x02" + account; len(q.users) == 0 && passes(q.accounts, path[:i+1]...) {
				all.add(key, consumer{depth: depth}, account, u.GetSeconds())
				depth++
			}
		}
		all.add(key+"\x01"+u.GetUser(), consumer{user: u.GetUser(), depth: depth}, path[len(path)-1], u.GetSeconds())
	}
	return q.usageTable(s, "Cluster/Account/User Utilization", "Cluster,Account,Login,Proper", all.sorted())
}

// accountsByQOS lists each account once for each QOS that its subtree has used.
func accountsByQOS(q *query, s *site) *table {
	all := consumers{}
	for _, u := range s.usages {
		path, key, depth := s.path(u.GetAccount()), "", 0
		for i, account := range path {
			key += "\x02" + account
			if passes(q.accounts, path[:i+1]...) && passes(q.qos, u.GetQos()) {
				all.add(key+"\x01"+u.GetQos(), consumer{qos: u.GetQos(), depth: depth}, account, u.GetSeconds())
				depth++
			}
		}
	}
	return q.usageTable(s, "Cluster/Account/QOS Utilization", "Cluster,Account,QOS", all.sorted())
}

const userFormat = "Cluster,Login,Proper,Account"

func usersByAccount(q *query, s *site) *table {
	return q.usageTable(s, "Cluster/User/Account Utilization", userFormat, q.rankedUsers(s))
}

func topUsers(q *query, s *site) *table {
	list := q.rankedUsers(s)
	return q.usageTable(s, fmt.Sprintf("Top %d Users", q.top), userFormat, list[:min(len(list), q.top)])
}

func (q *query) rankedUsers(s *site) []*consumer {
	all := consumers{}
	for _, u := range s.usages {
		account, key := cmp.Or(u.GetAccount(), rootAccount), u.GetUser()
		if !has(q.switches, "group") {
			key += "\x01" + account
		}
		if passes(q.accounts, account) && q.selectsUser(u.GetUser()) {
			all.add(key, consumer{user: u.GetUser()}, account, u.GetSeconds())
		}
	}
	list, by := all.sorted(), q.measured()[0]
	if !q.byName {
		slices.SortStableFunc(list, func(a, b *consumer) int { return cmp.Compare(b.used[by], a.used[by]) })
	}
	return list
}

func (q *query) usageTable(s *site, title, format string, list []*consumer) *table {
	t := &table{heading: []string{title + " " + q.periodWithLength(), q.unitLine()}, format: format + ",Used,Energy"}
	if len(q.resources) > 0 {
		t.format = format + ",TRESName,Used"
	}
	indent, accountWidth, proper := "", 15, map[string]string{"": ""}
	if has(q.switches, "tree") {
		indent, accountWidth = " ", -20
	}
	for _, c := range list {
		if _, known := proper[c.user]; !known {
			proper[c.user] = s.properName(c.user)
		}
		slices.Sort(c.accounts)
		for _, name := range q.measured() {
			t.rows = append(t.rows, row{
				"Cluster": s.cluster, "Account": strings.Repeat(indent, c.depth) + strings.Join(c.accounts, ", "),
				"Login": c.user, "ProperName": proper[c.user], "TRESName": name, "QOS": c.qos,
				"Used": q.unit.format(c.used[name], s.reported[name]), "Energy": q.unit.format(0, 0),
			})
		}
	}
	t.column("Cluster", 9, "Clusters")
	t.column("Account", accountWidth, "Accounts")
	t.column("Login", 9)
	t.column("Proper Name", 15)
	t.column("QOS", 12)
	t.column("TRES Name", 14)
	t.amounts(q.unit, "Used", "Energy")
	return t
}
