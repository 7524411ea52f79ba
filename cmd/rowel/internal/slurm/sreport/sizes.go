package sreport

import (
	"fmt"
	"maps"
	"slices"
	"sort"
)

// jobSizes divides each account's usage of the first resource by the CPUs of its jobs.
func jobSizes(q *query, s *site) *table {
	t := &table{heading: []string{"Job Sizes " + q.periodWithLength()}, format: "Cluster,Account"}
	resource, amount, counts, noun := q.measured()[0], q.unit, has(q.switches, "printjobcount"), "CPUs"
	if len(q.resources) > 0 {
		t.heading, noun = append(t.heading, "TRES type is "+resource), "TRES"
	}
	if counts {
		t.heading, amount = append(t.heading, "Units are in number of jobs ran"), unit{seconds: 1}
	} else {
		t.heading = append(t.heading, "Time reported in "+amount.title)
	}
	least, titles := q.sizeClasses(s)
	sums, totals, total := map[string][]float64{}, seconds{}, 0.0
	for _, u := range s.usages {
		account, value := q.listedAs(s.path(u.GetAccount())), u.GetSeconds()[resource]
		if account == "" || !q.selectsUser(u.GetUser()) {
			continue
		}
		if counts {
			value = float64(u.GetJobs())
		}
		if sums[account] == nil {
			sums[account] = make([]float64, len(least))
		}
		sums[account][sort.Search(len(least), func(i int) bool { return least[i] > u.GetCpus() })-1] += value
		totals[account], total = totals[account]+value, total+value
	}
	for _, account := range slices.Sorted(maps.Keys(sums)) {
		r := row{"Cluster": s.cluster, "Account": account, "Share": unit{}.format(totals[account], total)}
		for i, sum := range sums[account] {
			r[fmt.Sprint("Size", i)] = amount.format(sum, totals[account])
		}
		t.rows = append(t.rows, r)
	}
	t.column("Cluster", 9, "Clusters")
	t.column("Account", 9, "Accounts")
	for i, title := range titles {
		t.fixedColumn(fmt.Sprint("Size", i), title+" "+noun, 13)
	}
	t.fixedColumn("Share", "% of cluster", 12)
	return t
}

// fixedColumn adds a column that follows any format.
func (t *table) fixedColumn(name, title string, width int) {
	for _, r := range t.rows {
		width = max(width, len(r[name]))
	}
	t.column(name, width)
	t.columns[len(t.columns)-1].Title, t.always = title, t.always+","+name
}

// sizeClasses returns the least size and the title of each class.
func (q *query) sizeClasses(s *site) (least []uint64, titles []string) {
	if q.grouping != nil {
		least = append([]uint64{0}, q.grouping...)
		for i, next := range q.grouping {
			titles = append(titles, fmt.Sprint(least[i], "-", next-1))
		}
		return least, append(titles, fmt.Sprint(">= ", slices.Max(least)))
	}
	for _, u := range s.usages {
		least = append(least, u.GetCpus())
	}
	least = slices.Compact(slices.Sorted(slices.Values(least)))
	for _, size := range least {
		titles = append(titles, fmt.Sprint(size))
	}
	return least, titles
}

// listedAs returns the account under which the report lists the last of a path, or "".
func (q *query) listedAs(path []string) string {
	if has(q.switches, "flatview") {
		path = path[len(path)-1:]
	}
	at := slices.IndexFunc(path, func(account string) bool { return passes(q.accounts, account) })
	switch {
	case at < 0:
		return ""
	case has(q.switches, "acctasparent") && !has(q.switches, "flatview"):
		return append(path, "")[at+1]
	}
	return path[at]
}
