package sharedconf

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// SlurmConfKey names the file that the imported block follows.
const SlurmConfKey = "reconfigure.slurm_conf"

// importedKeys are those that slurm.conf decides. An import's files may have others, which a person has added or which
// come from pyxis. They stay outside of the imported block, where no reconfiguration removes them.
var importedKeys = strings.Fields(`jobs.retention health.down_after health.reboot_timeout mail.program reconfigure.slurm_conf
	command.suspend command.resume command.resume-fail command.health command.reboot command.prolog command.epilog command.export
	agent.cpus agent.memory agent.gres agent.reserved_cpus agent.reserved_memory agent.gpu_vendor agent.gpu_links agent.labels
	agent.private_dirs agent.private_base_dir agent.control_groups agent.isolate_gpus agent.imex_channels
	agent.kill_wait agent.unkillable_timeout
	hooks.prolog hooks.epilog hooks.task_prolog hooks.task_epilog hooks.timeout hooks.at_allocation hooks.serial`)

// IsImported reports whether slurm.conf decides a key.
func IsImported(key string) bool { return slices.Contains(importedKeys, key) }

// hardwareKeys describe particular nodes, and so never apply to a node that the import does not name.
var hardwareKeys = strings.Fields(`agent.cpus agent.memory agent.gres agent.reserved_cpus agent.reserved_memory agent.gpu_vendor
	agent.gpu_links agent.labels agent.isolate_gpus agent.imex_channels`)

// Import is the daemons' files that "rowel import slurm" has written.
type Import struct {
	controller *config.Config
	agents     map[string]*config.Config // by host list
	dynamic    []*config.Config          // for the nodes that slurm.conf does not name
}

// ReadImport parses the files of an import, by name. It ignores any others.
func ReadImport(files map[string][]byte) (Import, error) {
	im := Import{controller: config.Default(), agents: map[string]*config.Config{}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		isAgent := strings.HasPrefix(name, "agent-") && strings.HasSuffix(name, ".hcl")
		if !isAgent && name != slurmimport.ControllerFile {
			continue
		}
		c, err := config.Parse(name, files[name])
		if err != nil {
			return Import{}, err
		}
		switch nodes := slurmimport.NodesOf(files[name]); {
		case !isAgent:
			im.controller = c
		case len(nodes) > 0:
			im.agents[core.FoldHosts(nodes)] = c
		default:
			im.dynamic = append(im.dynamic, c)
		}
	}
	return im, nil
}

func (im Import) lists() []string { return slices.SortedFunc(maps.Keys(im.agents), core.CompareHosts) }

// Replace returns a document with this import in its imported block.
func (im Import) Replace(document string) (string, error) {
	controllers := slices.DeleteFunc(im.controller.Shareable(config.ControllerDaemon), func(key string) bool {
		return !IsImported(key) || hasEnv(im.controller, key)
	})
	const comment = "# From slurm.conf. The next import or reconfiguration replaces this block, and keys outside of it win.\n"
	blocks := section(config.ControllersBlock, entriesOf(im.controller, controllers)) + im.nodeBlocks(IsImported)
	return withImportedBlock(document, format(config.ImportedBlock+" {\n"+comment+blocks+"}"))
}

// AddOthers returns a document with the agents' keys that slurm.conf does not decide, unless some node has such a key.
func (im Import) AddOthers(document string) (string, error) {
	shared, err := config.ParseShared(SourceName, []byte(document))
	if err != nil {
		return "", err
	}
	present := []*config.Config{shared.For(config.AgentDaemon, "")}
	for _, list := range im.lists() {
		present = append(present, shared.For(config.AgentDaemon, hostsOf(list)[0]))
	}
	blocks := im.nodeBlocks(func(key string) bool {
		return !IsImported(key) && !slices.ContainsFunc(present, func(c *config.Config) bool { return c.Sets(key) })
	})
	if blocks == "" {
		return document, nil
	}
	return appendBlock(document, format(blocks)), nil
}

// nodeBlocks returns some of the agents' keys. What all nodes have in common stands once.
func (im Import) nodeBlocks(isWanted func(key string) bool) string {
	wanted := func(keys []string) []string {
		return slices.DeleteFunc(keys, func(key string) bool { return !isWanted(key) })
	}
	general, generalKeys := im.general()
	generalKeys = wanted(generalKeys)
	var text strings.Builder
	text.WriteString(section(nodesHeader(core.AllNodes), entriesOf(general, generalKeys)))
	for _, list := range im.lists() {
		own := im.agents[list]
		keys := slices.Compact(slices.Sorted(slices.Values(append(wanted(own.Shareable(config.AgentDaemon)), generalKeys...))))
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(generalKeys, key) && own.HasSameValue(general, key) })
		text.WriteString(section(nodesHeader(list), entriesOf(own, keys)))
	}
	return text.String()
}

// general returns a file and its keys for every node: all of the only file for dynamic nodes, or else what the files agree on.
func (im Import) general() (*config.Config, []string) {
	if len(im.dynamic) == 1 {
		return im.dynamic[0], im.dynamic[0].Shareable(config.AgentDaemon)
	}
	files := slices.Clone(im.dynamic)
	for _, list := range im.lists() {
		files = append(files, im.agents[list])
	}
	if len(files) == 0 {
		return config.Default(), nil
	}
	return files[0], slices.DeleteFunc(files[0].Shareable(config.AgentDaemon), func(key string) bool {
		differs := func(other *config.Config) bool { return !other.HasSameValue(files[0], key) }
		return slices.Contains(hardwareKeys, key) || slices.ContainsFunc(files, differs)
	})
}

// entriesOf returns the values of some keys. A command that the file lacks is left out.
func entriesOf(c *config.Config, keys []string) (entries []entry) {
	for _, key := range keys {
		if c.Sets(key) || !strings.HasPrefix(key, "command.") {
			entries = append(entries, entryOf(c.Setting(key)))
		}
	}
	return entries
}

// Shadowed returns the import's keys for which some daemon gets another value from a document.
func (im Import) Shadowed(shared *config.Shared) []string {
	found := map[string]bool{}
	compare := func(imported *config.Config, daemon config.Daemon, name string) {
		bySite := shared.SiteFor(daemon, name)
		for _, key := range imported.Shareable(daemon) {
			if IsImported(key) && bySite.Sets(key) && !bySite.HasSameValue(imported, key) {
				found[key] = true
			}
		}
	}
	compare(im.controller, config.ControllerDaemon, "")
	for list, c := range im.agents {
		for _, name := range hostsOf(list) {
			compare(c, config.AgentDaemon, name)
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// hostsOf expands a list that FoldHosts has made.
func hostsOf(list string) []string {
	names, _ := core.ExpandHosts(list)
	return names
}
