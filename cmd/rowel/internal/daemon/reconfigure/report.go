package reconfigure

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// maxPrinted bounds the settings, and the groups of nodes, that one reconfiguration prints. The log has them all.
const maxPrinted = 10

const filesPage = "docs/reconfigure.md#settings-of-agents-and-controllers"

// report returns the notes for the caller, and adds them to the next memory, so that each is printed once.
func (p *pass) report(next *memory, logger hclog.Logger) []string {
	reported := setOf(p.last.Reported)
	isNew := func(identity string) bool {
		digest := digestOf(identity)
		old := reported[digest]
		reported[digest], next.Reported = true, append(next.Reported, digest)
		return !old
	}
	settings := slices.DeleteFunc(p.once, func(note string) bool { return !isNew(note) })
	for _, n := range p.result.Notes {
		written := n.Line > 0 || n.Key == "AccountingStorageEnforce" // the one default that can open a cluster
		if written && n.Kind != slurmimport.Unneeded && isNew(strings.ToLower(n.Key)+"="+n.Value+": "+n.Reason) {
			n.Reason = slurmimport.Reword(n.Reason)
			settings = append(settings, view.Printable(n.String()))
		}
	}
	next.Files = map[string]string{}
	for _, file := range p.result.Files {
		if file.Nodes != "" || file.Name == slurmimport.ControllerFile {
			next.Files[file.Nodes] = string(file.Contents)
		}
	}
	var notes []string
	for _, group := range [][]string{copyNotes(p.copy, p.copies), p.always, p.controllerNotes(next), p.agentNotes(next), settings} {
		for _, note := range group {
			logger.Warn("slurm.conf did not carry over unchanged", "detail", note)
		}
		notes = append(notes, group[:min(len(group), maxPrinted)]...)
		if len(group) > maxPrinted {
			notes = append(notes, fmt.Sprintf("%d more are in the log of %s", len(group)-maxPrinted, p.copy.GetController()))
		}
	}
	return notes
}

// parsed returns an imported configuration. One that is absent, or that this release cannot read, has the defaults.
func parsed(text string) *config.Config {
	if c, err := config.Parse("", []byte(text)); err == nil {
		return c
	}
	return config.Default()
}

// controllerNotes names the keys that slurm.conf has changed, and that this controller's file does not have yet.
func (p *pass) controllerNotes(next *memory) []string {
	was, wanted := parsed(p.last.Files[""]), parsed(next.Files[""])
	differing := p.own.Changes(wanted)
	keys := slices.DeleteFunc(was.Changes(wanted), func(key string) bool {
		setUp := key == "cluster" || key == "api.listen" || strings.HasPrefix(key, "tls.") // by rowel init
		firstPeers := key == "raft.peers" && len(p.last.Applied) == 0
		isApplied := !slices.Contains(differing, key) || !p.shared.leavesOut(key)
		isListedBelow := key == "command"
		return setUp || firstPeers || isApplied || isListedBelow
	})
	for _, command := range wanted.Commands {
		same := func(other config.Command) bool { return reflect.DeepEqual(command, other) }
		if !p.shared.isUsed() && !slices.ContainsFunc(was.Commands, same) && !slices.ContainsFunc(p.own.Commands, same) {
			keys = append(keys, fmt.Sprintf("command %q", command.Name))
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("not applied: update %s in the controllers' files; see %s", strings.Join(keys, ", "), filesPage)}
}

// reachesAgents reports whether the shared settings carry a key's change. They have all commands of an import.
func (p *pass) reachesAgents(key string) bool {
	return !p.shared.leavesOut(key) || (key == "command" && p.shared.isUsed())
}

// agentNotes names the keys that slurm.conf has changed for nodes that have registered.
func (p *pass) agentNotes(next *memory) (notes []string) {
	before := map[string]*config.Config{}
	for list, text := range p.last.Files {
		c := parsed(text)
		for _, name := range hosts(list) {
			before[name] = c
		}
	}
	registered := map[string]bool{core.AllNodes: true} // that is the list of the file for dynamic nodes
	for _, node := range p.nodes {
		registered[node.Name] = !node.RegisteredAt.IsZero()
	}
	nodesByKeys := map[string][]string{}
	for list, text := range next.Files {
		wanted, changes := parsed(text), map[*config.Config]string{}
		for _, name := range hosts(list) {
			was := before[name]
			if was == nil || !registered[name] {
				continue
			}
			if _, compared := changes[was]; !compared {
				changes[was] = strings.Join(slices.DeleteFunc(was.Changes(wanted), p.reachesAgents), ", ")
			}
			nodesByKeys[changes[was]] = append(nodesByKeys[changes[was]], name)
		}
	}
	delete(nodesByKeys, "")
	for _, keys := range slices.Sorted(maps.Keys(nodesByKeys)) {
		nodes := core.FoldHosts(nodesByKeys[keys])
		if slices.Contains(nodesByKeys[keys], core.AllNodes) {
			nodes = "all nodes"
		}
		notes = append(notes, fmt.Sprintf("not applied: update %s in the agents' files on %.200s; see %s", keys, nodes, filesPage))
	}
	return notes
}
