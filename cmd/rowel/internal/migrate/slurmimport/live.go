package slurmimport

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

// Live is what a running Slurm reports. It takes precedence over slurm.conf, because scontrol changes it at run time.
type Live struct {
	PartitionsHidden bool // by PrivateData, so those of slurm.conf stand

	Settings                    slurmlive.Settings
	Nodes, Partitions, Licenses []slurmlive.Record

	// Texts has the descriptions that the dump and the table of QOS cannot hold, by TextKey.
	Texts map[string]string

	Amend func(*core.ClusterSpec) // called before the files are written
}

// TextKey names a text of Live, as in TextKey("account", "physics", "descr").
func TextKey(kind, name, key string) string { return strings.ToLower(kind + " " + name + " " + key) }

// shownPartitionKeys has the keys that "scontrol show partition" prints, each with the values that mean "not set".
func shownPartitionKeys() map[string]string {
	keys := map[string]string{}
	for _, key := range slurmattr.PartitionKeys {
		if name := strings.ToLower(key.Name); !inList("partitionname nodes totalcpus totalnodes selecttypeparameters jobdefaults tres", name) {
			keys[name] = key.Zero
		}
	}
	maps.Copy(keys, map[string]string{ // where Slurm has another default, or a key that Rowel does not show
		"priorityjobfactor": "1", "prioritytier": "1", "disablerootjobs": "", "preemptmode": "", "defmempercpu": "unlimited",
		"maxmempercpu": "unlimited", "maxcpuspersocket": "unlimited", "exclusivetopo": "no", "priority": "", "shared": "",
		"defcpupergpu": "", "defmempergpu": "",
	})
	return keys
}

func (im *importer) liveSetting(command string, index int, key, value string) *setting {
	s := &setting{Position: slurmconf.Position{File: "scontrol show " + command, Line: index + 1}, Key: key, Value: value}
	im.register(slurmconf.Record{s})
	return s
}

// useLiveSettings takes the settings that scontrol can change, and the priority weights, which differ from an edited file
// until Slurm reads it.
func (im *importer) useLiveSettings() {
	for key := range strings.FieldsSeq("SuspendExcNodes SuspendExcParts SuspendExcStates PriorityWeightAge PriorityWeightFairshare " +
		"PriorityWeightJobSize PriorityWeightPartition PriorityWeightQOS") {
		name := strings.ToLower(key)
		value, written := im.Live.Settings[name], im.global[name]
		if value == "" || strings.EqualFold(value, cmp.Or(lower(written), "0")) {
			continue
		}
		if written != nil {
			im.note(Changed, written, "the running Slurm has %s, which is used", value)
		}
		im.global[name] = im.liveSetting("config", 0, key, value)
	}
}

// addLiveNodes adds a line for the nodes that slurm.conf lacks, which have registered themselves or were created by scontrol.
func (im *importer) addLiveNodes() {
	known := map[string]bool{}
	for _, record := range im.records["nodename"] {
		names, _ := core.ExpandHosts(record[0].Value) // convertNodes reports an invalid list
		for _, name := range names {
			known[name] = true
		}
	}
	for i, n := range im.Live.Nodes {
		if known[n.Name()] || n.Get("CPUTot") == "" {
			continue
		}
		boards, _ := strconv.Atoi(n.Get("Boards"))
		sockets, _ := strconv.Atoi(n.Get("Sockets"))
		var record slurmconf.Record
		for pair := range slices.Chunk([]string{ // with all keys, so that none comes from a DEFAULT line
			"NodeName", n.Name(), "CPUs", n.Get("CPUTot"), "Boards", n.Get("Boards"), "Sockets", strconv.Itoa(sockets / max(boards, 1)),
			"CoresPerSocket", n.Get("CoresPerSocket"), "ThreadsPerCore", n.Get("ThreadsPerCore"), "RealMemory", n.Get("RealMemory"),
			"MemSpecLimit", n.Get("MemSpecLimit"), "CoreSpecCount", n.Get("CoreSpecCount"), "TmpDisk", n.Get("TmpDisk"),
			"Gres", n.Gres(), "Features", n.Get("AvailableFeatures"), "Weight", n.Get("Weight"), "State", "",
		}, 2) {
			record = append(record, im.liveSetting("node", i, pair[0], pair[1]))
		}
		if strings.Contains(n.Get("State"), "CLOUD") {
			record[len(record)-1].Value = "CLOUD"
		}
		im.records["nodename"] = append(im.records["nodename"], record)
	}
}

