// Package balance formats budgets, limits and their usage as sshare and scontrol show assoc_mgr print them.
package balance

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Sheet has the budgets and the usage of all holders; see core.HolderOf.
type Sheet struct {
	budgets   map[string]core.Budget
	spent     map[string]map[string]float64
	resources []string            // in Slurm's order, without wall time
	members   map[string][]string // the holders of a user's partitions, by that of the user in the account
	loads     map[string]Load     // nil before CountJobs

	ofUsers, ofAccounts loadsInQOS // likewise
}

// Read returns the sheet of a cluster with a specification and a fair-share tree.
func Read(ctx context.Context, from *client.Client, spec *core.ClusterSpec, tree []cluster.FairShare) (*Sheet, error) {
	s := &Sheet{budgets: acctedit.Budgets(spec), members: map[string][]string{}}
	var err error
	if s.spent, err = from.SpentTime(ctx, false); err != nil {
		return nil, err
	}
	if len(s.spent) == 0 {
		s.deriveFrom(spec, tree)
	}
	for _, u := range spec.Users {
		for i := range u.Accounts {
			if m := &u.Accounts[i]; m.Partition != "" {
				all := core.HolderOf(m.Account, u.Name, "")
				s.members[all] = append(s.members[all], core.HolderOf(m.Account, u.Name, m.Partition))
			}
		}
	}
	nodes, err := from.Nodes(ctx, false)
	s.listResources(spec, nodes)
	return s, err
}

// deriveFrom takes what fair share knows of usage while no automation counts it.
func (s *Sheet) deriveFrom(spec *core.ClusterSpec, tree []cluster.FairShare) {
	weighted := acctedit.HasBillingWeights(spec)
	for _, share := range tree {
		seconds := map[string]float64{"billing": float64(share.Cost) / 1000}
		if !weighted {
			seconds["cpu"] = seconds["billing"]
		}
		s.spent[core.HolderOf(share.Account, share.User, "")] = seconds
	}
}

func (s *Sheet) listResources(spec *core.ClusterSpec, nodes []*core.Node) {
	own := map[string]bool{}
	for _, node := range nodes {
		for resource := range node.Capacity.Named() {
			own[resource] = true
		}
	}
	for _, item := range spec.Licenses.Items() {
		own["license/"+item.Name] = true
	}
	for _, minutes := range s.budgets {
		for resource := range minutes.Amounts() {
			own[resource] = true
		}
	}
	s.resources = strings.Fields("cpu mem energy node billing fs/disk vmem pages")
	for _, resource := range slices.Sorted(maps.Keys(own)) {
		if strings.Contains(resource, "/") {
			s.resources = append(s.resources, resource)
		}
	}
}

// Balance is the budget and the usage of one holder.
type Balance struct {
	Load
	Minutes   core.Budget
	Resources []string // all that the cluster has
	seconds   map[string]float64
}

// Of returns a holder's balance.
func (s *Sheet) Of(holder string) Balance {
	return Balance{s.loads[holder], s.budgets[holder], s.resources, s.spent[holder]}
}

// OfPayer returns the balance of a row of the fair-share tree, which adds up a user's partitions in an account.
func (s *Sheet) OfPayer(p cluster.Payer) Balance {
	holder := core.HolderOf(p.Account, p.User, "")
	b := Balance{Load{}, s.budgets[holder], s.resources, map[string]float64{}}
	if p == (cluster.Payer{}) {
		b.Minutes = s.budgets[core.AccountHolder+acctedit.Root]
	}
	for _, part := range append([]string{holder}, s.members[holder]...) {
		b.Minutes, b.Load = cmp.Or(b.Minutes, s.budgets[part]), b.plus(s.loads[part])
		for resource, seconds := range s.spent[part] {
			b.seconds[resource] += seconds
		}
	}
	return b
}

// Seconds returns the usage of a resource.
func (b Balance) Seconds(resource string) int64 {
	return int64(min(math.Round(b.seconds[resource]), 1<<62))
}

// Limits returns GrpTRESMins, such as cpu=9,gres/gpu=5.
func (b Balance) Limits() string {
	return b.list(func(resource string) string { return b.limit(resource, "") })
}

// Used returns GrpTRESRaw, such as cpu=2,mem=0.
func (b Balance) Used() string {
	return b.list(func(resource string) string { return strconv.FormatInt(b.Seconds(resource)/60, 10) })
}

// LimitsAndUsed returns both, such as cpu=9(2),mem=N(0).
func (b Balance) LimitsAndUsed() string {
	return b.list(func(resource string) string {
		return fmt.Sprintf("%s(%d)", b.limit(resource, "N"), b.Seconds(resource)/60)
	})
}

// Wall returns GrpWall with its usage in minutes, such as 120(1.50).
func (b Balance) Wall() string {
	return fmt.Sprintf("%s(%.2f)", b.limit(core.ResourceWall, "N"), b.seconds[core.ResourceWall]/60)
}

func (b Balance) limit(resource, none string) string {
	if minutes := b.Minutes.Of(resource); minutes >= 0 {
		return strconv.FormatInt(minutes, 10)
	}
	return none
}

func (b Balance) list(value func(resource string) string) string {
	var pairs []string
	for _, resource := range b.Resources {
		if text := value(resource); text != "" {
			pairs = append(pairs, resource+"="+text)
		}
	}
	return strings.Join(pairs, ",")
}
