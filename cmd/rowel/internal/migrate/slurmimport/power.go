package slurmimport

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
	"github.com/rowelhq/rowel/core"
)

// Slurm's defaults, in seconds.
const (
	defaultSuspendTimeout = 30
	defaultResumeTimeout  = 60
)

// Slurm's defaults and its limit, in nodes a minute.
const (
	defaultSuspendRate = 60
	defaultResumeRate  = 300
	maxPowerRate       = 60_000
)

const (
	never           = -1          // as a SuspendTime
	maxPowerSeconds = 365 * 86400 // of the schema of "power"
	maxSpareNodes   = 100_000     // likewise

	resumeFailCommand = "resume-fail"
)

// powerConfig is the configuration of the automation "power".
type powerConfig struct {
	Idle        int64            `json:"idle_seconds"`
	IdleIn      map[string]int64 `json:"partition_idle_seconds,omitempty"`
	Suspend     int64            `json:"suspend_seconds"`
	Resume      int64            `json:"resume_seconds"`
	Exclude     []string         `json:"exclude_nodes,omitempty"`
	ExcludeIn   []string         `json:"exclude_partitions,omitempty"`
	DownOnIdle  []string         `json:"power_down_on_idle,omitempty"`
	SuspendRate uint32           `json:"suspend_per_minute,omitempty"`
	ResumeRate  uint32           `json:"resume_per_minute,omitempty"`
	States      []string         `json:"exclude_states,omitempty"`
	Undrain     bool             `json:"idle_on_suspend,omitempty"`
	Spare       int64            `json:"spare_nodes,omitempty"`
	OnFailure   string           `json:"failure_command,omitempty"`
}

// powerTimes are the settings of the cluster or of a partition.
type powerTimes struct {
	partition             string
	idle, suspend, resume *setting
	downOnIdle            *setting
}

func (im *importer) takePowerTimes(partition string, line settings) powerTimes {
	times := powerTimes{
		partition: partition, idle: im.take(line, "suspendtime"),
		suspend: im.take(line, "suspendtimeout"), resume: im.take(line, "resumetimeout"),
	}
	if partition != "" {
		times.downOnIdle = im.take(line, "powerdownonidle")
	}
	return times
}

func (im *importer) powerRate(s *setting, fallback uint32) uint32 {
	if s == nil {
		return fallback
	}
	return min(im.number(s), maxPowerRate)
}

// powerSeconds returns a time, or never. Slurm accepts any text as a SuspendTime, so none stops the import.
func (im *importer) powerSeconds(s *setting, fallback int64) int64 {
	if s == nil {
		return fallback
	}
	n, err := strconv.ParseInt(s.Value, 10, 64)
	switch {
	case slurmattr.Clears(s.Value) || lower(s) == "none" || err == nil && n < 0:
		return never
	case err != nil:
		im.note(Unsupported, s, "left out: expected a number of seconds, or INFINITE")
		return fallback
	case n > maxPowerSeconds:
		im.note(Changed, s, "shortened to a year")
	}
	return min(n, maxPowerSeconds)
}

// timeout returns the longest value of a time-out, because Rowel has one for all partitions.
func (im *importer) timeout(global *setting, fallback int64, of func(powerTimes) *setting) int64 {
	seconds := func(s *setting) int64 {
		if n := im.powerSeconds(s, fallback); n != never {
			return cmp.Or(n, fallback)
		}
		return maxPowerSeconds
	}
	longest := seconds(global)
	for _, p := range im.partitionPower {
		if s := of(p); s != nil {
			longest = max(longest, seconds(s))
			im.note(Changed, s, "the longest %s of the cluster and its partitions applies to all nodes", s.Key)
		}
	}
	return longest
}

