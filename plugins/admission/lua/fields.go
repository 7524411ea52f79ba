package main

import (
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/sdk/abi"
)

type job = abi.Submission

// field converts one field of job_desc. It has one setter, which reports whether the value is supported.
type field struct {
	get       func(*descriptor) lua.LValue
	setText   func(*descriptor, string) bool
	setNumber func(*descriptor, lua.LNumber) bool
}

// fields are the writable fields of job_desc.
var fields = map[string]field{
	"account":     text("account", func(j *job) *string { return &j.Account }),
	"array_inx":   text("array", func(j *job) *string { return &j.Array }),
	"comment":     text("comment", func(j *job) *string { return &j.Comment }),
	"dependency":  text("dependency", func(j *job) *string { return &j.Dependency }),
	"exc_nodes":   text("exclude", func(j *job) *string { return &j.Exclude }),
	"features":    text("constraint", func(j *job) *string { return &j.Constraint }),
	"licenses":    text("licenses", func(j *job) *string { return &j.Licenses }),
	"mail_user":   text("mail_user", func(j *job) *string { return &j.MailUser }),
	"name":        text("job_name", func(j *job) *string { return &j.JobName }),
	"partition":   text("partition", func(j *job) *string { return &j.Partition }),
	"prefer":      text("prefer", func(j *job) *string { return &j.Prefer }),
	"qos":         text("qos", func(j *job) *string { return &j.QOS }),
	"req_nodes":   text("nodelist", func(j *job) *string { return &j.NodeList }),
	"reservation": text("reservation", func(j *job) *string { return &j.Reservation }),
	"script":      text("script", func(j *job) *string { return &j.Script }),
	"std_err":     text("error", func(j *job) *string { return &j.Error }),
	"std_in":      text("input", func(j *job) *string { return &j.Input }),
	"std_out":     text("output", func(j *job) *string { return &j.Output }),
	"wckey":       text("wckey", func(j *job) *string { return &j.WCKey }),
	"work_dir":    text("chdir", func(j *job) *string { return &j.WorkDir }),

	"cpus_per_task":   number("cpus_per_task", noVal16, 1, func(j *job) *uint32 { return &j.CPUsPerTask }),
	"max_nodes":       number("max_nodes", noVal, 1, func(j *job) *uint32 { return &j.MaxNodes }),
	"min_nodes":       number("nodes", noVal, 1, func(j *job) *uint32 { return &j.Nodes }),
	"ntasks_per_node": number("ntasks_per_node", noVal16, 1, func(j *job) *uint32 { return &j.TasksPerNode }),
	"num_tasks":       number("ntasks", noVal, 1, func(j *job) *uint32 { return &j.Tasks }),
	"pn_min_tmp_disk": number("tmp_mib", noVal, 1, func(j *job) *uint64 { return &j.TmpMiB }),
	"time_min":        number("time_min_seconds", noVal, 60, func(j *job) *uint64 { return &j.TimeMinSeconds }),
	"begin_time":      number("begin", 0, 1000, func(j *job) *int64 { return &j.Begin }),
	"deadline":        number("deadline", 0, 1000, func(j *job) *int64 { return &j.Deadline }),

	"threads_per_core":  number("threads_per_core", noVal16, 1, func(j *job) *uint32 { return &j.ThreadsPerCore }),
	"sockets_per_node":  number("sockets_per_node", noVal16, 1, func(j *job) *uint32 { return &j.SocketsPerNode }),
	"cores_per_socket":  number("cores_per_socket", noVal16, 1, func(j *job) *uint32 { return &j.CoresPerSocket }),
	"ntasks_per_socket": number("ntasks_per_socket", noVal16, 1, func(j *job) *uint32 { return &j.TasksPerSocket }),

	"gres":          tres("gres", func(j *job) *string { return &j.Gres }),
	"tres_per_node": tres("gres", func(j *job) *string { return &j.Gres }),
	"tres_per_job":  tres("gres_per_job", func(j *job) *string { return &j.GresPerJob }),
	"tres_per_task": {get: getTaskTRES, setText: setTaskTRES},
	"cpus_per_tres": perGPU("cpus_per_gpu", func(j *job) *uint32 { return &j.CPUsPerGPU }),
	"mem_per_tres":  perGPU("mem_per_gpu_mib", func(j *job) *uint64 { return &j.MemPerGPU }),

	"contiguous":    flag("contiguous", noVal16, 1, func(j *job) *bool { return &j.Contiguous }),
	"overcommit":    flag("overcommit", 0xfe, 1, func(j *job) *bool { return &j.Overcommit }),
	"oversubscribe": sharing(),
	"shared":        sharing(),

	"admin_comment": text("admin_comment", func(j *job) *string { return &j.AdminComment }),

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

// assign sets a field, or restores its fallback if it is no longer given.
func assign[T any](d *descriptor, name string, of func(*job) *T, value T, given bool) {
	if !given {
		value = *of(d.fallback())
	}
	*of(&d.Submission) = value
	d.mark(name, given)
}

func text(name string, of func(*job) *string) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			switch value := *of(&d.Submission); {
			case !d.has(name) || value == "" && (d.stored || d.request.Update == nil):
				return lua.LNil
			default:
				return lua.LString(value)
			}
		},
		setText: func(d *descriptor, value string) bool {
			assign(d, name, of, value, value != "")
			return true
		},
	}
}

