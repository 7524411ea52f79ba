package slurmimport

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/namespaceyaml"
	"github.com/rowelhq/rowel/core/config"
)

// privateDirs are the agent's keys for a job's private directories. The zero value has none.
type privateDirs struct {
	entries string // of agent.private_dirs, one on each line
	base    string
}

func (p privateDirs) write(agent body) {
	if p.entries != "" {
		agent.list("private_dirs", strings.Split(p.entries, "\n"))
		agent.text("private_base_dir", p.base)
	}
}

// namespaceConf is a line of job_container.conf, or a set of options in namespace.yaml.
type namespaceConf struct {
	nodes   []string // nil: all
	options settings // by lower-case key without underscores
	dirs    []settings
}

func namespaceRules() []rule {
	return []rule{
		{Unneeded, "shared", "", "a job always sees the node's later mounts, such as those of autofs"},
		{Changed, "entirestepinns", unset, "a batch job's input and output files are opened outside its private directories"},
		{Restriction, "initscript clonensscript clonensepilog", "", "not run: move its work to hooks.prolog or hooks.epilog, " +
			"which run outside the job's mount namespace"},
		{Unneeded, "clonensscriptwait clonensepilogwait", "", "hooks.timeout applies to the prolog and epilog"},
		{Restriction, "clonensflags", "clone_newns", "jobs get a mount namespace, but share the node's processes and user IDs"},
		{Unsupported, "usernsscript", "", "jobs get no user namespace"},
		{Unneeded, "disablebpftoken", "", "jobs get no user namespace"},
	}
}

// convertPrivateDirs converts job_container/tmpfs and its successors namespace/tmpfs and namespace/linux.
func (im *importer) convertPrivateDirs() {
	plugin := im.take(im.global, "namespacetype", "jobcontainertype")
	var confs []namespaceConf
	var file string
	switch name := path.Base(lower(plugin)); {
	case plugin == nil || inList("none (null)", name):
		return
	case name == "tmpfs":
		file = "job_container.conf"
		confs = im.readJobContainerConf()
	case name == "linux":
		file = "namespace.yaml"
		confs = im.readNamespaceYAML()
	default:
		im.note(Restriction, plugin, "unknown plugin, so jobs share /tmp and /dev/shm: set agent.private_dirs")
		return
	}
	if len(confs) == 0 {
		im.note(Restriction, plugin, "%s is missing or empty, so all agents get a private /tmp and /dev/shm in their "+
			"tmp_dir: set agent.private_dirs and private_base_dir", file)
		confs = []namespaceConf{{options: settings{"basepath": {}}}}
	}
	im.daemons.dynamicPrivate = im.assignPrivateDirs(confs)
	im.note(Changed, plugin, "imported as agent.private_dirs. Adopted ssh sessions require pam_namespace (docs/ssh.md)")
}

// assignPrivateDirs gives each node the options for all nodes, overridden by its own. It returns the former.
func (im *importer) assignPrivateDirs(confs []namespaceConf) privateDirs {
	common := namespaceConf{options: settings{}}
	for _, conf := range confs {
		if conf.nodes == nil {
			common = common.with(conf)
		}
	}
	own := map[string]namespaceConf{}
	for _, conf := range confs {
		for _, name := range conf.nodes {
			if _, found := own[name]; !found {
				own[name] = common
			}
			own[name] = own[name].with(conf)
		}
	}
	ofAll := im.privateDirsOf(common)
	for _, n := range im.nodes {
		n.private = ofAll
		if conf, found := own[n.name]; found {
			n.private = im.privateDirsOf(conf)
		}
	}
	return ofAll
}

func (c namespaceConf) with(later namespaceConf) namespaceConf {
	c.options = maps.Clone(c.options)
	maps.Copy(c.options, later.options)
	if later.dirs != nil || later.options["dirs"] != nil {
		c.dirs = later.dirs
	}
	return c
}

