package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// This file converts the fields that Slurm packs into bits, offsets or special values.

var (
	timeLimit = number[uint64]("time_seconds", noVal, 60)
	taskGres  = tres("gres_per_task")
	nodeCPUs  = number[uint32]("mincpus", noVal16, 1)
)

func getTimeLimit(d *descriptor) lua.LValue {
	if d.has("time_seconds") && d.TimeSeconds == 0 {
		return infinite
	}
	return timeLimit.get(d)
}

func getNodeCPUs(d *descriptor) lua.LValue {
	if d.has("cpus_per_task") {
		return lua.LNumber(max(d.MinCPUs, d.CPUsPerTask))
	}
	return nodeCPUs.get(d)
}

func getTotalCPUs(d *descriptor) lua.LValue {
	switch {
	case d.totalCPUs > 0:
		return lua.LNumber(d.totalCPUs)
	case d.request.Update != nil && !d.stored:
		return noVal
	case d.Overcommit:
		return lua.LNumber(d.Nodes * d.CPUsPerTask)
	}
	return lua.LNumber(d.Tasks * d.CPUsPerTask)
}

func setTotalCPUs(d *descriptor, n lua.LNumber) bool {
	if d.totalCPUs = 0; n < noVal {
		d.totalCPUs = uint32(n)
	}
	return n <= noVal
}

func getMemPerCPU(d *descriptor) lua.LValue {
	if d.IsGiven("mem_per_cpu_mib") && d.MemoryMiB == 0 || d.has("mem_per_cpu_mib") && d.MemPerCPU > 0 {
		return lua.LNumber(d.MemPerCPU)
	}
	return lua.LNil
}

func getMemPerNode(d *descriptor) lua.LValue {
	if d.has("mem_mib") && d.MemPerCPU == 0 {
		return lua.LNumber(d.MemoryMiB)
	}
	return lua.LNil
}

func getMemory(d *descriptor) lua.LValue {
	if n, ok := getMemPerNode(d).(lua.LNumber); ok {
		return n
	}
	if n, ok := getMemPerCPU(d).(lua.LNumber); ok {
		return memPerCPU + n
	}
	return noVal64
}

func setMemory(d *descriptor, n lua.LNumber) bool {
	if n >= memPerCPU && n < noVal64 { // rounded to 2 GiB, as in Slurm
		return n > memPerCPU && setMemPerCPU(d, n-memPerCPU)
	}
	return d.replaceMemory("mem_mib", &d.MemoryMiB, n)
}

func setMemPerCPU(d *descriptor, n lua.LNumber) bool {
	return d.replaceMemory("mem_per_cpu_mib", &d.MemPerCPU, n)
}

func (d *descriptor) replaceMemory(name string, to *uint64, n lua.LNumber) bool {
	d.mark("mem_mib", false)
	d.mark("mem_per_cpu_mib", false)
	if d.MemoryMiB, d.MemPerCPU = d.fallback().MemoryMiB, d.fallback().MemPerCPU; n < noVal64 {
		d.MemoryMiB, d.MemPerCPU = 0, 0
		*to = uint64(n)
		d.mark(name, true)
	}
	return n < memPerCPU || n == noVal64
}

func getNice(d *descriptor) lua.LValue {
	if !d.has("nice") {
		return noVal
	}
	return niceOffset + lua.LNumber(d.Nice)
}

func setNice(d *descriptor, n lua.LNumber) bool {
	assign(d, "nice", uint32(max(n-niceOffset, 0)), n != noVal)
	return n >= niceOffset && n <= noVal // Rowel has no negative nice values
}

func getPriority(d *descriptor) lua.LValue {
	switch {
	case d.has("hold") && d.Hold:
		return lua.LNumber(0)
	case d.has("priority"):
		return cmp.Or(lua.LNumber(d.Priority), noVal)
	}
	return noVal
}

func setPriority(d *descriptor, n lua.LNumber) bool {
	assign(d, "hold", true, n == 0)
	assign(d, "priority", uint32(n), n > 0 && n < noVal)
	return n <= infinite
}

func getRequeue(d *descriptor) lua.LValue {
	if d.has("requeue") || d.has("no_requeue") {
		return oneIf(d.Requeue)
	}
	return noVal16
}

