package sreport

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

const rootAccount = "root"

// seconds is resource time by the resource's name.
type seconds map[string]float64

func add[N uint64 | float64](to seconds, amounts map[string]N, factor float64) {
	for name, amount := range amounts {
		to[name] += float64(amount) * factor
	}
}

// site is the data of one period.
type site struct {
	cluster        string
	parents        map[string]string
	capacity       seconds // in one second
	reported, down seconds
	usages         []*wire.AssociationUsage
	properName     func(login string) string
}

// newSite takes the present nodes for those of the whole period.
func newSite(spec *core.ClusterSpec, nodes []*core.Node, outages []core.Outage, start, end time.Time) *site {
	s := &site{cluster: spec.Slurm.Name(), parents: map[string]string{}, capacity: seconds{}, reported: seconds{}, down: seconds{}}
	s.properName = func(login string) string {
		account, _ := client.Accounts().User(login) // an unknown user has none
		return account.FullName
	}
	for _, a := range spec.Accounts {
		s.parents[a.Name] = a.Parent
	}
	for _, n := range nodes {
		add(s.capacity, n.Capacity.Named(), 1)
	}
	for _, item := range spec.Licenses.Items() {
		s.capacity["license/"+item.Name] += float64(item.Count)
	}
	add(s.reported, s.capacity, max(end.Sub(start), 0).Seconds())
	for _, o := range outages {
		last := earlier(cmp.Or(o.End, end), end)
		add(s.down, o.Capacity.Named(), max(min(last.Sub(o.Start), last.Sub(start)), 0).Seconds())
	}
	return s
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// path returns the accounts from the root down to one. Jobs without an account count for the root.
func (s *site) path(account string) []string {
	if account == "" || account == rootAccount {
		return []string{rootAccount}
	}
	return append(s.path(s.parents[account]), account)
}

func (s *site) allocated() seconds {
	total := seconds{}
	for _, u := range s.usages {
		add(total, u.GetSeconds(), 1)
	}
	return total
}

// resources returns Slurm's built-in resources, then the site's own.
func (s *site) resources() []string {
	list, all := strings.Fields("cpu mem energy node billing fs/disk vmem pages"), s.allocated()
	add(all, s.capacity, 1)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}
