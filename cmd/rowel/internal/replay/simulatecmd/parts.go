package simulatecmd

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
	"github.com/rowelhq/rowel/sdk/abi"
)

// sideParts describes everything of a side but its specification. Equal parts give equal replays.
type sideParts struct {
	plugins map[string]string // the plugins and feeds, by their roles
	nodes   map[string]string // by name
}

// loadedPlugin is what a loader knows of a plugin beyond its manifest.
type loadedPlugin struct {
	checksum string // of its module; empty: it is native code
	settings plugin.Settings
}

func checksumOf(content []byte) string { return fmt.Sprintf("%.6x", sha256.Sum256(content)) }

func (l *policyLoader) describe(p interface{ Manifest() abi.Manifest }) string {
	loaded, _ := p.(*plugin.Plugin)
	details, text := l.details[loaded], p.Manifest().Name+" "+p.Manifest().Version
	if details.checksum != "" {
		text += " (module " + details.checksum + ")"
	}
	if len(details.settings.Config) > 0 {
		text += " with " + string(core.CanonicalJSON(details.settings.Config))
	}
	return text
}

func describeAll[P interface{ Manifest() abi.Manifest }](l *policyLoader, plugins []P) string {
	var texts []string
	for _, p := range plugins {
		texts = append(texts, l.describe(p))
	}
	return strings.Join(texts, "; ")
}

// partsOf describes a configuration that the loader has made.
func (l *policyLoader) partsOf(config *simulation.Config) sideParts {
	parts := sideParts{nodes: map[string]string{}, plugins: map[string]string{
		"Policy":           l.describe(config.Policy),
		"Scheduling rules": describeAll(l, config.Gates),
		"Admission rules":  describeAll(l, config.Admissions),
		"Automations":      describeAll(l, config.Automations),
	}}
	for partition, policy := range config.PartitionPolicies {
		parts.plugins["Policy of the partition "+partition] = l.describe(policy)
	}
	for name, content := range config.Feeds {
		parts.plugins["Feed "+name] = fmt.Sprintf("%d bytes (%s)", len(content), checksumOf(content))
	}
	number := 0
	for _, group := range config.Nodes {
		for range group.Count {
			var identity simulation.Identity
			if number < len(config.Identities) {
				identity = config.Identities[number]
			}
			number++
			parts.nodes[cmp.Or(identity.Name, fmt.Sprintf("n%06d", number))] = describeNode(group.Capacity, identity.Labels)
		}
	}
	return parts
}

func describeNode(capacity core.Resources, labels map[string]string) string {
	words := []string{fmt.Sprintf("%d CPUs", capacity.CPUs), fmt.Sprintf("%d MiB", capacity.MemoryMiB), string(capacity.Gres), string(capacity.Shards)}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		words = append(words, key+"="+labels[key])
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), ", ")
}

// isNative reports whether a configuration's cycles call no WebAssembly.
func (l *policyLoader) isNative(config *simulation.Config) bool {
	called := slices.Concat([]*plugin.Plugin{config.Policy}, config.Gates, slices.Collect(maps.Values(config.PartitionPolicies)))
	return !slices.ContainsFunc(called, func(p *plugin.Plugin) bool { return l.details[p].checksum != "" })
}

// changesTo lists the differences of another side.
func (p sideParts) changesTo(other sideParts) (changes []string) {
	wording := func(before, after string) string {
		return cmp.Or(after, "none") + " instead of " + cmp.Or(before, "none")
	}
	for _, role := range changedKeys(p.plugins, other.plugins) {
		changes = append(changes, role+": "+wording(p.plugins[role], other.plugins[role]))
	}
	alike := map[string][]string{}
	for _, name := range changedKeys(p.nodes, other.nodes) {
		change := wording(p.nodes[name], other.nodes[name])
		alike[change] = append(alike[change], name)
	}
	for _, change := range slices.Sorted(maps.Keys(alike)) {
		changes = append(changes, "Nodes "+core.FoldHosts(slices.SortedFunc(slices.Values(alike[change]), core.CompareHosts))+": "+change)
	}
	return changes
}

// changedKeys returns those whose values differ, sorted.
func changedKeys(before, after map[string]string) []string {
	all := maps.Clone(before)
	maps.Copy(all, after)
	maps.DeleteFunc(all, func(key, _ string) bool { return before[key] == after[key] })
	return slices.Sorted(maps.Keys(all))
}
