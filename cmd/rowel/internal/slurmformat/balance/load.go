package balance

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Load is what the unfinished jobs of one holder count towards its limits.
type Load struct {
	Running, Submitted, Accruing uint64

	held  map[string]uint64
	left  map[string]float64 // resources times the seconds that running jobs have left
	nodes map[string]bool
}

// CountJobs adds unfinished jobs to the balances of their holders.
func (s *Sheet) CountJobs(rules *cluster.Rules, jobs []*core.Job, now time.Time) {
	s.loads, s.ofUsers, s.ofAccounts = map[string]Load{}, loadsInQOS{}, loadsInQOS{}
	for _, job := range jobs {
		own := Load{Submitted: uint64(max(job.ArrayPending.Len(), 1))}
		if from, known := job.Earliest(); job.State.Allocated() {
			own.addRunning(job, now, float64(rules.UsageFactor(job.Spec))/100)
		} else if known && !from.After(now) && job.Held == core.NotHeld && !job.Paused().NotAccruing {
			own.Accruing = own.Submitted
		}
		for _, holder := range holdersOf(rules, job.Spec) {
			s.loads[holder] = s.loads[holder].plus(own)
			if qos, ok := strings.CutPrefix(holder, core.QOSHolder); ok {
				s.ofUsers.add(qos, job.Spec.User, own)
				s.ofAccounts.add(qos, job.Spec.Account, own)
			}
		}
	}
}

// loadsInQOS has the loads of users or of accounts, by QOS and name.
type loadsInQOS map[string]map[string]Load

func (l loadsInQOS) add(qos, name string, load Load) {
	if name == "" { // it has no account, or the controller hides its owner
		return
	}
	if l[qos] == nil {
		l[qos] = map[string]Load{}
	}
	l[qos][name] = l[qos][name].plus(load)
}

// UsersIn yields the users who have unfinished jobs in a QOS, by name, with the load of those jobs.
func (s *Sheet) UsersIn(qos string) iter.Seq2[string, Balance] { return s.sorted(s.ofUsers[qos]) }

// AccountsIn is UsersIn for accounts, without their sub-accounts.
func (s *Sheet) AccountsIn(qos string) iter.Seq2[string, Balance] { return s.sorted(s.ofAccounts[qos]) }

func (s *Sheet) sorted(loads map[string]Load) iter.Seq2[string, Balance] {
	return func(yield func(string, Balance) bool) {
		for _, name := range slices.Sorted(maps.Keys(loads)) {
			if !yield(name, Balance{Load: loads[name], Resources: s.resources}) {
				return
			}
		}
	}
}

func (l *Load) addRunning(job *core.Job, now time.Time, factor float64) {
	l.Running, l.held, l.left, l.nodes = 1, job.Named(), map[string]float64{}, map[string]bool{}
	rest := max(cmp.Or(job.Spec.TimeLimit, core.MaxTimeLimit)-job.Ran(now).Truncate(time.Second), 0)
	for resource, amount := range l.held {
		l.left[resource] = float64(amount) * rest.Seconds() * factor
	}
	for _, p := range job.Placements {
		l.nodes[p.Node] = true
	}
}

// holdersOf returns the root, the accounts, the membership and the QOS in whose limits a job counts.
func holdersOf(rules *cluster.Rules, job *core.JobSpec) []string {
	member := cmp.Or(rules.Membership(cluster.KeyOf(job)), &core.Membership{})
	payer := rules.Payer(job)
	holders := []string{core.HolderOf("", "", ""), core.HolderOf(payer.Account, payer.User, member.Partition), core.QOSHolder + job.QOS}
	for account := range rules.AccountPath(job.Account) {
		holders = append(holders, core.HolderOf(account, "", ""))
	}
	if p, err := rules.Partition(job.Partition); err == nil && p.QOS != "" {
		holders = append(holders, core.QOSHolder+p.QOS)
	}
	slices.Sort(holders)
	return slices.Compact(holders)
}

// plus adds another load. It reuses the maps of l.
func (l Load) plus(other Load) Load {
	if l.held == nil {
		l.held, l.left, l.nodes = map[string]uint64{}, map[string]float64{}, map[string]bool{}
	}
	l.Running, l.Submitted, l.Accruing = l.Running+other.Running, l.Submitted+other.Submitted, l.Accruing+other.Accruing
	for resource, amount := range other.held {
		l.held[resource] += amount
		l.left[resource] += other.left[resource]
	}
	maps.Copy(l.nodes, other.nodes)
	return l
}

// RunSeconds returns a resource of the running jobs times the time that they have left.
func (l Load) RunSeconds(resource string) int64 { return int64(min(l.left[resource], 1<<62)) }

func (l Load) runMinutes(resource string) uint64 {
	return uint64(math.Ceil(float64(l.RunSeconds(resource)) / 60))
}

// RunMinutes returns TRESRunMins, such as cpu=480,mem=0.
func (b Balance) RunMinutes() string {
	return b.list(func(resource string) string { return strconv.FormatUint(b.runMinutes(resource), 10) })
}

// RunMinutesOf returns GrpTRESRunMins with its usage, such as cpu=600(480),mem=N(0).
func (b Balance) RunMinutesOf(limits core.Amounts) string { return b.against(limits, b.runMinutes) }

// HeldOf returns GrpTRES with its usage. A node counts once.
func (b Balance) HeldOf(limits core.Amounts) string {
	return b.against(limits, func(resource string) uint64 {
		if resource == "node" {
			return uint64(len(b.nodes))
		}
		return b.held[resource]
	})
}

func (b Balance) against(limits core.Amounts, used func(resource string) uint64) string {
	for _, item := range limits.Items() {
		if !slices.Contains(b.Resources, item.Name) { // no node has it
			b.Resources = append(slices.Clip(b.Resources), item.Name)
		}
	}
	return b.list(func(resource string) string {
		if most := limits.Get(resource); most != nil {
			return fmt.Sprintf("%d(%d)", *most, used(resource))
		}
		return fmt.Sprintf("N(%d)", used(resource))
	})
}
