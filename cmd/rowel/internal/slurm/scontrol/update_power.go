package scontrol

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// maxExclusionAttempts bounds how often a change is repeated because another one has come first.
const maxExclusionAttempts = 30

// exclusions maps the keys of "update SuspendExc…" to those of the automation's configuration.
var exclusions = []exclusion{
	{key: "suspendexcnodes", setting: "exclude_nodes", change: changeExcludedNodes},
	{key: "suspendexcparts", setting: "exclude_partitions", change: changeExcludedPartitions},
	{key: "suspendexcstates", setting: "exclude_states", change: changeExcludedStates},
}

type exclusion struct {
	key, setting string
	change       func(old []string, a assignment) ([]string, error)
}

// exclusionOf returns the exclusion that an assignment changes, or nil.
func exclusionOf(a assignment) *exclusion {
	const shortest = len("suspendexcn")
	for i := range exclusions {
		if len(a.key) >= shortest && strings.HasPrefix(exclusions[i].key, a.key) {
			return &exclusions[i]
		}
	}
	return nil
}

// updateExclusions changes the configuration of the automation that suspends nodes. It replaces the specification,
// because that is refused if another command has come first.
func (e *Editor) updateExclusions(ctx context.Context, list []assignment) error {
	for attempt := 1; ; attempt++ {
		spec, seen, err := e.Client.Spec(ctx)
		if err != nil {
			return err
		}
		notes, err := changeExclusions(spec, list)
		if err == nil {
			_, err = e.Client.ReplaceSpec(ctx, spec, seen, false)
		}
		if core.CodeOf(err) != "diff_outdated" || attempt == maxExclusionAttempts {
			return e.note(notes, err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(time.Duration(attempt) * 50 * time.Millisecond)):
		}
	}
}

// changeExclusions applies assignments to a specification, and returns warnings.
func changeExclusions(spec *core.ClusterSpec, list []assignment) (notes []string, _ error) {
	use, config := &core.PluginUse{}, map[string]json.RawMessage{}
	if at := slices.IndexFunc(spec.Plugins, savesPower); at >= 0 {
		use = &spec.Plugins[at]
	} else {
		notes = append(notes, "the exclusion is not stored, because no automation suspends nodes: see docs/cloud.md")
	}
	if len(use.Config) > 0 {
		if err := json.Unmarshal(use.Config, &config); err != nil {
			return nil, fmt.Errorf("read the configuration of %s: %w", use.Name, err)
		}
	}
	for _, a := range list {
		x := exclusionOf(a)
		if x == nil {
			return nil, usagef("%.80s cannot be combined with SuspendExcNodes, SuspendExcParts or SuspendExcStates", a.key)
		}
		var old []string
		_ = json.Unmarshal(config[x.setting], &old) // it may be missing
		next, err := x.change(old, a)
		if err != nil {
			return nil, err
		}
		if len(next) == 0 {
			delete(config, x.setting)
		} else {
			config[x.setting], _ = json.Marshal(next) // strings always encode
		}
		if x.setting == "exclude_partitions" && a.sign != "+" {
			notes = append(notes, stillExcluded(use, a, next)...)
		}
	}
	use.Config, _ = json.Marshal(config) // it was decoded from JSON
	return notes, nil
}

// stillExcluded warns of the partitions that an assignment takes out, but whose own idle time is unlimited.
func stillExcluded(use *core.PluginUse, a assignment, next []string) (notes []string) {
	for _, name := range powerConfigOf(use).neverIdle() {
		takenOut := !slices.Contains(next, name) && (a.sign == "" || slices.Contains(a.items(), name))
		if takenOut {
			notes = append(notes, fmt.Sprintf("the nodes of partition %s still stay up: change partition_idle_seconds of %s", name, use.Name))
		}
	}
	return notes
}

func changeExcludedNodes(old []string, a assignment) ([]string, error) {
	if strings.Contains(a.value, ":") {
		return nil, refusal(slurmerr.InvalidNode, "counts in SuspendExcNodes are not supported: set spare_nodes of the automation power")
	}
	given, err := expandLists(a.text())
	before, oldErr := expandLists(old...)
	if err := errors.Join(err, oldErr); err != nil {
		return nil, refusal(slurmerr.InvalidNode, "SuspendExcNodes: %w", err)
	}
	names := a.changed(before, given)
	if len(names) == 0 {
		return nil, nil
	}
	if a.sign == "" {
		return []string{a.text()}, nil
	}
	slices.SortFunc(names, core.CompareHosts)
	return []string{core.FoldHosts(slices.Compact(names))}, nil
}

func expandLists(lists ...string) (all []string, _ error) {
	for _, list := range lists {
		if list == "" {
			continue
		}
		names, err := core.ExpandHosts(list)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, nil
}

func changeExcludedPartitions(old []string, a assignment) ([]string, error) {
	if a.sign == "" {
		return a.items(), nil
	}
	return slices.Compact(slices.Sorted(slices.Values(a.changed(old, a.items())))), nil
}

func changeExcludedStates(old []string, a assignment) ([]string, error) {
	states := a.items()
	for i, state := range states {
		states[i] = map[string]string{"down": "down", "drain": "drained"}[strings.ToLower(state)]
		if states[i] == "" {
			return nil, usagef("SuspendExcStates=%.40s is not supported: use DOWN or DRAIN", state)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(a.changed(old, states)))), nil
}
