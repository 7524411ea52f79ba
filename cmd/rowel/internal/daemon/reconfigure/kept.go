package reconfigure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/core"
)

// Every key of the specification follows slurm.conf, except for those of this file, the plugins, and the nodes that
// slurm.conf does not name.

// keptKeys are those that slurm.conf cannot express. The import's value counts only where the cluster has none.
const keptKeys = `reservations options drain_limit fallback_qos optional_accounts user_aliases
	rights.admins rights.operators rights.viewers rights.feed_writers rights.login_nodes rights.admin_nodes rights.nodes_end_drains
	priority.billing priority.prorate_shards
	slurm.single_tres_line slurm.root_tokens_act_for_others
	partitions.*.preempt_peers partitions.*.deny.groups`

// keptJobKeys are likewise in the jobs blocks of the cluster and of each partition.
const keptJobKeys = `max_requeue_delay exclusive_memory refuse_infeasible deny_on_limit max_peer_restarts
	recovery_grace store_failed_scripts store_failed_environments failed_environments_for
	bill_node_failures max_memory.per_gpu_mib max_memory.all`

// slurm.conf has these keys of the jobs block only for the cluster, and only for a partition.
const (
	clusterJobKeys = `requeue whole_cores count_memory min_run_time reclaim_licenses yield_to_tiers max_failed_starts
		default_memory.all store_scripts store_environments`
	partitionJobKeys = `oversubscribe grace_time exclusive_user exclusive_topology`
)

func allKeptKeys() []string {
	keys := strings.Fields(keptKeys)
	for key := range strings.FieldsSeq(keptJobKeys + " " + partitionJobKeys) {
		keys = append(keys, "jobs."+key)
	}
	for key := range strings.FieldsSeq(keptJobKeys + " " + clusterJobKeys) {
		keys = append(keys, "partitions.*.jobs."+key)
	}
	return keys
}

// withKept returns the imported specification with the cluster's values for what slurm.conf cannot express.
func withKept(imported, ours *core.ClusterSpec) (*core.ClusterSpec, error) {
	small := *ours
	small.Accounts, small.Users = nil, nil // they can be most of it
	next, err := spectree.Keep(imported, &small, allKeptKeys())
	if err != nil {
		return nil, err
	}
	next.FirstJobID = max(ours.FirstJobID, imported.FirstJobID)
	for i := range next.Partitions {
		if own := findPartition(ours, next.Partitions[i].Name); own != nil {
			keepUsers(&next.Partitions[i], own)
		}
	}
	return next, nil
}

// keepUsers keeps a partition's lists of users. Only root in them comes from RootOnly and DisableRootJobs.
func keepUsers(next, own *core.Partition) {
	others := func(users []string) []string {
		return slices.DeleteFunc(slices.Clone(users), func(name string) bool { return name == "root" })
	}
	if len(next.Allow.Users) == 0 && len(others(own.Allow.Users)) > 0 {
		next.Allow.Users = own.Allow.Users
	}
	if denied := others(own.Deny.Users); len(next.Deny.Users) == 0 {
		next.Deny.Users = denied
	} else if len(denied) < len(own.Deny.Users) {
		next.Deny.Users = own.Deny.Users
	} else {
		next.Deny.Users = append(denied, next.Deny.Users...)
	}
}

// keepLicenses keeps the licenses that came from slurmdbd. Their names end in @SERVER, and slurm.conf has not listed them.
func (p *pass) keepLicenses(next, ours *core.ClusterSpec) {
	written := next.Licenses.Plus(p.last.Licenses)
	for _, item := range ours.Licenses.Items() {
		if strings.Contains(item.Name, "@") && written.Count(item.Name) == 0 {
			name := strings.TrimSuffix(item.Name+":"+item.Type, ":")
			next.Licenses = next.Licenses.Plus(core.Gres(fmt.Sprintf("%s:%d", name, item.Count)))
		}
	}
}

// keepAccounting gives next what sacctmgr manages. slurm.conf adds only the QOS that a partition names, and the mode
// of a preempted QOS that has none.
func keepAccounting(next, ours *core.ClusterSpec) {
	imported := next.QOS
	next.Accounts, next.Users, next.QOS = ours.Accounts, ours.Users, slices.Clone(ours.QOS)
	for _, q := range imported {
		at := slices.IndexFunc(next.QOS, func(own core.QOS) bool { return own.Name == q.Name })
		named := slices.ContainsFunc(next.Partitions, func(p core.Partition) bool {
			return p.QOS == q.Name || slices.Contains(p.Allow.QOS, q.Name) || slices.Contains(p.Deny.QOS, q.Name)
		})
		if at < 0 && named {
			next.QOS = append(next.QOS, q)
		} else if at >= 0 && next.QOS[at].Preempt == "" && preemptsByQOS(next) {
			next.QOS[at].Preempt = q.Preempt
		}
	}
}

// preemptsByQOS reports whether an imported specification comes from PreemptType=preempt/qos.
func preemptsByQOS(spec *core.ClusterSpec) bool {
	return spec.Jobs.YieldToTiers != nil && !*spec.Jobs.YieldToTiers
}

func findPartition(spec *core.ClusterSpec, name string) *core.Partition {
	if at := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == name }); at >= 0 {
		return &spec.Partitions[at]
	}
	return nil
}
