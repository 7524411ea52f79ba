package main

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/sdk/abi"
)

// This file restores what Slurm's commands would have sent, where Rowel's have normalized or completed a request.

// optionTexts are fields that repeat the text of an option.
var optionTexts = map[string]string{
	"acctg_freq": "acctg-freq", "array_inx": "array", "batch_features": "batch", "burst_buffer": "bb", "clusters": "clusters",
	"container": "container", "dependency": "dependency", "extra": "extra", "licenses": "licenses", "mcs_label": "mcs-label",
	"network": "network", "req_nodes": "nodelist", "tres_bind": "tres-bind",
}

// optionNumbers are fields that repeat the number of an option.
var optionNumbers = map[string]string{
	"core_spec": "core-spec", "thread_spec": "thread-spec", "ntasks_per_core": "ntasks-per-core",
	"ntasks_per_gpu": "ntasks-per-gpu", "ntasks_per_tres": "ntasks-per-gpu",
}

// option returns the text of an option, or "".
func (d *descriptor) option(name string) string {
	value, _ := d.request.Option(name)
	return value
}

// hasOption reports whether the submitter gave one of these options.
func (d *descriptor) hasOption(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, given := d.request.Option(name)
		return given
	})
}

// restoreSent fills in d.sent for a new job.
func (d *descriptor) restoreSent() {
	d.sent = map[string]lua.LValue{"contiguous": oneIf(d.Contiguous), "immediate": oneIf(d.option("immediate") == "1")}
	for field, name := range optionTexts {
		if text := d.option(name); text != "" {
			d.sent[field] = lua.LString(text)
		}
	}
	for field, name := range optionNumbers {
		if n, err := strconv.ParseUint(d.option(name), 10, 16); err == nil {
			d.sent[field] = lua.LNumber(n)
		}
	}
	if d.hasOption("reboot") {
		d.sent["reboot"] = lua.LNumber(1)
	}
	if seconds, ok := parseSeconds(d.option("delay-boot")); ok {
		d.sent["delay_boot"] = lua.LNumber(seconds)
	}
	if slices.Contains(strings.Split(strings.ToUpper(d.option("mail-type")), ","), "ALL") && d.MailType != "" {
		d.sent["mail_type"] = getMailType(d).(lua.LNumber) + constants["MAIL_JOB_STAGE_OUT"]
	}
	d.restoreFiles()
	d.restoreGPUs()
	d.restoreFrequency()
	d.restoreNodes()
	d.restoreFlags(d.restoreTasks())
}

func (d *descriptor) restoreFiles() {
	if d.Script == "" {
		return
	}
	d.sent["std_in"] = lua.LString("/dev/null")
	for _, field := range []string{"std_in", "std_out", "std_err"} {
		if name, given := fields[field].get(d).(lua.LString); given && path.IsAbs(string(name)) {
			d.sent[field] = name
		} else if given {
			d.sent[field] = lua.LString(d.WorkDir+"/") + name
		}
	}
}

func (d *descriptor) restoreGPUs() {
	gpus := func(option string) string { return prefixed(site.gresPrefix+"gpu:", d.option(option)) }
	if d.hasOption("gres", "gpus-per-node", "gpus-per-socket") {
		perNode := stringOrNil(strings.Trim(gpus("gpus-per-node")+","+prefixed(site.gresPrefix, d.option("gres")), ","))
		d.sent["gres"], d.sent["tres_per_node"], d.sent["tres_per_socket"] = perNode, perNode, stringOrNil(gpus("gpus-per-socket"))
	}
	if d.hasOption("gpus", "ntasks-per-gpu") {
		d.sent["tres_per_job"] = stringOrNil(gpus("gpus"))
	}
	if bind := d.option("gpu-bind"); bind != "" {
		d.sent["tres_bind"] = lua.LString(strings.TrimPrefix(site.gresPrefix, "gres:") + "gpu:" + bind)
	}
	if frequency := d.option("gpu-freq"); frequency != "" {
		d.sent["tres_freq"] = lua.LString("gpu:" + frequency)
	}
}

var (
	frequencies = []string{"low", "medium", "high", "highm1"}                                                // from 1 upward
	governors   = []string{"schedutil", "userspace", "powersave", "performance", "ondemand", "conservative"} // from bit 22
)

// restoreFrequency converts --cpu-freq=[MIN-]MAX[:GOVERNOR], or a governor alone.
func (d *descriptor) restoreFrequency() {
	const named = 1 << 31
	parts := strings.FieldsFunc(strings.ToLower(d.option("cpu-freq")), func(r rune) bool { return r == '-' || r == ':' })
	field := "cpu_freq_max"
	for _, part := range slices.Backward(parts) {
		if at := slices.Index(governors, part); at >= 0 {
			d.sent["cpu_freq_gov"] = named + lua.LNumber(uint32(1)<<(22+at))
		} else if at := slices.Index(frequencies, part); at >= 0 {
			d.sent[field], field = named+lua.LNumber(at+1), "cpu_freq_min"
		} else if kHz, err := strconv.ParseUint(part, 10, 31); err == nil {
			d.sent[field], field = lua.LNumber(kHz), "cpu_freq_min"
		}
	}
}

