package synthetic

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Label sets a label on nodes.
func (c *Cluster) Label(key, value string, nodes ...int) *Cluster {
	for _, n := range nodes {
		c.labels[n][key] = value
	}
	return c
}

// Feature gives nodes a feature.
func (c *Cluster) Feature(name string, nodes ...int) *Cluster {
	for _, n := range nodes {
		c.features[n][name] = ""
	}
	return c
}

// Load sets the measured load average of a node. By default it is abi.Unmeasured.
func (c *Cluster) Load(node int, average float64) *Cluster {
	c.picture.Nodes.Load[node] = uint32(math.Round(100 * average))
	return c
}

// Account adds an account to the fair-share tree. The parent is an earlier account, or "" for the root.
func (c *Cluster) Account(name, parent string, shares uint32) *Cluster {
	c.addUsage(name, "", c.accountRow(parent), shares)
	return c
}

// User adds a user of an account to the fair-share tree, with past usage in billed seconds.
func (c *Cluster) User(name, account string, shares uint32, used uint64) *Cluster {
	tree := &c.picture.Usage
	c.addUsage(account, name, c.accountRow(account), shares)
	for row := uint32(tree.Len() - 1); row != 0; row = tree.Parent[row] {
		tree.Used[row] += used
	}
	tree.Used[0] += used
	return c
}

func (c *Cluster) accountRow(name string) uint32 {
	if c.picture.Usage.Len() == 0 {
		c.addUsage("", "", 0, 1)
	}
	row := slices.Index(c.picture.Usage.Account, c.intern(name))
	if row < 0 {
		panic("unknown account " + strconv.Quote(name))
	}
	return uint32(row)
}

func (c *Cluster) addUsage(account, user string, parent, shares uint32) {
	u := &c.picture.Usage
	u.Account, u.User = append(u.Account, c.intern(account)), append(u.User, c.intern(user))
	u.Parent, u.Shares, u.Used = append(u.Parent, parent), append(u.Shares, shares), append(u.Used, 0)
}

// Quota adds a row to Picture.Quotas. It only informs the policy; use Limit to have one enforced.
func (c *Cluster) Quota(scope, name, user, resource string, maximum, used uint64) *Cluster {
	q := &c.picture.Quotas
	q.Scope, q.Name = append(q.Scope, c.intern(scope)), append(q.Name, c.intern(name))
	q.User, q.Resource = append(q.User, c.intern(user)), append(q.Resource, c.intern(resource))
	q.Max, q.Used = append(q.Max, maximum), append(q.Used, used)
	return c
}

// Finish adds jobs that have just completed, each after running for its Elapsed.
func (c *Cluster) Finish(jobs ...Job) *Cluster {
	f := &c.picture.Finished
	for _, j := range jobs {
		j = j.withDefaults()
		start := Now - j.Elapsed.Milliseconds()
		f.Sequence = append(f.Sequence, uint64(f.Len()+1))
		f.Job, f.State = append(f.Job, j.ID), append(f.State, c.intern("COMPLETED"))
		f.User, f.Account = append(f.User, c.intern(j.User)), append(f.Account, c.intern(j.Account))
		f.Name, f.Submitted = append(f.Name, c.intern(j.Name)), append(f.Submitted, start-j.Waited.Milliseconds())
		f.Start, f.End = append(f.Start, start), append(f.End, Now)
		f.RunTime = append(f.RunTime, uint32(j.Elapsed/time.Second))
		f.Limit = append(f.Limit, cmp.Or(uint32(math.Ceil(j.Limit.Seconds())), abi.NoLimit))
		f.Nodes, f.CPUs = append(f.Nodes, j.Nodes), append(f.CPUs, j.Nodes*j.CPUs)
	}
	return c
}

// addInputs fills in the optional columns of nodes and jobs.
func (c *Cluster) addInputs(p *abi.Picture) {
	p.Pairs.End = []uint32{0}
	for n := range c.labels {
		p.Nodes.Labels = append(p.Nodes.Labels, c.addPairs(p, c.labels[n]))
		p.Nodes.Features = append(p.Nodes.Features, c.addPairs(p, c.features[n]))
	}
	p.Jobs.JobDetails, p.Running.JobDetails = c.details(p, c.pending), c.details(p, c.running)
	for _, j := range c.running {
		p.Running.User = append(p.Running.User, c.intern(j.User))
		p.Running.Start = append(p.Running.Start, Now-j.Elapsed.Milliseconds())
	}
	p.StringEnds, p.StringBytes = c.picture.StringEnds, c.picture.StringBytes
}

func (c *Cluster) details(p *abi.Picture, jobs []Job) (d abi.JobDetails) {
	for _, j := range jobs {
		licenses := map[string]string{}
		for _, license := range items(j.Licenses) {
			licenses[license.kind] = strconv.Itoa(int(license.count))
		}
		d.Account, d.QOS = append(d.Account, c.intern(j.Account)), append(d.QOS, c.intern(j.QOS))
		d.Partition, d.Name = append(d.Partition, c.intern(j.Partition)), append(d.Name, c.intern(j.Name))
		d.Comment = append(d.Comment, c.intern(j.Comment))
		d.Hints, d.Licenses = append(d.Hints, c.addPairs(p, j.Hints)), append(d.Licenses, c.addPairs(p, licenses))
	}
	return d
}

func (c *Cluster) addPairs(p *abi.Picture, pairs map[string]string) uint32 {
	if len(pairs) == 0 {
		return 0
	}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		p.Pairs.Key, p.Pairs.Value = append(p.Pairs.Key, c.intern(key)), append(p.Pairs.Value, c.intern(pairs[key]))
	}
	p.Pairs.End = append(p.Pairs.End, uint32(len(p.Pairs.Key)))
	return uint32(len(p.Pairs.End) - 1)
}

func (c *Cluster) addSplits(p *abi.Picture) {
	for row, j := range c.pending {
		if j.MaxNodes == 0 {
			continue
		}
		if p.Jobs.Split == nil {
			p.Jobs.Split = make([]uint32, len(c.pending))
		}
		tasks, cost := j.Nodes*j.CPUs, abi.ShareCost{MinCPUs: 1, TaskCPUs: 1, Memory: j.Memory}
		if len(p.Jobs.Demand) > 0 {
			cost.Demand = p.Jobs.Demand[row]
		}
		p.Jobs.Split[row] = p.Splits.Add(abi.Split{
			MinNodes: j.Nodes, MaxNodes: min(j.MaxNodes, tasks), Tasks: tasks, MaxTasks: tasks, Cost: cost,
		})
	}
}