// number converts a field whose Slurm unit is scale ABI units.
func number[T uint32 | uint64 | int64](name string, unset lua.LNumber, scale T, of func(*job) *T) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if !d.has(name) {
				return unset
			}
			return lua.LNumber((*of(&d.Submission) + scale - 1) / scale)
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			given := n != unset && n != noVal
			if n == infinite {
				n = 0
			}
			assign(d, name, of, T(n)*scale, given)
			return n <= infinite
		},
	}
}

// flag converts a boolean that Slurm shows as 0 or 1.
func flag(name string, unset, ifTrue lua.LNumber, of func(*job) *bool) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if !d.has(name) {
				return unset
			}
			return oneIf(*of(&d.Submission) == (ifTrue == 1))
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			assign(d, name, of, n == ifTrue, n != unset)
			return n <= 1 || n == unset
		},
	}
}

// sharing converts Slurm's job_desc.shared: 0 for --exclusive, 1 for --oversubscribe, 2 for --exclusive=user.
func sharing() field {
	const oversubscribe, byUser = 1, 2
	whole := flag("exclusive", noVal16, 0, func(j *job) *bool { return &j.Exclusive })
	return field{
		get: func(d *descriptor) lua.LValue {
			if d.ExclusiveUser && !d.Exclusive {
				return lua.LNumber(byUser)
			}
			if d.Oversubscribe && !d.Exclusive {
				return lua.LNumber(oversubscribe)
			}
			return whole.get(d)
		},
		setNumber: func(d *descriptor, n lua.LNumber) bool {
			d.Oversubscribe, d.ExclusiveUser = n == oversubscribe, n == byUser
			return whole.setNumber(d, n) || n == byUser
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

func tres(name string, of func(*job) *string) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if list := *of(&d.Submission); d.has(name) && list != "" {
				return lua.LString(prefixed(site.gresPrefix, list))
			}
			return lua.LNil
		},
		setText: func(d *descriptor, list string) bool {
			assign(d, name, of, plainGres(list), list != "")
			return !strings.Contains(","+plainGres(list), ",cpu:")
		},
	}
}

func perGPU[T uint32 | uint64](name string, of func(*job) *T) field {
	return field{
		get: func(d *descriptor) lua.LValue {
			if n := *of(&d.Submission); d.has(name) && n > 0 {
				return lua.LString(site.gresPrefix + "gpu:" + strconv.FormatUint(uint64(n), 10))
			}
			return lua.LNil
		},
		setText: func(d *descriptor, value string) bool {
			n, err := strconv.ParseUint(strings.TrimPrefix(plainGres(value), "gpu:"), 10, 32)
			assign(d, name, of, T(n), value != "")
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
