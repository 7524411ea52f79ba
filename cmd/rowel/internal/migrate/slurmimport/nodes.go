package slurmimport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// maxNodes is the most that one host list can name.
const maxNodes = 1 << 16

type node struct {
	name string
	hardware
	features   []string
	weight     uint32
	first      firstState
	cloudLine  *setting // its NodeName, if it has State=CLOUD
	gresAt     *setting // Gres in slurm.conf
	devices    []device // from gres.conf
	autoDetect string
}

// hardware is the part of an agent's configuration that differs between nodes. Equal values share a file.
type hardware struct {
	cpus                    uint32 // 0: a dynamic node
	feature                 string // of a dynamic node
	sockets, cores, threads uint32 // 0: left to the agent to detect
	memory, reservedMemory  uint64
	tmp                     uint64
	reservedCPUs            string
	gres                    core.Gres
	gpuVendor               string
	gpuLinks                string // the rows of agent.gpu_links, separated by spaces
	private                 privateDirs
}

func (im *importer) convertNodes() {
	for first, line := range im.withDefaults(im.records["nodename"]) {
		names := im.hosts(first)
		if len(im.nodes)+len(names) > maxNodes {
			im.fail(first.Errorf("too many nodes: the limit is %d", maxNodes))
			return
		}
		if s := im.take(line, "nodehostname"); s != nil && !slices.Equal(im.hosts(s), names) {
			im.note(Changed, s, "an agent is named after its host: set name in its configuration to the NodeName")
		}
		shared := node{hardware: im.hardware(line), gresAt: im.take(line, "gres")}
		shared.gres = im.nodeGres(shared.gresAt)
		shared.features = im.features(im.take(line, "features"))
		shared.weight = im.number(im.take(line, "weight"))
		if lower(line["state"]) == "cloud" {
			im.take(line, "state")
			shared.cloudLine = first
		}
		shared.first = im.takeFirstState(line, "")
		if s := im.take(line, "topology"); s != nil {
			im.topologyKeys.nodes = append(im.topologyKeys.nodes, topologyKey{names: slices.Clone(names), at: s})
		}
		im.rest(line, nodeRules(), Unsupported)

		for _, name := range names {
			if im.nodeNamed[name] != nil {
				im.note(Changed, first, "nodes that an earlier line defines keep the settings of that line")
				continue
			}
			n := shared
			n.name, im.nodeNamed[name], im.nodes = name, &n, append(im.nodes, &n)
		}
	}
	im.convertDownNodes()
	for _, record := range im.records["frontendname"] {
		im.noteAll(Restriction, record, "Rowel has no front-end nodes, and does not apply their access rules")
	}
}

func (im *importer) hardware(line settings) (h hardware) {
	count := im.take(line, "cpus", "procs")
	sockets, boards := im.take(line, "socketsperboard", "sockets"), im.number(im.take(line, "boards"))
	if h.sockets = im.number(sockets); sockets != nil && sockets.Name() == "socketsperboard" { // Sockets is the total
		h.sockets *= max(boards, 1)
	}
	h.cores, h.threads = im.number(im.take(line, "corespersocket")), im.number(im.take(line, "threadspercore"))
	cores := uint64(max(h.sockets, 1)) * uint64(max(h.cores, 1))
	threads := min(cores, core.MaxCPUsPerTask+1) * uint64(max(h.threads, 1))
	cpus := cmp.Or(uint64(im.number(count)), threads)
	switch {
	case h.sockets == 0 || h.cores == 0 || cpus == threads || cpus == uint64(h.sockets):
	case cpus == cores:
		h.threads = 1 // Slurm then schedules cores, not threads
	case count != nil:
		cpus = threads
		im.note(Changed, count, "is not the number of sockets, cores or threads; as in Slurm, the threads count: %d", cpus)
	}
	h.cpus = uint32(min(cpus, core.MaxCPUsPerTask+1)) // the check of the agent's file refuses the excess
	im.reserveCPUs(&h, line)

	h.memory, h.tmp = im.memory(im.take(line, "realmemory")), im.memory(im.take(line, "tmpdisk"))
	if s := im.take(line, "memspeclimit"); s != nil {
		if h.reservedMemory = im.memory(s); h.reservedMemory > 0 && h.reservedMemory >= h.memory {
			im.invalid(s, "less than RealMemory")
		}
	}
	return h
}

