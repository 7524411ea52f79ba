package slurmimport

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// convertJobRules converts the cluster's defaults and limits for requests, except its default memory per CPU or node:
// see keepDefaultMemory.
func (im *importer) convertJobRules() {
	rules := im.sharedJobRules(im.global)
	requeue := true // Slurm's default
	if s := im.take(im.global, "jobrequeue"); s != nil {
		requeue = im.number(s) > 0
	}
	rules.Requeue, rules.MinRunTime = &requeue, im.exemptTime(im.take(im.global, "preemptexempttime"))
	if lower(im.global["selecttype"]) == "select/linear" {
		im.take(im.global, "selecttype")
		rules.WholeNodes = new(true)
	}
	rules.ExclusiveMemory = new(false)
	if im.Dump != "" || im.QOS != "" {
		rules.DenyOnLimit = new(false) // Slurm's default
	}
	if !convertResources(&rules, lower(im.global["selecttypeparameters"])) {
		convertResources(&rules, defaultResources)
	}
	parameters := im.take(im.global, "preemptparameters")
	for _, item := range split(lower(parameters)) {
		if item == "reclaim_licenses" {
			rules.ReclaimLicenses = new(true)
		} else if !inList(unset, item) {
			im.note(Unsupported, parameters, "%s is left out: Rowel preempts as few jobs as it needs, lowest priority first", item)
		}
	}
	if s := im.take(im.global, "maxbatchrequeue"); im.holdsAfterFailedProlog() {
		if rules.MaxFailedStarts = new(uint32(1)); s != nil {
			im.note(Unneeded, s, "the first failed prolog holds a job, unless SchedulerParameters has %s", noHoldOption)
		}
	} else if s != nil {
		asked := im.number(s)
		rules.MaxFailedStarts = new(min(max(asked, 1), math.MaxUint8))
		if *rules.MaxFailedStarts != asked {
			im.note(Changed, s, "imported as %d, the nearest value of jobs.max_failed_starts", *rules.MaxFailedStarts)
		}
	}
	im.spec.Jobs = rules
}

// controllerParameters returns SlurmctldParameters, whose items concern several converters.
func (im *importer) controllerParameters() *setting {
	if im.ctldParameters == nil {
		im.ctldParameters = im.global["slurmctldparameters"]
	}
	return im.ctldParameters
}

// convertLostHardware converts the options that let a node register with less than slurm.conf gives it.
func (im *importer) convertLostHardware() {
	const note = "%s is imported as lost_hardware.%s: Rowel compares a node with its last registration"
	if strings.Contains(lower(im.global["slurmdparameters"]), "config_override") { // Slurm does not need the final s
		im.spec.LostHardware.Drain = new(false)
		im.note(Changed, im.take(im.global, "slurmdparameters"), note, "config_overrides", "drain")
	}
	s := im.controllerParameters()
	for _, item := range split(lower(s)) {
		value, found := strings.CutPrefix(item, "node_reg_mem_percent=")
		if percent, err := strconv.ParseFloat(value, 64); found && err == nil && percent >= 0 && percent <= 100 {
			im.spec.LostHardware.MemoryPercent = new(uint32(100 - percent))
			im.take(im.global, "slurmctldparameters")
			im.note(Changed, s, note, item, "memory_percent")
		} else if found {
			im.note(Unsupported, s, "%s is left out: write a percentage from 0 to 100", item)
		}
	}
}

// defaultResources is what select/cons_tres allocates without SelectTypeParameters.
const defaultResources = "cr_core_memory"

// convertResources converts the item of SelectTypeParameters that says what is allocated, if there is one.
func convertResources(rules *core.JobRules, parameters string) (found bool) {
	for _, item := range split(parameters) {
		if inList(resourceParameters, item) {
			cores, memory := inList("cr_core* cr_socket*", item), strings.HasSuffix(item, "memory")
			rules.WholeCores, rules.CountMemory, rules.DefaultMemory.All, found = &cores, &memory, memory, true
		}
	}
	return found
}

const resourceParameters = "cr_cpu cr_core cr_socket cr_memory cr_cpu_memory cr_core_memory cr_socket_memory"

// sharedJobRules converts the keys that slurm.conf has both for the cluster and for a partition.
func (im *importer) sharedJobRules(line settings) (rules core.JobRules) {
	rules.CPUsPerGPU = im.number(im.take(line, "defcpupergpu"))
	rules.DefaultMemory.PerGPU = im.memory(im.take(line, "defmempergpu"))
	if s := im.take(line, "overtimelimit"); s != nil && slurmattr.Clears(s.Value) {
		rules.OverTimeLimit = new(core.Duration(core.MaxTimeLimit))
	} else if s != nil && lower(s) != "none" {
		if over := im.minutes(s); over > 0 || im.spec.Jobs.OverTimeLimit != nil {
			rules.OverTimeLimit = &over
		}
	}
	perNode := im.take(line, "maxmempernode")
	if rules.MaxMemory.PerCPU = im.memory(im.take(line, "maxmempercpu")); rules.MaxMemory.PerCPU == 0 {
		rules.MaxMemory.PerNode = im.memory(perNode)
	} else if im.memory(perNode) > 0 {
		im.note(Restriction, perNode, "conflicts with MaxMemPerCPU, which is used")
	}
	return rules
}

