package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// The values of the parameter "kind". Without it the page lists the other limits that jobs share.
const (
	kindLicenses    = "licenses"
	kindBudgets     = "budgets"
	kindDefinitions = "definitions"
)

type limitsPage struct {
	Pager
	Limits      []limit
	Definitions []definition
	Uncounted   bool // there are budgets, but the automation that counts them is not active
}

// limit is one count of the controllers, with its bound.
type limit struct {
	amount
	Holder, Resource string
	Reservations     reservations // of a license

	kind   string
	format func(float64) string
}

// Left returns the unused amount.
func (l limit) Left() float64 { return max(l.Total-l.Used, 0) }

// Amount formats an amount of the resource.
func (l limit) Amount(n float64) string { return l.format(n) }

// share returns the used part, which is 1 for a limit of 0.
func (l limit) share() float64 {
	if l.Total == 0 {
		return 1
	}
	return l.Used / l.Total
}

// Percent returns share for a bar.
func (l limit) Percent() int { return int(100 * min(l.share(), 1)) }

// holderName returns a phrase such as "user ann in QOS debug".
func holderName(c cluster.Count) string {
	return strings.TrimPrefix(cluster.Count{Scope: c.Scope, Name: c.Name, User: c.User}.String(), " of ")
}

func newLimit(u client.LimitUsage) limit {
	l := limit{amount: amount{float64(u.Used), float64(u.Most)}, Holder: holderName(u.Count), format: number}
	resource, budgeted := strings.CutPrefix(string(u.Measure), "budget_")
	switch {
	case u.Scope == cluster.OfLicense:
		l.kind, l.Holder = kindLicenses, u.Name
	case budgeted:
		return newBudget(l.Holder, strings.TrimSuffix(resource, "_minutes"), l.amount)
	case u.Measure == cluster.MemoryMiB:
		l.Resource, l.format = "memory", measures["memory"].format
	default:
		l.Resource = strings.TrimSuffix(u.String(), " of "+l.Holder)
	}
	return l
}

func newBudget(holder, resource string, minutes amount) limit {
	if resource == "mem" {
		resource = "MiB"
	}
	hours := func(minutes float64) string { return number(minutes / 60) }
	return limit{amount: minutes, Holder: holder, Resource: resource + " hours", kind: kindBudgets, format: hours}
}

func limitList(r *request) (any, error) {
	kind, matches, page := r.Param("kind"), r.search(), &limitsPage{}
	if kind == kindDefinitions {
		return definitionList(r)
	} else if kind != "" && kind != kindLicenses && kind != kindBudgets {
		return nil, core.Errorf(core.Invalid, "invalid kind %.40q: use licenses, budgets or definitions", kind)
	}
	counts, err := r.limitUsage()
	if err != nil {
		return nil, err
	}
	var all []limit
	for _, count := range counts {
		if l := newLimit(count); l.kind == kind {
			all = append(all, l)
		}
	}
	switch kind {
	case kindBudgets:
		all, page.Uncounted, err = r.withConfiguredBudgets(all)
	case kindLicenses:
		err = r.addLicenseReservations(all)
	}
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(l limit) bool { return !matches(strings.ToLower(l.Holder + " " + l.Resource)) })
	slices.SortStableFunc(all, func(a, b limit) int { return cmp.Compare(b.share(), a.share()) })
	page.Limits, page.Pager, err = sortedPage(r, all, sortKeys[limit]{
		"name":     by(func(l limit) string { return l.Holder }),
		"resource": by(func(l limit) string { return l.Resource }),
		"share":    by(limit.share),
		"used":     by(func(l limit) float64 { return l.Used }),
		"limit":    by(func(l limit) float64 { return l.Total }),
		"left":     by(limit.Left),
	})
	return page, err
}

func (r *request) limitUsage() ([]client.LimitUsage, error) {
	return read(r, r.private("limits"), func(c *client.Client) ([]client.LimitUsage, error) { return c.Limits(r.ctx, true) })
}

// ownLimits returns the limits and budgets of these jobs and of the caller's default jobs, the fullest first.
func (r *request) ownLimits(jobs []*core.Job) (all []limit, _ error) {
	rules, err := r.rules()
	counts, usageErr := r.limitUsage()
	if err := cmp.Or(err, usageErr); err != nil {
		return nil, err
	}
	classes := map[cluster.Key]*core.JobSpec{}
	for _, job := range jobs {
		classes[cluster.KeyOf(job.Spec)] = job.Spec
	}
	for _, m := range r.memberships(rules) {
		job := &core.JobSpec{User: r.Caller.User, Account: m.Account, Partition: m.Partition}
		rules.Assign(job)
		classes[cluster.KeyOf(job)] = job
	}
	holders := map[string]bool{}
	usage := map[cluster.Count]client.LimitUsage{}
	for key, job := range classes {
		for _, holder := range rules.HoldersOf(job) {
			count, _ := cluster.CountOf(holder.Name)
			holders[holderName(count)] = true
		}
		class := rules.Class(key)
		for _, l := range class.Takes(class.Queued(nil, 1), &cluster.Demand{Nodes: 1, CPUs: 1, MemoryMiB: 1, Gres: "gpu:1"}) {
			holders[holderName(l.Count)] = true
			if l.User != "" && !l.Waived() { // the controllers list it only while jobs count towards it
				usage[l.Count] = client.LimitUsage{Count: l.Count, Most: l.Shown(l.Most)}
			}
		}
	}
	for _, count := range counts {
		if count.User == r.Caller.User || count.User == "" && count.Scope != cluster.OfLicense && holders[holderName(count.Count)] {
			usage[count.Count] = count
		}
	}
	all, _, err = r.withConfiguredBudgets(nil)
	all = slices.DeleteFunc(all, func(l limit) bool { return !holders[l.Holder] })
	for _, count := range usage {
		all = append(all, newLimit(count))
	}
	slices.SortFunc(all, func(a, b limit) int {
		return cmp.Or(cmp.Compare(b.share(), a.share()), cmp.Compare(a.Holder, b.Holder), cmp.Compare(a.Resource, b.Resource))
	})
	return all, err
}

// withConfiguredBudgets adds the accounts' budgets in the automation's configuration, from the same sources as sshare.
func (r *request) withConfiguredBudgets(all []limit) (_ []limit, uncounted bool, _ error) {
	spec, err := r.spec()
	if err != nil {
		return nil, false, err
	}
	spent, err := read(r, r.private("spent"), func(c *client.Client) (map[string]map[string]float64, error) {
		return c.SpentTime(r.ctx, true)
	})
	budgets := acctedit.Budgets(&core.ClusterSpec{Plugins: spec.Plugins})
	for _, holder := range slices.Sorted(maps.Keys(budgets)) {
		count, _ := cluster.CountOf(holder)
		for resource, minutes := range budgets[holder].Amounts() {
			used := int64(spent[holder][resource]+0.5) / 60 // only whole minutes count
			all = append(all, newBudget(holderName(count), resource, amount{float64(used), float64(minutes)}))
		}
	}
	return all, len(all) > 0 && len(spent) == 0, err
}

func (r *request) addLicenseReservations(licenses []limit) error {
	all, err := r.reservations()
	all = all.Current()
	for i, l := range licenses {
		licenses[i].Reservations = all.where(func(v *reservation) bool { return v.Licenses.Count(l.Holder) > 0 })
	}
	return err
}
