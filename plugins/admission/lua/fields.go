package main

import (
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
)

// field converts one field of job_desc. It has one setter, which reports whether the value is supported.
type field struct {
	get       func(*descriptor) lua.LValue
	setText   func(*descriptor, string) bool
	setNumber func(*descriptor, lua.LNumber) bool
}

// fields are the writable fields of job_desc.
var fields = map[string]field{
	"account":     text("account"),
	"array_inx":   text("array"),
	"comment":     text("comment"),
	"dependency":  text("dependency"),
	"exc_nodes":   text("exclude"),
	"features":    text("constraint"),
	"licenses":    text("licenses"),
	"mail_user":   text("mail_user"),
	"name":        text("job_name"),
	"partition":   text("partition"),
	"prefer":      text("prefer"),
	"qos":         text("qos"),
	"req_nodes":   text("nodelist"),
	"reservation": text("reservation"),
	"script":      text("script"),
	"std_err":     text("error"),
	"std_in":      text("input"),
	"std_out":     text("output"),
	"wckey":       text("wckey"),
	"work_dir":    text("chdir"),

	"cpus_per_task":   number[uint32]("cpus_per_task", noVal16, 1),
	"max_nodes":       number[uint32]("max_nodes", noVal, 1),
	"min_nodes":       number[uint32]("nodes", noVal, 1),
	"ntasks_per_node": number[uint32]("ntasks_per_node", noVal16, 1),
	"num_tasks":       number[uint32]("ntasks", noVal, 1),
	"pn_min_tmp_disk": number[uint64]("tmp_mib", noVal, 1),
	"time_min":        number[uint64]("time_min_seconds", noVal, 60),
	"begin_time":      number[int64]("begin", 0, 1000),
	"deadline":        number[int64]("deadline", 0, 1000),

	"threads_per_core":  number[uint32]("threads_per_core", noVal16, 1),
	"sockets_per_node":  number[uint32]("sockets_per_node", noVal16, 1),
	"cores_per_socket":  number[uint32]("cores_per_socket", noVal16, 1),
	"ntasks_per_socket": number[uint32]("ntasks_per_socket", noVal16, 1),

	"gres":          tres("gres"),
	"tres_per_node": tres("gres"),
	"tres_per_job":  tres("gres_per_job"),
	"tres_per_task": {get: getTaskTRES, setText: setTaskTRES},
	"cpus_per_tres": perGPU[uint32]("cpus_per_gpu"),
	"mem_per_tres":  perGPU[uint64]("mem_per_gpu_mib"),

	"contiguous":    flag("contiguous", noVal16, 1),
	"overcommit":    flag("overcommit", 0xfe, 1),
	"oversubscribe": sharing(),
	"shared":        sharing(),

	"admin_comment": text("admin_comment"),

	"req_switch":   hint("switches", noVal),
	"wait4switch":  hint("switches-wait", noVal),
	"segment_size": hint("segment", noVal16),

	"bitflags":         {get: getBitflags, setNumber: setBitflags},
	"mail_type":        {get: getMailType, setNumber: setMailType},
	"min_cpus":         {get: getTotalCPUs, setNumber: setTotalCPUs},
	"min_mem_per_cpu":  {get: getMemPerCPU, setNumber: setMemPerCPU},
	"min_mem_per_node": {get: getMemPerNode, setNumber: setMemory},
	"nice":             {get: getNice, setNumber: setNice},
	"pn_min_cpus":      {get: getNodeCPUs, setNumber: nodeCPUs.setNumber},
	"pn_min_memory":    {get: getMemory, setNumber: setMemory},
	"priority":         {get: getPriority, setNumber: setPriority},
	"requeue":          {get: getRequeue, setNumber: setRequeue},
	"time_limit":       {get: getTimeLimit, setNumber: timeLimit.setNumber},
}

func valueOf[T any](d *descriptor, name string) T { return *bridge.Field[T](&d.Submission, name) }

// assign sets a field, or restores its fallback if it is no longer given.
func assign[T any](d *descriptor, name string, value T, given bool) {
	if !given {
		value = *bridge.Field[T](d.fallback(), name)
	}
	*bridge.Field[T](&d.Submission, name) = value
	d.mark(name, given)
}