// graceTime converts a GraceTime, which is in seconds, or with colons as sacctmgr shows it.
func (im *importer) graceTime(s *setting) core.Duration {
	if strings.Contains(lower(s), ":") || lower(s) == "none" || slurmattr.Clears(lower(s)) {
		return im.exemptTime(s)
	}
	return core.Duration(min(time.Duration(im.number(s))*time.Second, core.MaxTimeLimit))
}

// exemptTime converts PreemptExemptTime, which counts seconds.
func (im *importer) exemptTime(s *setting) core.Duration {
	if s == nil || slurmattr.Clears(s.Value) || lower(s) == "none" || strings.Trim(s.Value, "0:-") == "" {
		return 0
	}
	if d, err := notation.ParseTimeLimit(s.Value); err == nil {
		return core.Duration(d.Truncate(time.Second))
	}
	return im.minutes(s)
}

func (im *importer) partitionJobRules(p *partition, line settings, defaults partitionDefaults) {
	p.Jobs = im.sharedJobRules(line)
	if im.yes(im.take(line, "exclusiveuser")) {
		p.Jobs.ExclusiveUser = new(true)
	}
	im.convertOversubscribe(&p.Jobs, im.take(line, "oversubscribe", "shared"))
	perCPU, perNode := im.take(line, "defmempercpu"), im.take(line, "defmempernode")
	if im.memory(perCPU) == 0 && im.memory(perNode) == 0 {
		perCPU, perNode = defaults.memPerCPU, defaults.memPerNode
	}
	if p.MemPerCPU = im.memory(perCPU); p.MemPerCPU == 0 {
		p.Jobs.DefaultMemory.PerNode = im.memory(perNode)
	} else if im.memory(perNode) > 0 {
		im.note(Changed, perNode, "conflicts with DefMemPerCPU, which is used")
	}
	rules := im.spec.JobRulesOf(&p.Partition)
	standard, most := max(rules.DefaultMemory.PerCPU, rules.DefaultMemory.PerNode), rules.MaxMemory
	switch {
	case most.PerNode > 0 && standard > most.PerNode:
		im.note(Changed, cmp.Or(perCPU, perNode), "exceeds MaxMemPerNode of partition %s, which is used instead", p.Name)
		p.MemPerCPU, p.Jobs.DefaultMemory.PerNode = 0, most.PerNode
	case !rules.CountsMemory() && im.memoryLimit != nil:
		im.note(Restriction, p.at, "does not count memory, so memory limits such as that of %s apply only to the "+
			"request of a single job", im.memoryLimit.Position)
	case standard == 0 && most.PerCPU+most.PerNode > 0:
		im.note(Changed, p.at, "has no default memory, so a job that asks for none gets the maximum")
	}
}

// keepDefaultMemory makes the default memory of slurm.conf the cluster's too, for partitions that are created later.
func (im *importer) keepDefaultMemory(defaults partitionDefaults) {
	rules := &im.spec.Jobs
	standard := core.MemoryRule{PerCPU: im.memory(defaults.memPerCPU), PerGPU: rules.DefaultMemory.PerGPU}
	if standard.PerCPU == 0 {
		standard.PerNode = im.memory(defaults.memPerNode)
	}
	amount, most := standard.PerCPU+standard.PerNode, rules.MaxMemory.PerNode
	if amount > 0 && (most == 0 || amount <= most) {
		rules.DefaultMemory = standard
	}
}

// convertOversubscribe converts a partition's OverSubscribe.
func (im *importer) convertOversubscribe(rules *core.JobRules, s *setting) {
	mode, count, counted := strings.Cut(lower(s), ":")
	jobs, err := strconv.ParseUint(count, 10, 15)
	if !counted {
		jobs, err = 4, nil // Slurm's default
	}
	switch {
	case s == nil || mode == "no" && !counted:
	case mode == "exclusive" && !counted:
		rules.WholeNodes = new(true)
	case mode != "yes" && mode != "force" || err != nil:
		im.note(Restriction, s, "not carried over: write NO, EXCLUSIVE, YES[:COUNT] or FORCE[:COUNT]")
	case jobs <= 1:
	case im.spec.Jobs.GivesWholeNodes():
		im.note(Restriction, s, "not carried over: jobs that get whole nodes start only on idle ones")
	default:
		rules.Oversubscribe = core.Oversubscribe{Jobs: uint32(jobs), Force: mode == "force"}
	}
}
