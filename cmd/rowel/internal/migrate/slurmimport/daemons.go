package slurmimport

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
)

// daemons holds the settings that all controllers or all agents share. Zero values keep Rowel's defaults.
type daemons struct {
	controllers []string // host names

	retention, downAfter time.Duration
	mail                 string
	rebootTimeout        time.Duration
	commands             []command

	killWait                 *time.Duration
	unkillable               time.Duration
	hooks                    hooks
	health                   []string
	reboot                   []string
	cgroups, isolateGPUs     bool // Slurm's files ask for these
	withoutCgroups, openGPUs bool // they decline them
	imexChannels             uint64
	dynamicPrivate           privateDirs          // of nodes that slurm.conf does not list
	containers               map[string]cty.Value // the keys of that block; nil: the site has no pyxis
}

func (im *importer) convertDaemons() {
	im.convertControllers()
	im.reportScripts()
	im.convertHooks()
	im.convertResourceLimits()
	im.convertCgroups()
	im.convertPrivateDirs()
	im.convertIMEX()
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

// convertCgroups converts cgroup.conf. An agent confines CPUs and memory where it can; if Slurm did, that is required.
func (im *importer) convertCgroups() {
	conf := settings{}
	for _, s := range slices.Concat(im.readOptional(im.CgroupConf, "cgroup.conf", keyword.CgroupConf())...) {
		conf[s.Name()] = s
	}
	plugin := im.take(im.global, "taskplugin")
	active := strings.Contains(lower(plugin), "cgroup")
	switch {
	case active && len(conf) == 0:
		im.note(Restriction, plugin, "no cgroup.conf beside slurm.conf, so cgroups are not required: give it with --cgroup")
	case !active && plugin != nil:
		im.daemons.withoutCgroups = plugin.Line > 0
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
		case key == "constraindevices":
			im.daemons.openGPUs = true
		default:
			im.note(Changed, s, `Rowel confines CPUs, memory and swap together, unless agent.control_groups is "off"`)
		}
	}
	im.rest(conf, cgroupRules(), Unsupported)
}
