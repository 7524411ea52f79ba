package config

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/nodes"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
)

const part = "config"

// maxAttempts bounds how often the merge starts again because the specification has changed meanwhile.
const maxAttempts = 20

// Import gives Rowel's specification the changes that Slurm's configuration has had since the last import.
func Import(ctx context.Context, run *move.Run) error {
	result, err := Convert(ctx, run)
	if err != nil {
		return err
	}
	if FindPlugin(result.Spec, "power") != nil && run.SharedNodes && !run.DryRun { // it would take Slurm's nodes for idle
		if err := nodes.Import(ctx, run); err != nil {
			return err
		}
	}
	var base core.ClusterSpec
	memory, err := run.Recall(ctx, part, &base)
	if err != nil {
		return err
	}
	theirs := *result.Spec
	theirs.Partitions, theirs.Reservations = keepOpen(run, &base, theirs.Partitions), nil
	theirs.Rights.LoginNodes = cmp.Or(theirs.Rights.LoginNodes, base.Rights.LoginNodes) // they are no setting of Slurm
	base.Normalize()                                                                    // a new cluster has the default partition
	err = apply(ctx, run, &base, &theirs, false)
	if move.IsRefusal(err) && apply(ctx, run, &base, &theirs, true) == nil {
		run.Report(move.Item{Part: part, Subject: "deletions", Left: true, Text: err.Error() + "; the next import tries again"})
		var kept *core.ClusterSpec
		if kept, err = spectree.Merge(&base, &base, &theirs, true); err == nil {
			theirs = *kept
		}
	}
	if err != nil {
		return err
	}
	for _, n := range result.Notes {
		if n.Kind == slurmimport.Restriction && n.Line > 0 { // report.txt has Slurm's defaults
			subject := fmt.Sprintf("%s:%d: %s=%.80s", n.File, n.Line, n.Key, n.Value)
			run.Report(move.Item{Part: part, Subject: subject, Text: n.Reason, Left: true})
		}
	}
	return memory.Store(ctx, &theirs)
}

// keepOpen ignores that an imported partition has since been closed, because that is how a site retires Slurm.
func keepOpen(run *move.Run, base *core.ClusterSpec, partitions []core.Partition) []core.Partition {
	partitions = slices.Clone(partitions)
	for i, p := range partitions {
		if p.State != "" && slices.ContainsFunc(base.Partitions, func(was core.Partition) bool { return was.Name == p.Name && was.State == "" }) {
			partitions[i].State = ""
			run.Report(move.Item{
				Part: part, Subject: "partition " + p.Name, Left: true,
				Text: "State=" + strings.ToUpper(p.State) + ": if it should close in Rowel too, set that with Rowel's scontrol",
			})
		}
	}
	return partitions
}

func apply(ctx context.Context, run *move.Run, base, theirs *core.ClusterSpec, keepBlocks bool) error {
	return Apply(ctx, run, func(ours *core.ClusterSpec, installed []*core.Plugin) (*core.ClusterSpec, error) {
		return Merge(base, ours, theirs, keepBlocks, installed)
	})
}

// Plan returns the specification that is to replace the present one.
type Plan func(ours *core.ClusterSpec, installed []*core.Plugin) (*core.ClusterSpec, error)

// Apply replaces the specification in one log entry, and reports the changes. It plans again if another change came first.
func Apply(ctx context.Context, run *move.Run, plan Plan) error {
	for attempt := 1; ; attempt++ {
		ours, seen, err := run.Rowel.Spec(ctx)
		if err != nil {
			return err
		}
		installed, err := run.Rowel.Plugins(ctx)
		if err != nil {
			return err
		}
		next, err := plan(ours, installed.Plugins)
		if err != nil {
			return err
		}
		next.KeepRetiredKeys(ours)
		changes := spectree.Compare(ours, next)
		if len(changes) == 0 {
			return nil
		}
		err = replace(ctx, run, next, seen, installed.Plugins)
		if err == nil {
			report(run, changes)
			return nil
		}
		if core.MessageOf(err).Code() != "diff_outdated" {
			return err
		}
		if attempt == maxAttempts {
			return core.Errorf(core.Conflict, "the specification keeps changing: repeat the command later")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(time.Duration(attempt) * 20 * time.Millisecond)):
		}
	}
}

