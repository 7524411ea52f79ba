package slurmimport

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
	"github.com/rowelhq/rowel/core"
)

// device is a line of gres.conf.
type device struct {
	name, kind, vendor string
	count              uint64
	files              []string // without their directories
	at, fileAt, links  *setting
}

// convertGres adds the types and vendors of gres.conf to the nodes. As in Slurm, slurm.conf decides the counts.
func (im *importer) convertGres() {
	var autoDetect string
	for _, record := range im.readOptional(im.GresConf, "gres.conf", keyword.GresConf()) {
		line := settingsOf(record)
		nodes, names := im.nodes, im.take(line, "nodename")
		if names != nil {
			nodes = nil
			for _, name := range im.hosts(names) {
				if n := im.nodeNamed[name]; n != nil {
					nodes = append(nodes, n)
				}
			}
		}
		if detect := lower(im.take(line, "autodetect")); detect != "" && names == nil {
			autoDetect = detect
		} else if detect != "" {
			for _, n := range nodes {
				n.autoDetect = detect
			}
		}
		if line["name"] != nil {
			im.addDevice(record, line, nodes)
		} else {
			im.rest(line, nil, Unsupported)
		}
	}
	for _, n := range im.nodes {
		im.applyDevices(n)
		if n.gres.Count("gpu") > 0 {
			n.gpuVendor = cmp.Or(n.gpuVendor, vendorOf(cmp.Or(n.autoDetect, autoDetect)))
		}
	}
}

func vendorOf(hint string) string {
	switch {
	case inList("nvml nvidia*", hint):
		return "nvidia"
	case inList("rsmi amd_gpu_env", hint):
		return "amd"
	case inList("oneapi intel_gpu_env", hint):
		return "intel"
	}
	return ""
}

func (im *importer) addDevice(record slurmconf.Record, line settings, nodes []*node) {
	at := im.take(line, "name")
	d := device{at: at, name: lower(at), fileAt: im.take(line, "file")}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.gres.Count(d.name) == 0 })
	if len(nodes) == 0 {
		im.noteAll(Unsupported, record, "no node that this line applies to has an imported Gres=%s in slurm.conf", d.name)
		return
	}
	if s := im.take(line, "type"); s != nil {
		d.kind = s.Value
	}
	if d.fileAt != nil {
		// Paths expand as host names do, once they have no slashes.
		files, err := core.ExpandHosts(strings.NewReplacer("/dev/", "", "/", "_", ":", "_").Replace(d.fileAt.Value))
		if d.files = files; err != nil {
			d.files = []string{path.Base(d.fileAt.Value)}
		}
		d.vendor = vendorOf(d.files[0])
	}
	if flags := line["flags"]; flags != nil && vendorOf(lower(flags)) != "" && len(split(flags.Value)) == 1 {
		d.vendor = vendorOf(lower(im.take(line, "flags")))
	}
	d.links = im.take(line, "links")
	d.count = uint64(max(len(d.files), 1))
	if s := im.take(line, "count"); s != nil {
		var ok bool
		if d.count, ok = scaled(s.Value); !ok {
			im.invalid(s, "a whole number")
		}
	}
	im.rest(line, gresRules(), Unsupported)
	for _, n := range nodes {
		n.devices = append(n.devices, d)
	}
}

func (im *importer) applyDevices(n *node) {
	var gres core.Gres
	for _, item := range n.gres.Items() {
		own, _ := core.ParseGres(gresText(item.Name, item.Type, uint64(item.Count))) // it was parsed before
		var found core.Gres
		var last *setting
		for _, d := range n.devices {
			if d.name != item.Name {
				continue
			}
			last = d.at
			if item.Type == "" || d.kind == "" || strings.EqualFold(d.kind, item.Type) {
				more, _ := core.ParseGres(gresText(d.name, d.kind, d.count)) // an invalid one shows in the count
				found = found.Plus(more)
			}
		}
		switch {
		case last != nil && found.Count(item.Name) != item.Count:
			im.note(Changed, last, "the types or counts differ from Gres=%s in slurm.conf, which is used", n.gresAt.Value)
		case last != nil && item.Type == "":
			own = found
		}
		gres = gres.Plus(own)
	}
	n.gres = gres
	im.convertShards(n)
	im.convertLinks(n)
	im.checkDeviceFiles(n)
}

// checkDeviceFiles reports device files unless they are the first NVIDIA GPUs, which an agent picks by itself.
func (im *importer) checkDeviceFiles(n *node) {
	for _, d := range n.devices {
		if d.name == core.GresShard { // its files are those of GPUs
			continue
		}
		if d.name == "gpu" {
			n.gpuVendor = cmp.Or(n.gpuVendor, d.vendor)
		}
		if slices.ContainsFunc(d.files, func(file string) bool {
			var number uint32
			_, err := fmt.Sscanf(file, "nvidia%d", &number)
			return err != nil || d.name != "gpu" || number >= n.gres.Count("gpu")
		}) {
			im.note(Changed, d.fileAt, "only the count is carried over: an agent offers the first GPUs in PCI bus order, "+
				"and does not tie other resources to device files")
		}
	}
}

func gresText(name, kind string, count uint64) string {
	if kind != "" {
		name += ":" + kind
	}
	return fmt.Sprintf("%s:%d", name, count)
}