// reserveCPUs takes the cores that are kept for the system out of those that a node offers.
func (im *importer) reserveCPUs(h *hardware, line settings) {
	threads, reserved := max(h.threads, 1), uint64(0)
	s := im.take(line, "cpuspeclist")
	if s != nil {
		ids, err := core.ParseCPUList(s.Value)
		if err != nil {
			im.invalid(s, "a list such as 0-1,8")
		}
		for i := range ids {
			ids[i] /= threads
		}
		h.reservedCPUs, reserved = s.Value, uint64(len(slices.Compact(ids)))*uint64(threads)
		im.note(Changed, s, "these are Slurm's CPU numbers, and agent.reserved_cpus takes the kernel's: check them")
	} else if s = im.take(line, "corespeccount"); im.number(s) > 0 {
		reserved = uint64(im.number(s)) * uint64(threads)
		im.note(Changed, s, "the node offers that many fewer cores; set agent.reserved_cpus to choose which")
	}
	if reserved >= uint64(h.cpus) {
		im.invalid(s, "fewer CPUs than the node has")
		return
	}
	h.cpus -= uint32(reserved)
}

func (im *importer) features(s *setting) []string {
	if s == nil {
		return nil
	}
	return slices.DeleteFunc(split(s.Value), func(feature string) bool {
		_, err := core.ParseConstraint(feature)
		valid := err == nil && !strings.ContainsAny(feature, "&|*()[]")
		if !valid {
			im.note(Unsupported, s, "feature %q is left out: a feature has up to 64 ASCII characters, without quotes and &|*()[]!", feature)
		}
		return !valid
	})
}

// nodeGres converts a list of NAME[:TYPE][:no_consume][:COUNT].
func (im *importer) nodeGres(s *setting) (all core.Gres) {
	if s == nil {
		return ""
	}
	for _, item := range split(s.Value) {
		parts, count := strings.Split(item, ":"), uint64(1)
		if n, ok := scaled(parts[len(parts)-1]); ok && len(parts) > 1 {
			parts, count = parts[:len(parts)-1], n
		}
		parts[0] = strings.ToLower(parts[0])
		gres, err := core.ParseGres(fmt.Sprintf("%s:%d", strings.Join(parts, ":"), count))
		switch {
		case parts[0] == "mps":
			im.note(Unsupported, s, "%s is left out: Rowel allocates whole GPUs, MIG instances or shards", parts[0])
		case strings.EqualFold(parts[len(parts)-1], "no_consume"):
			im.note(Unsupported, s, "%s is left out: use a feature for a resource that jobs do not consume", parts[0])
		case err != nil:
			im.note(Unsupported, s, "%s is left out: %v", parts[0], err)
		default:
			all = all.Plus(gres)
		}
	}
	return all
}

// labels returns the agent's labels that override what it would detect.
func (h *hardware) labels() map[string]string {
	labels := map[string]string{}
	if name, value, _ := strings.Cut(h.feature, "="); name != "" {
		labels[name] = value
	}
	for name, value := range map[string]uint64{
		core.LabelSockets: uint64(h.sockets), core.LabelCores: uint64(h.cores), core.LabelThreads: uint64(h.threads),
		core.LabelTmp: h.tmp,
	} {
		if value > 0 {
			labels[name] = strconv.FormatUint(value, 10)
		}
	}
	return labels
}

// nodeSets returns the nodes of each NodeSet line.
func (im *importer) nodeSets() map[string][]string {
	sets := map[string][]string{}
	for _, record := range im.records["nodeset"] {
		line := settingsOf(record)
		name := im.take(line, "nodeset")
		if name == nil {
			im.invalid(record[0], "a name")
			continue
		}
		members := im.nodeList(im.take(line, "nodes"), sets)
		if feature := im.take(line, "features"); feature != nil {
			if slices.Contains(im.features(feature), feature.Value) {
				im.setFeatures[name.Value] = feature
			}
			for _, n := range im.nodes {
				if slices.Contains(n.features, feature.Value) {
					members = append(members, n.name)
				}
			}
		}
		sets[name.Value] = members
		im.rest(line, nil, Unsupported)
	}
	return sets
}

// nodeList expands a list of nodes, node sets and ALL.
func (im *importer) nodeList(s *setting, sets map[string][]string) (names []string) {
	for _, name := range im.hosts(im.withoutFunctions(s)) {
		members, isSet := sets[name]
		switch {
		case isSet:
			names = append(names, members...)
		case strings.EqualFold(name, "all"):
			for _, n := range im.nodes {
				names = append(names, n.name)
			}
		default:
			if im.nodeNamed[name] == nil {
				im.note(Changed, s, "names nodes that no NodeName line defines; they have no agent configuration")
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
