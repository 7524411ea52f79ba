package slurmimport

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core"
)

// defaultHookTimeout stands for Slurm's default, which is to wait for a prolog or epilog without limit.
const defaultHookTimeout = time.Hour

// daemons holds the settings that all controllers or all agents share. Zero values keep Rowel's defaults.
type daemons struct {
	controllers []string // host names

	retention, downAfter time.Duration
	mail                 string
	rebootTimeout        time.Duration
	commands             []command
	user                 string // of those commands

	killWait             *time.Duration
	unkillable           time.Duration
	hooks                map[string]string // programs by the key in config.hcl
	hookTimeout          time.Duration
	health               []string
	reboot               []string
	cgroups, isolateGPUs bool
	containers           map[string]cty.Value // the keys of that block; nil: the site has no pyxis
}

func (im *importer) convertDaemons() {
	im.convertControllers()
	im.convertHooks()
	im.reportPrologFlags()
	im.convertCgroups()
	d := &im.daemons
	for key, to := range map[string]*time.Duration{
		"minjobage": &d.retention, "slurmdtimeout": &d.downAfter, "unkillablesteptimeout": &d.unkillable,
	} {
		s := im.take(im.global, key)
		if *to = im.seconds(s); s != nil && *to == 0 {
			im.note(Changed, s, "Rowel cannot turn this off, and uses its default")
		}
	}
	if s := im.take(im.global, "killwait"); s != nil {
		wait := im.seconds(s)
		d.killWait = &wait
	}
	d.mail = im.program(im.take(im.global, "mailprog"))
}

func (im *importer) convertControllers() {
	hosts := []*setting{im.take(im.global, "controlmachine"), im.take(im.global, "backupcontroller")}
	for _, record := range im.records["slurmctldhost"] {
		hosts, im.handled[record[0]] = append(hosts, record[0]), true
	}
	var last *setting
	for _, s := range hosts {
		if s == nil {
			continue
		}
		name, _, hasAddress := strings.Cut(s.Value, "(")
		if hasAddress {
			im.note(Changed, s, "agents connect to the host name, which the controller's certificate has, not the address")
		}
		for _, host := range im.hosts(&setting{Position: s.Position, Key: s.Key, Value: name}) {
			if !slices.Contains(im.daemons.controllers, host) {
				im.daemons.controllers, last = append(im.daemons.controllers, host), s
			}
		}
	}
	if last == nil {
		im.daemons.controllers = []string{"localhost"}
		im.note(Changed, im.all[0], "slurm.conf has no SlurmctldHost, so agent.controllers is localhost")
	}
	if len(im.daemons.controllers) == 2 {
		im.note(Changed, last, "two controllers do not survive the loss of one: add a third to raft.peers and "+
			"agent.controllers")
	}
}

// program returns the path of a program, or "" if Rowel cannot run it.
func (im *importer) program(s *setting) string {
	switch {
	case s == nil:
	case !path.IsAbs(s.Value):
		im.note(Unsupported, s, "Rowel requires an absolute path")
	case strings.ContainsAny(s.Value, "*?["):
		im.note(Unsupported, s, "Rowel runs one program: name a script that runs the matching ones")
	default:
		return s.Value
	}
	return ""
}

func (im *importer) convertHooks() {
	d := &im.daemons
	d.hooks = map[string]string{}
	timeout := im.take(im.global, "prologepilogtimeout")
	d.hookTimeout = cmp.Or(im.seconds(timeout), defaultHookTimeout)
	for _, key := range []string{"prolog", "epilog", "task_prolog", "task_epilog"} {
		s := im.take(im.global, strings.ReplaceAll(key, "_", ""))
		if program := im.program(s); program != "" {
			if d.hooks[key] = program; im.seconds(timeout) == 0 {
				im.note(Changed, s, "may run for %v (hooks.timeout), not without limit", core.Duration(defaultHookTimeout))
			}
			switch key {
			case "prolog":
				im.note(Changed, s, "after a failure the job is held only at its third start; see docs/nodes.md#prolog-and-epilog")
			case "epilog":
				im.note(Changed, s, "does not run on a node where a batch job started no task")
			}
		}
	}
}

func (im *importer) reportPrologFlags() {
	s := im.take(im.global, "prologflags")
	for _, flag := range split(lower(s)) {
		if inList("contain x11 runinjob", flag) { // the others imply Contain
			im.note(Restriction, s, "Contain: pam_slurm_adopt does not know Rowel's jobs. To admit ssh sessions and adopt them "+
				"into jobs, replace it with pam_exec as in docs/ssh.md")
		}
		if flag != "serial" {
			im.note(Changed, s, "Alloc: only salloc runs the prolog on all nodes at once; otherwise it runs before a node's first task")
		}
		switch reason := map[string]string{
			"x11":                "X11: Rowel forwards no displays; use ssh -X to a node of the job",
			"serial":             "Serial: the hooks of different jobs run at the same time; use flock in them",
			"nohold":             "NoHold: salloc waits for the prolog",
			"deferbatch":         "DeferBatch: a batch script waits only for the prolog of its own node",
			"forcerequeueonfail": "ForceRequeueOnFail: a prolog that fails on another node than the first does not requeue the job",
			"runinjob":           "RunInJob: Rowel has no extern step to run the prolog and epilog in",
		}[flag]; {
		case reason != "":
			im.note(Unsupported, s, "%s", reason)
		case !inList("alloc contain", flag):
			im.note(Unsupported, s, "unknown flag %s", flag)
		}
	}
}

// convertCgroups converts cgroup.conf. An agent confines CPUs and memory where it can; if Slurm did, that is required.
func (im *importer) convertCgroups() {
	conf := settings{}
	for _, s := range slices.Concat(im.readOptional(im.CgroupConf, "cgroup.conf")...) {
		conf[s.Name()] = s
	}
	plugin := im.take(im.global, "taskplugin")
	active := strings.Contains(lower(plugin), "cgroup")
	switch {
	case active && len(conf) == 0:
		im.note(Restriction, plugin, "no cgroup.conf beside slurm.conf, so GPUs are not isolated: give it with --cgroup")
	case !active && plugin != nil:
		im.note(Changed, plugin, `Rowel confines jobs with cgroups, unless agent.control_groups is "off"`)
	}
	for _, key := range []string{"ConstrainCores", "ConstrainRAMSpace", "ConstrainSwapSpace"} {
		if name := strings.ToLower(key); active && conf[name] == nil {
			conf[name] = im.unwritten(cmp.Or(im.CgroupConf, im.beside("cgroup.conf")), key, "no")
		}
	}
	for _, key := range []string{"constraincores", "constrainramspace", "constrainswapspace", "constraindevices"} {
		switch s := im.take(conf, key); {
		case s == nil:
		case im.yes(s) && active:
			im.daemons.cgroups = true
			im.daemons.isolateGPUs = im.daemons.isolateGPUs || key == "constraindevices"
		case im.yes(s):
			im.note(Unneeded, s, "has no effect without TaskPlugin=task/cgroup")
		case key != "constraindevices":
			im.note(Changed, s, `Rowel confines CPUs, memory and swap together, unless agent.control_groups is "off"`)
		}
	}
	im.rest(conf, cgroupRules(), Unsupported)
}
