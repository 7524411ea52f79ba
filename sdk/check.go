package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Check is a health check: a plugin that reports whether a node can run jobs. The node's agent calls it
// periodically.
type Check struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// Grants lists the permissions that the check needs beyond the facts, such as "read:/proc". The check
	// cannot be activated unless the operator grants them. The operator can grant more.
	Grants []string

	// OnFailure is the fallback if the check itself fails: abi.OnFailureKeep or abi.OnFailureDrain. It is
	// required.
	OnFailure string

	// Judge returns "" for a healthy node. Otherwise it returns the reason: one sentence, with the measured
	// values.
	Judge func(node *abi.CheckRequest) (unfit string)

	// Measure, if set, is called after Judge, and publishes numbers about the node and its jobs.
	Measure func(node *abi.CheckRequest, values *abi.CheckValues)
}

func (c Check) describe() []byte     { return c.manifest(abi.KindCheck, c.Inputs, c.Grants, c.OnFailure) }
func (c Check) configure() Configure { return c.Configure }

func (c Check) work(request, out []byte) []byte {
	v, err := json.Parse(request)
	if err != nil {
		panic("read the request: " + err.Error())
	}
	out = append(json.AppendField(append(out[:0], '{'), "verdict"), `"fit"`...)
	node := readCheck(v)
	if unfit := c.Judge(node); unfit != "" {
		out = append(json.AppendField(append(out[:0], '{'), "verdict"), `"unfit"`...)
		out = json.AppendString(json.AppendField(out, "reason"), cut(unfit))
	}
	if c.Measure != nil {
		var values abi.CheckValues
		c.Measure(node, &values)
		out = appendCheckValues(out, &values)
	}
	return append(out, '}')
}

// cut keeps a sentence as short as the host takes it.
func cut(s string) string {
	end := min(len(s), abi.MaxSentence)
	for end > 0 && end < len(s) && s[end]&0xc0 == 0x80 {
		end--
	}
	return s[:end]
}

func readCheck(v json.Value) *abi.CheckRequest {
	facts := v.Get("facts")
	r := &abi.CheckRequest{Node: v.Get("node").Text(""), Now: v.Get("now").Int(0), Facts: abi.Facts{
		CPUs:      uint32(facts.Get("cpus").Uint(0)),
		MemoryMiB: mebibytes(facts.Get("memory_mib")), AvailableMiB: mebibytes(facts.Get("available_mib")),
		SwapMiB: mebibytes(facts.Get("swap_mib")), SwapFreeMiB: mebibytes(facts.Get("swap_free_mib")),
		Load1: facts.Get("load1").Float(0), Load5: facts.Get("load5").Float(0), Load15: facts.Get("load15").Float(0),
		Jobs: uint32(facts.Get("jobs").Uint(0)), BootID: facts.Get("boot_id").Text(""),
		UptimeSeconds: facts.Get("uptime_seconds").Uint(0),
		Kernel:        facts.Get("kernel").Text(""), Version: facts.Get("version").Text(""),
	}}
	if offset := facts.Get("clock_offset_ms"); offset.Exists() {
		ms := offset.Int(0)
		r.Facts.ClockOffset = &ms
	}
	if gpus := facts.Get("gpus"); gpus.Exists() {
		count := uint32(gpus.Uint(0))
		r.Facts.GPUs = &count
	}
	if units := facts.Get("failed_units"); units.Exists() {
		r.Facts.FailedUnits = append([]string{}, units.Texts()...)
	}
	for _, d := range facts.Get("pci").Items() {
		r.Facts.PCI = append(r.Facts.PCI, abi.PCIDevice{
			Address: d.Get("address").Text(""), Class: d.Get("class").Text(""), Vendor: d.Get("vendor").Text(""),
			Device: d.Get("device").Text(""), Driver: d.Get("driver").Text(""),
		})
	}
	for _, f := range facts.Get("filesystems").Items() {
		r.Facts.Filesystems = append(r.Facts.Filesystems, abi.Filesystem{
			Path: f.Get("path").Text(""), SizeMiB: f.Get("size_mib").Uint(0), FreeMiB: f.Get("free_mib").Uint(0),
			Inodes: f.Get("inodes").Uint(0), InodesFree: f.Get("inodes_free").Uint(0), ReadOnly: f.Get("read_only").Bool(false),
			Silent: f.Get("silent").Bool(false),
		})
	}
	if labels := facts.Get("labels"); labels.Exists() {
		r.Facts.Labels = map[string]string{}
		for _, key := range labels.Keys() {
			r.Facts.Labels[key] = labels.Get(key).Text("")
		}
	}
	for _, j := range facts.Get("running").Items() {
		r.Facts.Running = append(r.Facts.Running, abi.NodeJob{
			ID: j.Get("id").Uint(0), Attempt: uint32(j.Get("attempt").Uint(0)), GPUs: j.Get("gpus").Texts(),
		})
	}
	for _, c := range v.Get("commands").Items() {
		r.Commands = append(r.Commands, abi.CommandResult{
			Name: c.Get("name").Text(""), ExitCode: int(c.Get("exit_code").Int(0)), Error: c.Get("error").Text(""),
			Stdout: c.Get("stdout").Text(""), Stderr: c.Get("stderr").Text(""),
			InvalidUTF8: c.Get("invalid_utf8").Bool(false), Drain: c.Get("drain").Text(""),
		})
	}
	return r
}

// mebibytes returns a size, or nil where none was measured.
func mebibytes(v json.Value) *uint64 {
	if !v.Exists() {
		return nil
	}
	n := v.Uint(0)
	return &n
}
