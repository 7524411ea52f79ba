package cluster

import "cmp"

// Waiver frees the jobs of one partition from some limits of their QOS and accounts. They keep their names, and so
// share fair-share usage and the counts of all other limits with the jobs of other partitions.
type Waiver struct {
	Original   string // the partition that it stands in for
	Limits     *Rules // of the same specification, but with fewer limits
	Allowances bool   // no allowance keeps them pending
}

// CountTogether reports whether the jobs of two partitions count toward one limit on CPUs per node.
func (r *Rules) CountTogether(a, b string) bool {
	if len(r.waivers) == 0 {
		return a == b
	}
	return cmp.Or(r.waivers[a].Original, a) == cmp.Or(r.waivers[b].Original, b)
}

// Waive sets the waivers, by partition. It is for simulations, which replay jobs that today's limits would refuse: a
// replicated state has none. The caller must own the rules, and call it before their first use for a job.
func (r *Rules) Waive(waivers map[string]Waiver) { r.waivers = waivers }