// convertPower converts power saving and reboots.
func (im *importer) convertPower() {
	times := im.takePowerTimes("", im.global)
	config := powerConfig{
		Idle: im.powerSeconds(times.idle, never), IdleIn: map[string]int64{},
		Suspend: im.timeout(times.suspend, defaultSuspendTimeout, func(p powerTimes) *setting { return p.suspend }),
		Resume:  im.timeout(times.resume, defaultResumeTimeout, func(p powerTimes) *setting { return p.resume }),
	}
	if im.convertReboot() || times.resume != nil {
		im.daemons.rebootTimeout = time.Duration(config.Resume) * time.Second
	}
	suspend, resume := im.take(im.global, "suspendprogram"), im.take(im.global, "resumeprogram")
	failure := im.take(im.global, "resumefailprogram")
	nodes, partitions := im.take(im.global, "suspendexcnodes"), im.take(im.global, "suspendexcparts")
	states := im.take(im.global, "suspendexcstates")
	suspendRate, resumeRate := im.take(im.global, "suspendrate"), im.take(im.global, "resumerate")
	config.SuspendRate, config.ResumeRate = im.powerRate(suspendRate, defaultSuspendRate), im.powerRate(resumeRate, defaultResumeRate)
	all, enabled := []*setting{suspend, resume, failure, nodes, partitions, states, times.suspend, suspendRate, resumeRate}, false
	for _, p := range append(im.partitionPower, times) {
		if inList("yes up true 1", lower(p.downOnIdle)) {
			all, config.DownOnIdle = append(all, p.downOnIdle), append(config.DownOnIdle, p.partition)
		}
		if im.powerSeconds(p.idle, never) != never {
			all, enabled = append(all, p.idle), true
		}
	}
	leaveOut := func(kind Kind, reason string) {
		im.noteAll(kind, slices.DeleteFunc(all, func(s *setting) bool { return s == nil }), "%s", reason)
	}
	if !enabled || suspend == nil || resume == nil {
		leaveOut(Unneeded, "has no effect: power saving requires SuspendTime, SuspendProgram and ResumeProgram")
		return
	}
	if im.program(suspend) == "" || im.program(resume) == "" {
		leaveOut(Unsupported, "power saving is left out, because Rowel cannot run SuspendProgram or ResumeProgram")
		return
	}
	grants := []string{"action:power", "action:drain", "action:resume", "command:suspend", "command:resume"}
	if im.program(failure) != "" {
		config.OnFailure, grants = resumeFailCommand, append(grants, "command:"+resumeFailCommand)
	}
	im.excludePartitions(&config, partitions)
	im.excludeNodes(&config, nodes)
	im.excludeStates(&config, states)
	if s := im.controllerParameters(); slices.Contains(split(lower(s)), "idle_on_node_suspend") {
		config.Undrain = true
		im.take(im.global, "slurmctldparameters")
		im.note(Changed, s, "idle_on_node_suspend is imported as idle_on_suspend of the automation power")
	}
	if !im.useIfSmall(core.PluginUse{Name: "power", Version: powerVersion, Grants: grants}, config) {
		leaveOut(Unsupported, "power saving is left out: too many nodes are excluded; exclude their partitions instead")
		return
	}
	limit := time.Duration(max(config.Suspend, config.Resume)) * time.Second
	im.addCommand("suspend", suspend, limit, suspend.Value)
	im.addCommand("resume", resume, limit, resume.Value)
	if config.OnFailure != "" {
		im.addCommand(resumeFailCommand, failure, limit, failure.Value)
	}
	im.note(Changed, resume, "a job stays pending until its nodes are up, and a node that misses ResumeTimeout is drained and "+
		"powered down. The controller's unit restricts the programs: see docs/cloud.md")
}

// excludeStates converts SuspendExcStates.
func (im *importer) excludeStates(config *powerConfig, s *setting) {
	for _, state := range split(lower(s)) {
		switch state {
		case "down", "not_responding":
			config.States = append(config.States, "down")
		case "drain", "drained", "draining", "fail", "failing":
			config.States = append(config.States, "drained")
		default:
			im.note(Unsupported, s, "%s is left out: the automation power can exclude only nodes that are down or drained", state)
		}
	}
	slices.Sort(config.States)
	config.States = slices.Compact(config.States)
}

func (im *importer) excludePartitions(config *powerConfig, s *setting) {
	var known []string
	for _, p := range im.partitionPower {
		known = append(known, p.partition)
		if p.idle != nil {
			config.IdleIn[p.partition] = im.powerSeconds(p.idle, config.Idle)
		}
	}
	if s == nil {
		return
	}
	for _, name := range split(s.Value) {
		if slices.Contains(known, name) {
			config.ExcludeIn = append(config.ExcludeIn, name)
		} else {
			im.note(Unneeded, s, "%s is not an imported partition", name)
			im.refuse(s, "%s: unknown partition %.80q: %s", s.Key, name, keyword.Remedy(name, known))
		}
	}
}