func (im *importer) privateDirsOf(conf namespaceConf) privateDirs {
	options := maps.Clone(conf.options)
	base := options["basepath"]
	if base == nil {
		return privateDirs{}
	}
	if im.take(options, "basepath"); lower(base) == "none" {
		return privateDirs{}
	}
	if base.Value != "" && !path.IsAbs(base.Value) {
		im.invalid(base, "an absolute path or none")
	}
	if !im.yes(im.take(options, "autobasepath")) && base.Value != "" {
		im.note(Changed, base, "an agent creates this directory if it is missing: start it after the disk is mounted")
	}
	var entries []string
	for _, dir := range conf.dirs {
		entries = append(entries, im.privateDirEntry(maps.Clone(dir), base)...)
	}
	if conf.dirs == nil {
		list := cmp.Or(im.take(options, "dirs"), &setting{Value: "/tmp,/dev/shm"})
		for _, dir := range split(list.Value) {
			entries = append(entries, im.checkedEntry(list, dir, nil)...)
		}
	}
	delete(options, "dirs")
	im.rest(options, namespaceRules(), Unsupported)
	return privateDirs{entries: strings.Join(slices.Compact(entries), "\n"), base: base.Value}
}

// privateDirEntry converts an element of dir_confs to at most one entry.
func (im *importer) privateDirEntry(dir settings, base *setting) []string {
	at, flags, ownBase := im.take(dir, "path"), im.take(dir, "options"), im.take(dir, "basepath")
	inMemory := im.yes(im.take(dir, "tmpfs")) || path.Clean(at.Value) == "/dev/shm"
	im.rest(dir, nil, Unsupported)
	var options []string
	if inMemory {
		options = []string{"tmpfs"}
	} else if ownBase != nil && ownBase.Value != base.Value {
		im.note(Changed, ownBase, "an agent keeps all private directories in one private_base_dir")
	}
	for _, option := range split(lower(flags)) {
		if inList("noexec nosuid nodev", option) || (inMemory && strings.HasPrefix(option, "size=")) {
			options = append(options, option)
		} else if option != "mode=1777" {
			im.note(Restriction, flags, "%s is left out: Rowel has noexec, nosuid, nodev, and the size of a tmpfs", option)
		}
	}
	return im.checkedEntry(at, at.Value, options)
}

// checkedEntry returns an entry of agent.private_dirs, or none if an agent would not take it.
func (im *importer) checkedEntry(at *setting, dir string, options []string) []string {
	if strings.ContainsAny(dir, "%:\n") {
		im.note(Restriction, at, "%.80s is not private: Rowel's paths have no patterns and no colon", dir)
		return nil
	}
	entry := strings.TrimSuffix(path.Clean(dir)+":"+strings.Join(options, ","), ":")
	if _, err := config.ParsePrivateDir(entry); err != nil {
		im.fail(at.Errorf("invalid %s: %w", at.Key, err))
	}
	return []string{entry}
}

// optionsOf indexes settings so that AutoBasePath and auto_base_path have one key.
func optionsOf(record []*setting) settings {
	options := settings{}
	for _, s := range record {
		options[strings.ReplaceAll(s.Name(), "_", "")] = s
	}
	return options
}

func (im *importer) readJobContainerConf() (confs []namespaceConf) {
	for _, record := range im.readOptional("", "job_container.conf", keyword.JobContainerConf()) {
		conf := namespaceConf{options: optionsOf(record)}
		if names := im.take(conf.options, "nodename"); names != nil {
			conf.nodes = append([]string{}, im.hosts(names)...)
		}
		confs = append(confs, conf)
	}
	return confs
}

func (im *importer) readNamespaceYAML() (confs []namespaceConf) {
	file := im.beside("namespace.yaml")
	im.read[absolute(file)] = true
	all, err := namespaceyaml.Read(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		im.fail(err)
	}
	syntax := keyword.NamespaceYAML()
	for _, read := range all {
		im.checkSpelling(syntax, read.Options)
		im.checkSpelling(syntax, read.Dirs...)
		im.register(read.Options)
		im.register(read.Dirs...)
		conf := namespaceConf{options: optionsOf(read.Options)}
		if read.Nodes != nil {
			conf.nodes = append([]string{}, im.hosts(read.Nodes)...)
		}
		for _, dir := range read.Dirs {
			conf.dirs = append(conf.dirs, optionsOf(dir))
		}
		confs = append(confs, conf)
	}
	return confs
}
