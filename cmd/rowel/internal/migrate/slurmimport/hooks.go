package slurmimport

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// defaultHookTimeout stands for Slurm's default, which is to wait for a prolog or epilog without limit.
const defaultHookTimeout = time.Hour

// hooks is the agents' hooks block.
type hooks struct {
	programs             map[string][]string // by the key in config.hcl
	timeout              time.Duration
	limits               map[string]time.Duration // of "prolog" and "epilog"
	atAllocation, serial bool
}

func (im *importer) convertHooks() {
	h := &im.daemons.hooks
	h.programs, h.limits = map[string][]string{}, map[string]time.Duration{}
	both := im.take(im.global, "prologepilogtimeout")
	general := both
	for _, key := range []string{"prolog", "epilog"} {
		s := im.take(im.global, key+"timeout")
		h.limits[key] = cmp.Or(im.seconds(cmp.Or(s, general)), defaultHookTimeout)
		if h.timeout = max(h.timeout, cmp.Or(im.seconds(cmp.Or(s, both)), defaultHookTimeout)); s != nil {
			im.note(Changed, s, "hooks.timeout applies to all hooks, and is the longer of PrologTimeout and EpilogTimeout")
			both = cmp.Or(both, s)
		}
	}
	im.convertPrologFlags()
	for _, key := range []string{"prolog", "epilog", "task_prolog", "task_epilog"} {
		name := strings.ReplaceAll(key, "_", "")
		for _, s := range append(slices.Concat(im.records[name]...), im.take(im.global, name)) {
			if s == nil {
				continue
			}
			if im.handled[s] = true; s.Value == "" {
				continue
			}
			program := s.Value
			if !path.IsAbs(program) {
				program = absolute(im.beside(program))
				im.note(Changed, s, "imported as %s, which must exist on the nodes", program)
			}
			h.programs[key] = append(h.programs[key], program)
			if im.seconds(both) == 0 {
				im.note(Changed, s, "may run for %v (hooks.timeout), not without limit", core.Duration(defaultHookTimeout))
			}
			if key == "epilog" && !h.atAllocation {
				im.note(Changed, s, "does not run on a node where a batch job started no task, unless you set hooks.at_allocation")
			}
		}
	}
}

// convertControllerHooks converts PrologSlurmctld and EpilogSlurmctld, of which each line adds a program.
func (im *importer) convertControllerHooks() {
	prolog := core.PluginUse{
		Name: "prolog", Version: prologVersion, Grants: []string{abi.GrantHoldStart, "action:requeue", "action:cancel", "command:prolog"},
	}
	epilog := core.PluginUse{Name: "epilog", Version: epilogVersion, Grants: []string{"command:epilog"}}
	im.convertControllerHook(prolog, "the automation prolog runs it on the leader, and again after a failover. "+
		"The job is RUNNING meanwhile, not CONFIGURING")
	im.convertControllerHook(epilog, "the automation epilog runs it on the leader, and again after a failover. "+
		"The job's end and its dependent jobs do not wait for it")
}

func (im *importer) convertControllerHook(automation core.PluginUse, difference string) {
	name := automation.Name
	var programs []string
	var first *setting
	for _, s := range slices.Concat(im.records[name+"slurmctld"]...) {
		im.handled[s] = true
		switch {
		case s.Value == "":
		case im.program(s) != "":
			programs, first = append(programs, s.Value), cmp.Or(first, s)
		case name == "prolog":
			im.note(Restriction, s, "not run, so it stops no job")
		}
	}
	if first == nil {
		return
	}
	im.spec.Plugins = append(im.spec.Plugins, automation)
	argv := append([]string{"/usr/bin/env", "rowel", "slurmctld-hook", name}, programs...)
	im.addLimitedCommand(name, first, im.daemons.hooks.limits[name], argv)
	im.note(Changed, first, "%s", difference)
}

func (im *importer) convertPrologFlags() {
	h, s := &im.daemons.hooks, im.take(im.global, "prologflags")
	for _, flag := range split(lower(s)) {
		if inList("contain x11 runinjob", flag) { // the others imply Contain
			im.note(Restriction, s, "Contain: pam_slurm_adopt does not know Rowel's jobs. To admit ssh sessions and adopt them "+
				"into jobs, replace it with pam_exec as in docs/ssh.md")
		}
		h.serial = h.serial || flag == "serial"
		h.atAllocation = h.atAllocation || inList("alloc contain x11 runinjob deferbatch forcerequeueonfail", flag)
		switch reason := map[string]string{
			"nohold":             "NoHold: salloc waits for the prolog",
			"deferbatch":         "DeferBatch: a batch script waits only for the prolog of its own node",
			"forcerequeueonfail": "ForceRequeueOnFail: a failed prolog does not requeue a job with --no-requeue",
			"runinjob":           "RunInJob: Rowel has no extern step to run the prolog and epilog in",
		}[flag]; {
		case reason != "":
			im.note(Unsupported, s, "%s", reason)
		case !inList("alloc contain serial x11", flag):
			im.note(Unsupported, s, "unknown flag %s", flag)
		}
	}
}

// holdsAfterFailedProlog reports whether the site has a prolog, whose first failure holds the job.
func (im *importer) holdsAfterFailedProlog() bool {
	return len(im.daemons.hooks.programs["prolog"]) > 0 &&
		!slices.Contains(split(lower(im.global["schedulerparameters"])), noHoldOption)
}

const noHoldOption = "nohold_on_prolog_fail"

func (h *hooks) write(top body) {
	if len(h.programs) == 0 {
		return
	}
	block := top.block("hooks")
	for _, key := range []string{"epilog", "prolog", "task_epilog", "task_prolog"} {
		if list := h.programs[key]; len(list) == 1 {
			block.text(key, list[0])
		} else if len(list) > 1 {
			block.list(key, list)
		}
	}
	block.duration("timeout", h.timeout)
	if h.atAllocation {
		block.SetAttributeValue("at_allocation", cty.True)
	}
	if h.serial {
		block.SetAttributeValue("serial", cty.True)
	}
}

// resourceLimits are the names that PropagateResourceLimits takes.
const resourceLimits = "AS CORE CPU DATA FSIZE MEMLOCK NOFILE NPROC RSS STACK"

// convertResourceLimits converts PropagateResourceLimitsExcept or, like Slurm only without it, PropagateResourceLimits.
func (im *importer) convertResourceLimits() {
	except := im.take(im.global, "propagateresourcelimitsexcept")
	s := except
	if s == nil {
		s = im.take(im.global, "propagateresourcelimits")
	}
	delete(im.global, "propagateresourcelimits")
	named := strings.Fields(strings.NewReplacer(",", " ", "RLIMIT_", "").Replace(strings.ToUpper(cmp.Or(lower(s), "all"))))
	for _, name := range named {
		if !inList(resourceLimits+" ALL NONE", name) {
			im.invalid(s, "ALL, NONE, or any of "+resourceLimits)
		}
	}
	all := strings.Fields(resourceLimits)
	passed := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return (slices.Contains(named, name) || slices.Contains(named, "ALL")) == (except != nil)
	})
	if len(passed) == len(all) {
		passed = []string{"ALL"}
	}
	im.spec.Slurm.PropagateLimits = cmp.Or(strings.Join(passed, ","), "NONE")
}