// excludeNodes converts SuspendExcNodes, in which a count applies to all the nodes since the last one.
func (im *importer) excludeNodes(config *powerConfig, s *setting) {
	s = im.withoutFunctions(s)
	if s == nil {
		return
	}
	parts := strings.Split(s.Value, ":")
	list := parts[0]
	for _, part := range parts[1:] {
		count, rest, _ := strings.Cut(part, ",")
		n, _ := strconv.ParseUint(count, 10, 32)
		config.Spare, list = min(config.Spare+int64(n), maxSpareNodes), rest
	}
	if len(parts) > 1 {
		im.note(Changed, s, "the counts keep %d idle nodes up anywhere in the cluster, not in their own sets", config.Spare)
	}
	if list == "" {
		return
	}
	names, err := core.ExpandHosts(strings.Join(split(list), ","))
	if err != nil {
		im.note(Restriction, s, "its nodes are not excluded from power saving: %v", err)
		im.refuse(s, "invalid %s: %v", s.Key, err)
	}
	sets, excluded := im.nodeSets(), []string(nil)
	im.checkExcludedNodes(s, list, sets)
	for _, name := range names {
		if members, isSet := sets[name]; isSet {
			excluded = append(excluded, members...)
		} else {
			excluded = append(excluded, name)
		}
	}
	if len(excluded) > 0 {
		config.Exclude = []string{core.FoldHosts(excluded)}
	}
}

// checkExcludedNodes refuses an item of the list that protects no node. A range may have gaps, and a dynamic node needs no line.
func (im *importer) checkExcludedNodes(s *setting, list string, sets map[string][]string) {
	if im.hasDynamicNodes() {
		return
	}
	isKnown := func(name string) bool {
		_, isSet := sets[name]
		return isSet || im.nodeNamed[name] != nil
	}
	for _, item := range regexp.MustCompile(`([^, \t\[]|\[[^\]]*\])+`).FindAllString(list, -1) {
		if names, err := core.ExpandHosts(item); err == nil && !slices.ContainsFunc(names, isKnown) {
			im.refuse(s, "%s: unknown node or node set %.80q: %s", s.Key, item, keyword.Remedy(item, slices.Collect(maps.Keys(sets))))
		}
	}
}

// convertReboot converts RebootProgram, which slurmd runs through the shell, and reports whether there is one.
func (im *importer) convertReboot() bool {
	s := im.take(im.global, "rebootprogram")
	if s == nil {
		return false
	}
	argv, parameters := strings.Fields(s.Value), im.controllerParameters()
	switch options := split(lower(parameters)); {
	case !path.IsAbs(s.Value):
		im.note(Unsupported, s, "Rowel requires an absolute path")
		return false
	case slices.Contains(options, "reboot_from_controller"):
		im.take(im.global, "slurmctldparameters")
		im.note(Changed, parameters, "reboot_from_controller is imported as the controllers' command reboot")
		im.addCommand(core.RebootCommand, s, 0, argv...)
		im.note(Changed, s, "runs once for each node, and gets no features as a second argument")
	case strings.ContainsAny(s.Value, "|&;<>()$`\\\"'*?[#~"):
		im.daemons.reboot = []string{"/bin/sh", "-c", s.Value}
	default:
		im.daemons.reboot = argv
	}
	if im.daemons.health != nil {
		im.note(Changed, s, `as in Slurm, a node that fails its health check is only drained. To requeue its jobs and reboot it, `+
			`run "rowel plugin activate heal --grant action:drain --grant action:resume --grant action:reboot --grant `+
			`action:requeue --grant action:check --grant action:blame", then "rowel export" to keep it in the specification`)
	}
	return true
}

// convertCloudNodes declares the nodes with State=CLOUD. It follows gres.conf, which can make a line's nodes differ.
func (im *importer) convertCloudNodes() {
	for rest := im.nodes; len(rest) > 0; {
		n, names := rest[0], []string(nil)
		for ; len(rest) > 0 && rest[0].cloudLine == n.cloudLine && rest[0].hardware == n.hardware; rest = rest[1:] {
			names = append(names, rest[0].name)
		}
		if n.cloudLine == nil {
			continue
		}
		if n.memory == 0 {
			im.note(Changed, n.cloudLine, "has no RealMemory, so each node offers 1 MiB until it first registers: set cloud.memory_mib")
		}
		im.spec.Nodes = append(im.spec.Nodes,
			core.NodeSpec{Nodes: core.FoldHosts(names), Features: n.features, Weight: n.weight, Cloud: n.size()})
	}
}