func (d *descriptor) restoreNodes() {
	switch {
	case d.hasOption("nodes"):
	case d.NodeList != "" && !d.IsGiven("nodes"):
		d.sent["min_nodes"] = lua.LNumber(d.Nodes)
	case d.nodesFollowGPUs():
		d.sent["min_nodes"], d.sent["max_nodes"] = lua.LNumber(d.Nodes), lua.LNumber(d.Nodes)
	case d.Nodes == 1 && (d.tasksFollowLayout() || d.tasksFollowGPUs() || d.hasOption("ntasks-per-gpu")):
		d.sent["min_nodes"], d.sent["max_nodes"] = noVal, noVal
	}
	if d.hasOption("ntasks-per-core") && !d.hasOption("threads-per-core", "hint", "extra-node-info") {
		d.sent["threads_per_core"] = noVal16
	}
	if d.hasOption("ntasks-per-node") && !d.hasOption("mincpus") && d.MinCPUs == d.TasksPerNode*d.CPUsPerTask {
		d.sent["pn_min_cpus"] = fields["cpus_per_task"].get(d)
	}
}

// tasksFollowLayout reports whether the task count is at most what the sockets, cores and threads imply.
func (d *descriptor) tasksFollowLayout() bool {
	perSocket := cmp.Or(d.TasksPerSocket, max(d.CoresPerSocket, 1)*max(d.ThreadsPerCore, 1))
	return d.hasOption("sockets-per-node", "cores-per-socket", "threads-per-core", "ntasks-per-socket", "extra-node-info") &&
		!d.hasOption("ntasks", "ntasks-per-node") && d.Tasks <= d.Nodes*max(d.SocketsPerNode, 1)*perSocket
}

func (d *descriptor) nodesFollowGPUs() bool {
	return !d.hasOption("nodes") && d.hasOption("gpus") && d.hasOption("gpus-per-node", "gres") && abi.Count(d.Gres, "gpu") > 0
}

func (d *descriptor) tasksFollowGPUs() bool {
	return !d.hasOption("ntasks") && (d.hasOption("gpus") && d.GresPerTask != "" ||
		d.hasOption("ntasks-per-gpu") && abi.Count(d.GresPerJob+","+d.Gres, "gpu") > 0)
}

// restoreTasks reports whether Slurm counts the number of tasks as given.
func (d *descriptor) restoreTasks() (given bool) {
	isRange := d.IsGiven("nodes") && d.MaxNodes > d.Nodes || d.nodesFollowGPUs() // neither counts for Slurm's estimate
	leastCPUs := lua.LNumber(d.CPUsPerTask)                                      // Slurm's estimate without a task count
	if !isRange {
		leastCPUs *= lua.LNumber(d.Nodes)
	}
	isSrun := d.Script == "" && len(d.arguments()) > 0
	hasLayout := d.SocketsPerNode+d.CoresPerSocket > 0 || d.ThreadsPerCore > 0 && d.sent["threads_per_core"] == nil
	switch {
	case d.tasksFollowGPUs():
		d.sent["min_cpus"] = leastCPUs
	case d.hasOption("extra-node-info") || hasLayout && d.hasOption("nodes") && !isRange && !isSrun && d.TasksPerNode == 0:
		d.sent["num_tasks"], given = lua.LNumber(d.Tasks), true
	case d.tasksFollowLayout():
		d.sent["min_cpus"], d.sent["num_tasks"] = leastCPUs, noVal
	case d.IsGiven("ntasks"):
		given = true
	case d.TasksPerNode > 0 && site.version < "23.02" && (!isRange || d.Script == ""):
		d.sent["num_tasks"], given = lua.LNumber(d.Tasks), true
	case isRange:
		d.sent["min_cpus"] = leastCPUs
	}
	if d.Overcommit {
		d.sent["min_cpus"] = lua.LNumber(d.Nodes)
	}
	return given
}

func (d *descriptor) restoreFlags(tasksGiven bool) {
	d.flags &^= tasksSet
	if d.hasOption("nodes") && !d.hasOption("spread-job") { // in strict mode a node range spreads the job
		d.flags &^= spreadJob
	}
	d.flags |= bitsOf(map[uint64]bool{
		tasksSet: tasksGiven, useMinNodes: d.hasOption("use-min-nodes"),
		enforceBinding: strings.Contains(d.option("gres-flags"), "enforce-binding"),
		defaultAccount: !d.IsGiven("account"), defaultPartition: !d.IsGiven("partition"),
		defaultQOS: !d.IsGiven("qos"), defaultWCKey: !d.IsGiven("wckey"),
	})
}
