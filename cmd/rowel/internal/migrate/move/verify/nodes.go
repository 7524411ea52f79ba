package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/nodes"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Nodes compares the nodes' resources, features, weights, partitions and drains.
func Nodes(ctx context.Context, run *move.Run) ([]Difference, error) {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	both, err := nodes.Read(ctx, run)
	return compareNodes(both.Records, cluster.New(spec), both.Registered, both.Drains), err
}

// compareNodes gives one difference for all nodes that differ alike.
func compareNodes(
	records []slurmlive.Record, rules *cluster.Rules, registered map[string]*core.Node, drains map[string]*nodes.Drain,
) (all []Difference) {
	names, onlyInRowel := map[Difference][]string{}, maps.Clone(registered)
	add := func(node, key, slurm, rowel string) {
		if d := (Difference{Key: key, Slurm: cmp.Or(slurm, "none"), Rowel: cmp.Or(rowel, "none")}); d.Slurm != d.Rowel {
			if names[d] == nil {
				all = append(all, d)
			}
			names[d] = append(names[d], node)
		}
	}
	for _, record := range records {
		name, node := record.Name(), registered[record.Name()]
		delete(onlyInRowel, name)
		differ := func(key, slurm, rowel string) { add(name, key, slurm, rowel) }
		if node == nil {
			differ("", "present", "no agent has registered")
			node = &core.Node{Name: name}
		} else {
			compareResources(record, node, differ)
		}
		compareMembership(record, rules, node, differ)
		switch slurm := nodes.InSlurm(record); {
		case node.Down && (slurm == nil || slurm.Moved()):
			differ("state", describe(slurm), "down: "+node.DownReason)
		case slurm == nil && drains[name] != nil && nodes.ForSlurm(drains[name].Reason):
		case slurm != nil && (slurm.Moved() || slurm.Unreachable()), slurm.SameReason(drains[name]):
		default:
			differ("state", describe(slurm), describe(drains[name]))
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(onlyInRowel), core.CompareHosts) {
		add(name, "", absent, "present")
	}
	for i, d := range all {
		all[i].Subject = "node " + core.FoldHosts(names[d])
	}
	return all
}

func describe(d *nodes.Drain) string {
	if d == nil {
		return "in service"
	}
	return fmt.Sprintf("drained for %q by %s", d.Reason, d.By)
}

func compareResources(record slurmlive.Record, node *core.Node, differ func(key, slurm, rowel string)) {
	number := func(key string) int {
		n, _ := strconv.Atoi(record.Get(key)) // 0 if absent
		return n
	}
	cpus := cmp.Or(number("CPUEfctv"), number("CPUTot")-number("CoreSpecCount")*number("ThreadsPerCore"))
	differ("CPUs", strconv.Itoa(cpus), fmt.Sprint(node.Capacity.CPUs))
	if memory := number("RealMemory") - number("MemSpecLimit"); memory > 1 { // 1 is Slurm's default, for which an agent detects it
		differ("memory", fmt.Sprint(memory, " MiB"), fmt.Sprint(node.Capacity.MemoryMiB, " MiB"))
	}
	gres, err := core.ParseGres(record.Gres())
	if _, fits := gres.From(node.Capacity.Gres); err != nil || !fits || total(gres) != total(node.Capacity.Gres) { // Rowel may know more types
		differ("gres", record.Gres(), string(node.Capacity.Gres))
	}
}

func total(gres core.Gres) (sum uint32) {
	for _, item := range gres.Items() {
		sum += item.Count
	}
	return sum
}

// compareMembership ignores the features that only an agent's labels add.
func compareMembership(record slurmlive.Record, rules *cluster.Rules, node *core.Node, differ func(key, slurm, rowel string)) {
	list := func(items []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(items))), ",")
	}
	features, declared := record.List("AvailableFeatures"), rules.Features(&core.Node{Name: node.Name})
	differ("features", list(features), list(slices.DeleteFunc(slices.Clone(rules.Features(node)), func(feature string) bool {
		return !slices.Contains(features, feature) && !slices.Contains(declared, feature)
	})))
	if weight := record.Get("Weight"); weight != "0" {
		differ("weight", weight, fmt.Sprint(max(rules.Weight(node.Name), 1)))
	}
	var partitions []string
	for _, p := range rules.Spec().Partitions {
		if partition, err := rules.Partition(p.Name); err == nil && rules.Has(partition, node) {
			partitions = append(partitions, p.Name)
		}
	}
	differ("partitions", list(record.List("Partitions")), list(partitions))
}
