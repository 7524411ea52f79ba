package slurmimport

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// The names of two files that every import writes.
const (
	SpecFile       = "spec.hcl"
	ControllerFile = "controller.hcl"

	raftPort = 6821
	tlsDir   = "/etc/rowel/tls/" // as in docs/deployment.md
)

const nodesHeader = "# For the nodes "

// NodesOf returns the nodes that an agent's file is for. One for dynamic nodes has none.
func NodesOf(file []byte) []string {
	_, rest, _ := strings.Cut(string(file), nodesHeader)
	line, _, _ := strings.Cut(rest, "\n")
	nodes, _ := core.ExpandHosts(strings.TrimSpace(line))
	return nodes
}

// files returns the files to write, each checked by the parser that will read it.
func (im *importer) files() ([]File, error) {
	if _, err := wire.FromClusterSpec(&im.spec); err != nil {
		return nil, fmt.Errorf("%s exceeds what Rowel accepts: %w; remove unused associations, or move limits from users to "+
			"their accounts", cmp.Or(im.Dump, im.SlurmConf), err)
	}
	spec := config.FormatSpec(&im.spec)
	if _, err := config.ParseSpec(SpecFile, spec); err != nil && im.Cluster == nil { // only that has the accounts
		return nil, fmt.Errorf("%s exceeds what Rowel accepts:\n%w", im.SlurmConf, err)
	}
	configs := []File{{Name: ControllerFile, Contents: im.controllerConfig()}}
	var order []hardware
	groups := map[hardware][]string{}
	for _, n := range im.nodes {
		if groups[n.hardware] == nil {
			order = append(order, n.hardware)
		}
		groups[n.hardware] = append(groups[n.hardware], n.name)
	}
	for _, h := range order {
		nodes := core.FoldHosts(groups[h]) // node names cannot end a comment or leave a directory
		configs = append(configs, File{
			Name: "agent-" + groups[h][0] + ".hcl", Nodes: nodes,
			Contents: append([]byte(nodesHeader+nodes+"\n"), im.agentConfig(&h)...),
		})
	}
	configs = append(configs, im.dynamicFiles()...)
	for _, file := range configs {
		if _, err := config.Parse(file.Name, file.Contents); err != nil {
			return nil, fmt.Errorf("%s exceeds what Rowel accepts:\n%w", im.SlurmConf, err)
		}
	}
	return append([]File{{Name: SpecFile, Contents: spec}}, configs...), nil
}

// body writes HCL attributes, and leaves out those with a zero value.
type body struct{ *hclwrite.Body }

func (b body) block(name string, labels ...string) body {
	b.AppendNewline()
	return body{b.AppendNewBlock(name, labels).Body()}
}

func (b body) text(name, value string) {
	if value != "" {
		b.SetAttributeValue(name, cty.StringVal(value))
	}
}

func (b body) duration(name string, d time.Duration) {
	if d > 0 {
		b.text(name, core.Duration(d).String())
	}
}

func (b body) size(name string, mib uint64) {
	if mib > 0 {
		b.text(name, (config.Size(mib) * config.MiB).String())
	}
}

func (b body) list(name string, items []string) {
	values := make([]cty.Value, len(items))
	for i, item := range items {
		values[i] = cty.StringVal(item)
	}
	b.SetAttributeValue(name, cty.TupleVal(values))
}

func (b body) addresses(name string, hosts []string, port int) {
	var list []cty.Value
	for _, host := range hosts {
		list = append(list, cty.StringVal(net.JoinHostPort(host, strconv.Itoa(port))))
	}
	b.SetAttributeValue(name, cty.TupleVal(list))
}

// newConfig starts the configuration of a daemon.
func (im *importer) newConfig() (*hclwrite.File, body) {
	file := hclwrite.NewEmptyFile()
	top := body{file.Body()}
	top.text("cluster", im.spec.Slurm.Name())
	tls := top.block("tls")
	tls.text("ca", tlsDir+"ca.pem")
	tls.text("cert", tlsDir+"own.pem")
	tls.text("key", tlsDir+"own.key")
	return file, top
}

func (im *importer) controllerConfig() []byte {
	d := &im.daemons
	file, top := im.newConfig()
	top.block("api").text("listen", ":"+strconv.Itoa(im.Port))
	if len(d.controllers) > 1 {
		top.block("raft").addresses("peers", d.controllers, raftPort)
	}
	if d.retention > 0 {
		top.block("jobs").duration("retention", d.retention)
	}
	if d.downAfter > 0 || d.rebootTimeout > 0 {
		health := top.block("health")
		health.duration("down_after", d.downAfter)
		health.duration("reboot_timeout", d.rebootTimeout)
	}
	if d.mail != "" {
		top.block("mail").text("program", d.mail)
	}
	if im.KeepSource {
		top.block("reconfigure").text("slurm_conf", absolute(im.SlurmConf))
	}
	for _, c := range d.commands {
		top.command(c)
	}
	return file.Bytes()
}

func (im *importer) agentConfig(h *hardware) []byte {
	d := &im.daemons
	file, top := im.newConfig()
	agent := top.block("agent")
	agent.addresses("controllers", d.controllers, im.Port)
	agent.text("spool_dir", "/var/lib/rowel-agent") // apart from a controller on the same machine, as in the package
	h.write(agent)
	if d.cgroups {
		agent.text("control_groups", config.GroupsRequired)
	} else if d.withoutCgroups {
		agent.text("control_groups", config.GroupsAuto)
	}
	if (d.isolateGPUs || d.openGPUs) && (h.gres.Count("gpu") > 0 || h.cpus == 0) {
		agent.SetAttributeValue("isolate_gpus", cty.BoolVal(d.isolateGPUs))
	}
	if d.imexChannels > 0 && (h.gres.Count("gpu") > 0 || h.cpus == 0) {
		agent.SetAttributeValue("imex_channels", cty.NumberUIntVal(d.imexChannels))
	}
	if d.killWait != nil {
		agent.text("kill_wait", core.Duration(*d.killWait).String())
	}
	agent.duration("unkillable_timeout", d.unkillable)
	d.hooks.write(top)
	if d.containers != nil {
		containers := top.block("containers")
		for _, key := range slices.Sorted(maps.Keys(d.containers)) {
			containers.SetAttributeValue(key, d.containers[key])
		}
	}
	if d.health != nil {
		top.command(command{name: healthCommand, argv: d.health})
	}
	if d.reboot != nil {
		top.command(command{name: core.RebootCommand, argv: d.reboot})
	}
	return file.Bytes()
}

func (h *hardware) write(agent body) {
	agent.SetAttributeValue("cpus", cty.NumberUIntVal(uint64(h.cpus)))
	agent.size("memory", h.memory)
	agent.text("reserved_cpus", h.reservedCPUs)
	agent.size("reserved_memory", h.reservedMemory)
	if h.cpus > 0 {
		agent.text("gres", cmp.Or(string(h.gres), "none")) // Slurm offers no GPU that slurm.conf does not list
	}
	agent.text("gpu_vendor", h.gpuVendor)
	if h.gpuLinks != "" {
		agent.list("gpu_links", strings.Fields(h.gpuLinks))
	}
	h.private.write(agent)
	labels := map[string]cty.Value{}
	for name, value := range h.labels() {
		labels[name] = cty.StringVal(value)
	}
	if len(labels) > 0 {
		agent.SetAttributeValue("labels", cty.ObjectVal(labels))
	}
}