// updateLiveNodes takes the features and weights that scontrol has changed, and reports other differences.
func (im *importer) updateLiveNodes() {
	for i, live := range im.Live.Nodes {
		n := im.nodeNamed[live.Name()]
		if n == nil {
			continue
		}
		n.first = firstState{} // the move brings the present one
		take := func(key string) *setting {
			s := im.liveSetting("node", i, key, live.Get(key))
			im.handled[s] = true
			return s
		}
		features, weight := im.features(take("AvailableFeatures")), im.number(take("Weight"))
		if !slices.Equal(slices.Sorted(slices.Values(features)), slices.Sorted(slices.Values(n.features))) ||
			max(weight, 1) != max(n.weight, 1) {
			n.features, n.weight = features, weight
		}
		const remedy = "node %s has this in the running Slurm, but its agent's file follows slurm.conf: correct one of them"
		if s := take("RealMemory"); n.memory > 0 && im.memory(s) != n.memory {
			im.note(Restriction, s, remedy, n.name)
		}
		s := take("Gres")
		s.Value = live.Gres()
		if gres, err := core.ParseGres(s.Value); err == nil && gres.Count(core.GresGPU) != n.gres.Count(core.GresGPU) {
			im.note(Restriction, s, remedy, n.name)
		}
	}
}

// useLivePartitions replaces the partitions of slurm.conf by the running ones. It keeps the settings that scontrol does not
// show, and those that are unchanged, so that their notes name their lines.
func (im *importer) useLivePartitions() {
	if im.Live.PartitionsHidden {
		return
	}
	written := map[string]settings{}
	for first, line := range im.withDefaults(im.records["partitionname"]) {
		if written[first.Value] == nil {
			written[first.Value] = maps.Clone(line)
			written[first.Value]["partitionname"] = first
		}
	}
	im.records["partitionname"] = nil
	sets := im.nodeSets()
	for i, live := range im.Live.Partitions {
		line := written[live.Name()]
		delete(written, live.Name())
		if line == nil {
			line = settings{"partitionname": im.liveSetting("partition", i, "PartitionName", live.Name())}
		}
		im.overlayPartition(line, live, i)
		nodes, _ := core.ExpandHosts(live.Get("Nodes")) // partitionNodes reports an invalid list
		if slices.Sort(nodes); !slices.Equal(im.nodeList(line["nodes"], sets), nodes) {
			im.take(line, "nodes")
			line["nodes"] = im.liveSetting("partition", i, "Nodes", live.Get("Nodes"))
		}
		record := slurmconf.Record{im.take(line, "partitionname")}
		for _, key := range slices.Sorted(maps.Keys(line)) {
			record = append(record, line[key])
		}
		im.records["partitionname"] = append(im.records["partitionname"], record)
	}
	for _, line := range written {
		first := im.take(line, "partitionname")
		for _, s := range line {
			im.handled[s] = true
		}
		im.note(Changed, first, "left out: the running Slurm has no such partition")
	}
}

func (im *importer) overlayPartition(line settings, live slurmlive.Record, index int) {
	shown := map[string]slurmlive.Field{}
	add := func(key, value string) { shown[strings.ToLower(key)] = slurmlive.Field{Key: key, Value: value} }
	for _, f := range live {
		add(f.Key, live.Get(f.Key))
	}
	for _, item := range live.List("JobDefaults") {
		key, value, _ := strings.Cut(item, "=")
		add(key, value)
	}
	switch live.Get("Exclusive") { // since 26.05
	case "NODE":
		add("OverSubscribe", "EXCLUSIVE")
	case "USER":
		add("ExclusiveUser", "YES")
	case "TOPO":
		add("ExclusiveTopo", "YES")
	}
	// These two show the cluster's value where the partition has none.
	for key, usual := range map[string]string{"preemptmode": "off", "disablerootjobs": "no"} {
		if sameItems(shown[key].Value, cmp.Or(lower(im.global[key]), usual)) {
			delete(shown, key)
		}
	}
	keys := shownPartitionKeys()
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		f := shown[key]
		if strings.EqualFold(f.Value, lower(line[key])) {
			continue
		}
		if im.take(line, key); f.Value != "" && !strings.EqualFold(f.Value, keys[key]) {
			line[key] = im.liveSetting("partition", index, f.Key, f.Value)
		}
	}
}

func sameItems(a, b string) bool {
	items := func(text string) []string { return slices.Sorted(slices.Values(split(strings.ToLower(text)))) }
	return slices.Equal(items(a), items(b))
}

// addLiveLicenses adds the licenses that slurmdbd serves.
func (im *importer) addLiveLicenses() {
	for i, license := range im.Live.Licenses {
		if license.Get("Remote") == "yes" {
			s := im.liveSetting("licenses", i, "LicenseName", license.Name()+":"+license.Get("Total"))
			im.note(Changed, s, "imported as a local license with this count")
			im.convertLicenses(s)
		}
	}
}

// restoreTexts puts the descriptions into the records of accounts and QOS.
func (im *importer) restoreTexts(records []slurmconf.Record) {
	for _, record := range records {
		for _, s := range record[1:] {
			key := strings.Replace(s.Name(), "description", "descr", 1)
			if text, found := im.Live.Texts[TextKey(record[0].Key, record[0].Value, key)]; found {
				s.Value = text
			}
		}
	}
}