func setRequeue(d *descriptor, n lua.LNumber) bool {
	assign(d, "requeue", n == 1, n != noVal16)
	assign(d, "no_requeue", n == 0, n != noVal16)
	return n <= 1 || n == noVal16
}

func bitsOf(bits map[uint64]bool) (all uint64) {
	for bit, set := range bits {
		if set {
			all |= bit
		}
	}
	return all
}

func flagsOf(d *descriptor) uint64 {
	kill := d.has("kill_on_invalid_dep")
	return bitsOf(map[uint64]bool{
		killInvalidDep: kill && d.KillOnInvalidDep, noKillInvalidDep: kill && !d.KillOnInvalidDep,
		spreadJob: d.has("spread_job") && d.Spread, disableBinding: d.has("disable_binding") && d.DisableBinding,
		tasksSet: d.has("ntasks"), cpusSet: d.has("cpus_per_task"),
	})
}

func getBitflags(d *descriptor) lua.LValue { return lua.LNumber(d.flags) }

func setBitflags(d *descriptor, n lua.LNumber) bool {
	const (
		kill, binding = killInvalidDep | noKillInvalidDep, enforceBinding | disableBinding
		descriptive   = tasksSet | cpusSet | defaultAccount | defaultPartition | defaultQOS | defaultWCKey
	)
	bits := uint64(n)
	changed := bits ^ d.flags
	if d.flags = bits; changed&kill != 0 {
		assign(d, "kill_on_invalid_dep", bits&killInvalidDep != 0, bits&kill != 0)
	}
	if changed&(spreadJob|useMinNodes) != 0 {
		assign(d, "spread_job", true, bits&spreadJob != 0)
	}
	if changed&binding != 0 {
		assign(d, "disable_binding", true, bits&binding == disableBinding)
	}
	return changed&^(kill|binding|spreadJob|useMinNodes|descriptive) == 0
}

// getTaskTRES returns tres_per_task, which has the CPUs from Slurm 23.11 on, and counts after "=" from 24.05 on.
func getTaskTRES(d *descriptor) lua.LValue {
	var items []string
	if version := cmp.Or(site.version, currentVersion); d.has("cpus_per_task") && version >= "24.05" {
		items = append(items, fmt.Sprint("cpu=", d.CPUsPerTask))
	} else if d.has("cpus_per_task") && version >= "23.11" {
		items = append(items, fmt.Sprint("cpu:", d.CPUsPerTask))
	}
	for item := range strings.SplitSeq(lua.LVAsString(taskGres.get(d)), ",") {
		if at := strings.LastIndexByte(item, ':'); at >= 0 && site.version >= "24.05" {
			items = append(items, item[:at]+"="+item[at+1:])
		} else if item != "" {
			items = append(items, item)
		}
	}
	return commaList(items)
}

func setTaskTRES(d *descriptor, list string) bool {
	var others []string
	for item := range strings.SplitSeq(plainGres(list), ",") {
		count, isCPU := strings.CutPrefix(item, "cpu:")
		if n, err := strconv.ParseUint(count, 10, 16); isCPU && err == nil {
			assign(d, "cpus_per_task", uint32(n), true)
		} else {
			others = append(others, item)
		}
	}
	return taskGres.setText(d, strings.Join(others, ","))
}

// mailEvents are the bits of mail_type, lowest first. The gap is for burst buffers.
var mailEvents = []string{
	"BEGIN", "END", "FAIL", "REQUEUE", "TIME_LIMIT", "TIME_LIMIT_90", "TIME_LIMIT_80", "TIME_LIMIT_50", "",
	"ARRAY_TASKS", "INVALID_DEPEND",
}

func getMailType(d *descriptor) lua.LValue {
	bits := 0
	for event := range strings.SplitSeq(strings.ReplaceAll(d.MailType, "ALL", "BEGIN,END,FAIL,REQUEUE,INVALID_DEPEND"), ",") {
		if bit := slices.Index(mailEvents, event); event != "" && bit >= 0 && d.has("mail_type") {
			bits |= 1 << bit
		}
	}
	return lua.LNumber(bits)
}

func setMailType(d *descriptor, n lua.LNumber) bool {
	var events []string
	for bit, event := range mailEvents {
		if uint64(n)>>bit&1 == 1 && event != "" {
			events = append(events, event)
		}
	}
	assign(d, "mail_type", strings.Join(events, ","), n != noVal16)
	return n <= noVal16
}