func text(name string) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			switch value := valueOf[string](d, name); {
			case !d.has(name) || value == "" && (d.stored || d.request.Update == nil):
				return lua.LNil
			default:
				return lua.LString(value)
			}
		},
		setText: func(d *descriptor, value string) bool {
			assign(d, name, value, value != "")
			return true
		},
	}
}

// number converts a field whose Slurm unit is scale ABI units.
func number[T uint32 | uint64 | int64](name string, unset lua.LNumber, scale T) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if !d.has(name) {
				return unset
			}
			return lua.LNumber((valueOf[T](d, name) + scale - 1) / scale)
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			given := n != unset && n != noVal
			if n == infinite {
				n = 0
			}
			assign(d, name, T(n)*scale, given)
			return n <= infinite
		},
	}
}

// flag converts a boolean that Slurm shows as 0 or 1.
func flag(name string, unset, ifTrue lua.LNumber) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if !d.has(name) {
				return unset
			}
			return oneIf(valueOf[bool](d, name) == (ifTrue == 1))
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			assign(d, name, n == ifTrue, n != unset)
			return n <= 1 || n == unset
		},
	}
}

// sharing converts Slurm's job_desc.shared: 0 for --exclusive, 1 for --oversubscribe, 2 for --exclusive=user,
// 4 for --exclusive=topo.
func sharing() field {
	const oversubscribe, byUser, byTopology = 1, 2, 4
	whole := flag("exclusive", noVal16, 0)
	return field{
		get: func(d *descriptor) lua.LValue {
			if d.ExclusiveUser && !d.Exclusive {
				return lua.LNumber(byUser)
			}
			if d.ExclusiveTopology && !d.Exclusive {
				return lua.LNumber(byTopology)
			}
			if d.Oversubscribe && !d.Exclusive {
				return lua.LNumber(oversubscribe)
			}
			return whole.get(d)
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			d.Oversubscribe, d.ExclusiveUser, d.ExclusiveTopology = n == oversubscribe, n == byUser, n == byTopology
			return whole.setNumber(d, n) || n == byUser || n == byTopology
		},
	}
}

// plainGres accepts every Slurm spelling of a list of generic resources.
func plainGres(list string) string {
	return strings.NewReplacer("gres/", "", "gres:", "", "=", ":").Replace(list)
}

// prefixed puts a prefix before each item of a list.
func prefixed(prefix, list string) string {
	if list == "" {
		return ""
	}
	return prefix + strings.ReplaceAll(list, ",", ","+prefix)
}

func tres(name string) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if list := valueOf[string](d, name); d.has(name) && list != "" {
				return lua.LString(prefixed(site.gresPrefix, list))
			}
			return lua.LNil
		},
		setText: func(d *descriptor, list string) bool {
			assign(d, name, plainGres(list), list != "")
			return !strings.Contains(","+plainGres(list), ",cpu:")
		},
	}
}

func perGPU[T uint32 | uint64](name string) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if n := valueOf[T](d, name); d.has(name) && n > 0 {
				return lua.LString(site.gresPrefix + "gpu:" + strconv.FormatUint(uint64(n), 10))
			}
			return lua.LNil
		},
		setText: func(d *descriptor, value string) bool {
			n, err := strconv.ParseUint(strings.TrimPrefix(plainGres(value), "gpu:"), 10, 32)
			assign(d, name, T(n), value != "")
			return err == nil || value == ""
		},
	}
}

func hint(key string, unset lua.LNumber) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if n, err := strconv.ParseUint(d.Hint(key), 10, 32); err == nil && d.has("hints") {
				return lua.LNumber(n)
			}
			return unset
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			d.Hints = slices.DeleteFunc(slices.Clone(d.Hints), func(h string) bool { return strings.HasPrefix(h, key+"=") })
			if n != unset && (n > 0 || key == "switches-wait") {
				d.Hints = append(d.Hints, key+"="+strconv.FormatUint(uint64(n), 10))
				slices.Sort(d.Hints)
			}
			d.mark("hints", true)
			return n <= math.MaxUint32
		},
	}
}