// Merge is spectree.Merge, with the rules that span several keys.
func Merge(base, ours, theirs *core.ClusterSpec, keepBlocks bool, installed []*core.Plugin) (*core.ClusterSpec, error) {
	next, err := spectree.Merge(base, ours, theirs, keepBlocks)
	if err != nil {
		return nil, err
	}
	next.FirstJobID = max(ours.FirstJobID, theirs.FirstJobID)
	isDefault := func(p core.Partition) bool { return p.Default }
	first := slices.IndexFunc(next.Partitions, isDefault)
	if first < 0 || slices.ContainsFunc(next.Partitions[first+1:], isDefault) {
		name := theirs.Partitions[slices.IndexFunc(theirs.Partitions, isDefault)].Name
		for i := range next.Partitions {
			next.Partitions[i].Default = next.Partitions[i].Name == name
		}
	}
	// The cluster has one policy. One that the site has chosen takes precedence.
	ownPolicy := slices.ContainsFunc(next.Plugins, func(use core.PluginUse) bool {
		return FindPlugin(theirs, use.Name) == nil && FindPlugin(base, use.Name) == nil &&
			slices.ContainsFunc(installed, func(p *core.Plugin) bool { return p.Name == use.Name && p.Kind == core.PluginPolicy })
	})
	next.Plugins = slices.DeleteFunc(next.Plugins, func(use core.PluginUse) bool {
		return ownPolicy && FindPlugin(ours, use.Name) == nil && (use.Name == "backfill" || use.Name == "topology")
	})
	return next, nil
}

// FindPlugin returns a cluster-wide plugin of a specification, or nil.
func FindPlugin(spec *core.ClusterSpec, name string) *core.PluginUse {
	if at := slices.IndexFunc(spec.Plugins, func(use core.PluginUse) bool { return use.Name == name }); at >= 0 {
		return &spec.Plugins[at]
	}
	return nil
}

func isInstalled(installed []*core.Plugin, use core.PluginUse) bool {
	return slices.ContainsFunc(installed, func(p *core.Plugin) bool { return p.Name == use.Name && p.Version == use.Version })
}

// replace installs the shipped plugins that a specification needs, and applies it. A dry run has the leader check the rest.
func replace(ctx context.Context, run *move.Run, next *core.ClusterSpec, seen uint64, installed []*core.Plugin) error {
	var missing []string
	withoutMissing := func(uses []core.PluginUse) []core.PluginUse {
		return slices.DeleteFunc(slices.Clone(uses), func(use core.PluginUse) bool {
			if !isInstalled(installed, use) && !slices.Contains(missing, use.Name) {
				missing = append(missing, use.Name)
			}
			return !isInstalled(installed, use)
		})
	}
	checked := *next
	checked.Plugins, checked.Partitions = withoutMissing(next.Plugins), slices.Clone(next.Partitions)
	for i, p := range checked.Partitions {
		checked.Partitions[i].Plugins = withoutMissing(p.Plugins)
	}
	if _, err := run.Rowel.ReplaceSpec(ctx, &checked, seen, true); err != nil {
		return err
	}
	if run.DryRun {
		run.Planned = next
		return nil
	}
	for _, name := range missing {
		module, err := run.Module(name)
		if err != nil {
			return err
		}
		plugin, _, err := run.Rowel.InstallPlugin(ctx, module, "", "", func(int) {})
		if err != nil {
			return err
		}
		run.Progress("installed the shipped plugin " + plugin.Ref().String())
	}
	_, err := run.Rowel.ReplaceSpec(ctx, next, seen, false)
	return err
}

// report gives one item for each block.
func report(run *move.Run, changes []spectree.Difference) {
	var texts []string
	for i, d := range changes {
		switch {
		case d.A == "" && d.B == spectree.Present:
			texts = append(texts, strings.TrimSpace("add "+d.Key))
		case d.B == "" && d.A == spectree.Present:
			texts = append(texts, strings.TrimSpace("remove "+d.Key))
		default:
			texts = append(texts, strings.TrimSpace(fmt.Sprintf("%s %.80s -> %.80s", d.Key, cmp.Or(d.A, "unset"), cmp.Or(d.B, "unset"))))
		}
		if i == len(changes)-1 || changes[i+1].Block != d.Block {
			run.Report(move.Item{Part: part, Subject: d.Block, Text: strings.Join(texts, ", ")})
			texts = nil
		}
	}
}
