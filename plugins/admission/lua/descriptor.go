package main

import (
	"cmp"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// descriptor is job_desc: a copy of the request that the script edits. Fields that are not given read as unset.
// On update, only the fields that the update sets are given.
type descriptor struct {
	abi.Submission
	request     *abi.AdmissionRequest
	stored      bool           // it is job_rec, in which every field has its value
	initial     abi.Submission // before the script ran
	written     []string       // ABI names
	environment []string       // changes
	totalCPUs   uint32         // min_cpus, if the script set it
	flags       uint64         // bitflags

	sent map[string]lua.LValue // fields as Slurm's commands send them, until the script assigns to them
}

func newDescriptor(r *abi.AdmissionRequest) *descriptor {
	d := &descriptor{Submission: r.Job, request: r}
	d.Partition = cmp.Or(d.PartitionList, d.Partition)
	d.Given = append([]string{"job_name", "chdir"}, d.Given...) // sbatch fills these in
	if r.Update != nil {
		d.Given = slices.Clone(r.Update.Fields)
	}
	if d.IsGiven("nodes") {
		d.MaxNodes, d.Given = max(d.MaxNodes, d.Nodes), append(d.Given, "max_nodes")
	}
	if r.Update == nil && d.Script == "" && strings.HasPrefix(d.Output, "slurm-%") {
		// "rowel submit -- COMMAND" is a batch job, and scripts take a job without a script for an interactive one.
		d.Script, d.Given = "#!/bin/sh\nexec \"$@\"\n", append(d.Given, "script")
	}
	if d.initial, d.flags = d.Submission, flagsOf(d); r.Update == nil {
		d.restoreSent()
	}
	return d
}

func (d *descriptor) has(name string) bool { return d.stored || d.IsGiven(name) }

// mark records that the script set or cleared a field.
func (d *descriptor) mark(name string, given bool) {
	d.written = append(d.written, name)
	if d.Given = slices.DeleteFunc(d.Given, func(other string) bool { return other == name }); given {
		d.Given = append(d.Given, name)
	}
}

// fallback returns the values that cleared fields get.
func (d *descriptor) fallback() *abi.Submission {
	if d.request.Update == nil {
		return &abi.Submission{JobName: d.initial.JobName, WorkDir: d.initial.WorkDir, Nodes: 1, Tasks: 1, CPUsPerTask: 1}
	}
	old := d.request.Update.Old
	old.Partition = cmp.Or(old.PartitionList, old.Partition)
	return &old
}

func (d *descriptor) arguments() []string {
	switch {
	case d.hasOption("wrap") && len(d.Argv) == 0:
	case d.has("script") && d.Script != "":
		return append([]string{cmp.Or(d.request.Command, d.JobName)}, d.Argv...)
	case !d.has("argv"):
	case !slices.Equal(d.Argv, []string{"rowel-hold"}): // which stands for an allocation
		return d.Argv
	case d.request.Command != "":
		return []string{d.request.Command}
	}
	return nil
}

func (d *descriptor) read(name string) lua.LValue {
	if value := d.sent[name]; value != nil {
		return value
	}
	if f, known := fields[name]; known {
		return f.get(d)
	}
	if name == "cron_job" {
		return d.isCronJob()
	}
	if optionTexts[name] != "" || optionNumbers[name] != "" || name == "tres_per_socket" || name == "tres_freq" {
		return unsetValue(name)
	}
	return nil
}

// isCronJob reads the hint that only the controller gives, to the entries of scrontab.
func (d *descriptor) isCronJob() lua.LBool { return d.Hint("scrontab.line") != "" }

// write assigns the third Lua argument to a field, and reports whether the field is supported.
func (d *descriptor) write(l *lua.LState, name string) bool {
	value := l.Get(3)
	if value == d.sent[name] {
		return true
	}
	f, known := fields[name]
	if !known {
		if name == "cron_job" {
			return value == d.isCronJob()
		}
		return d.sent[name] == nil && value == unsetValue(name)
	}
	if delete(d.sent, name); name == "gres" || name == "tres_per_node" {
		delete(d.sent, "gres")
		delete(d.sent, "tres_per_node")
	}
	if value == f.get(d) { // keeps the seconds of a time that Slurm shows in minutes
		return true
	}
	n, numeric := interp.ToNumber(value)
	switch {
	case f.setText != nil && (value == lua.LNil || lua.LVCanConvToString(value)) && f.setText(d, lua.LVAsString(value)):
	case f.setNumber != nil && numeric && n >= 0 && f.setNumber(d, n):
	default:
		l.RaiseError("unsupported value %.80q for job_desc.%s", value.String(), name)
	}
	return true
}

func (d *descriptor) wrote(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(d.written, name) })
}

// amendment returns the script's changes, with the defaults that follow from them.
func (d *descriptor) amendment() abi.Amendment {
	if d.wrote("nodes", "max_nodes", "ntasks", "ntasks_per_node") {
		d.recount()
	}
	if d.totalCPUs > d.Tasks*d.CPUsPerTask {
		d.MinCPUs = max(d.MinCPUs, (d.totalCPUs+d.Nodes-1)/max(d.Nodes, 1))
	}
	if d.request.Update == nil && d.wrote("account") && !d.IsGiven("qos") {
		d.QOS = "" // the new account's default applies
	}
	set := sdk.Changes(&d.initial, &d.Submission)
	if len(d.environment) > 0 && d.request.Update == nil { // as in Slurm, an update has no environment
		set.Environment = &d.environment
	}
	return set
}

// recount derives the node and task counts that are not given from those that are, as sbatch does.
func (d *descriptor) recount() {
	if d.request.Update == nil && !d.IsGiven("ntasks") {
		d.Tasks = d.Nodes * max(1, d.TasksPerNode)
	} else if d.TasksPerNode > 0 && !d.IsGiven("max_nodes") {
		d.Nodes = max(d.Nodes, (d.Tasks+d.TasksPerNode-1)/d.TasksPerNode)
	}
	if d.wrote("nodes") {
		d.Tasks = max(d.Tasks, d.Nodes)
	}
	d.Nodes = min(d.Nodes, d.Tasks)
	if d.IsGiven("ntasks") {
		most := min(max(d.Tasks, abi.Count(d.GresPerJob, "gpu")), 1<<16)
		if !d.IsGiven("max_nodes") || d.MaxNodes > most {
			d.MaxNodes = most
		}
	}
	if d.MaxNodes == d.Nodes || d.MaxNodes < d.Nodes && !d.wrote("max_nodes") {
		d.MaxNodes = 0
	}
	d.initial.MaxNodes = d.request.Job.MaxNodes
}
