package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

type usagePage struct {
	Pager
	Period string
	Total  *wire.ReportSum
	Rows   []usageRow
}

// usageRow is an account, or a user's share in one.
type usageRow struct {
	cluster.FairShare
	Sum     *wire.ReportSum // the account's own jobs; nil: none
	Budgets []budget
}

// budget is in resource-seconds. Total is 0 for the allowance of an automation other than "budget".
type budget struct {
	Resource string
	amount
	Left int64
}

// usage lists the accounts, or one account with its users.
func usage(r *request) (any, error) {
	report, period, err := r.report("24h")
	if err != nil {
		return nil, err
	}
	shares, err := read(r, r.private("shares"), func(c *client.Client) ([]cluster.FairShare, error) { return c.Shares(r.ctx, true) })
	if err != nil {
		return nil, err
	}
	budgets, err := r.budgets()
	if err != nil {
		return nil, err
	}
	sums, account, matches := map[string]*wire.ReportSum{}, r.Param("account"), r.search()
	for _, sum := range report.GetAccounts() {
		sums[sum.GetName()] = sum
	}
	var rows []usageRow
	for _, share := range shares {
		switch {
		case share.User != "" && share.Account == account:
			rows = append(rows, usageRow{FairShare: share})
		case share.User == "" && (share.Account != "" || sums[""] != nil):
			rows = append(rows, usageRow{share, sums[share.Account], budgets[share.Account]})
			delete(sums, share.Account)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) { // accounts that the specification lacks
		rows = append(rows, usageRow{FairShare: cluster.FairShare{Payer: cluster.Payer{Account: name}}, Sum: sums[name]})
	}
	page := &usagePage{Period: period, Total: report.GetAll()}
	rows = slices.DeleteFunc(rows, func(row usageRow) bool {
		return account != "" && row.Account != account || !matches(strings.ToLower(row.Account+" "+row.User))
	})
	page.Rows, page.Pager, err = sortedPage(r, rows, usageKeys)
	return page, err
}

var usageKeys = sortKeys[usageRow]{
	"account": by(func(row usageRow) string { return row.Account + " " + row.User }),
	"jobs":    by(func(row usageRow) float64 { return float64(row.Sum.GetJobs()) }),
	"cpus":    by(func(row usageRow) float64 { return float64(row.Sum.GetCpuSeconds()) }),
	"gpus":    by(func(row usageRow) float64 { return float64(row.Sum.GetGpuSeconds()) }),
	"share":   by(func(row usageRow) float64 { return row.Part }),
	"usage":   by(func(row usageRow) float64 { return row.PartUsed }),
	"budget": by(func(row usageRow) float64 {
		fullest := -1.0
		for _, b := range row.Budgets {
			fullest = max(fullest, b.share())
		}
		return fullest
	}),
}

func (r *request) budgets() (map[string][]budget, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	allowances, err := read(r, r.replicated(public("allowances")), func(c *client.Client) ([]core.Allowance, error) { return c.Allowances(r.ctx, true) })
	minutes, all := acctedit.Budgets(spec), map[string][]budget{}
	for _, a := range allowances {
		own := minutes[core.AccountHolder+a.Account]
		total := 60 * float64(max(own.Of(a.Resource), own.Of("gres/"+a.Resource), 0))
		all[a.Account] = append(all[a.Account], budget{a.Resource, amount{total - float64(a.Left), total}, a.Left})
	}
	return all, err
}
