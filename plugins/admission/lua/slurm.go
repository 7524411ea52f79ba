package main

import (
	"cmp"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Values of slurm.h. Slurm passes them to Lua as floating-point numbers, which rounds the 64-bit ones.
const (
	noVal16    lua.LNumber = 0xfffe
	noVal      lua.LNumber = 0xfffffffe
	noVal64    lua.LNumber = 1 << 64
	infinite   lua.LNumber = 0xffffffff
	memPerCPU  lua.LNumber = 1 << 63
	niceOffset lua.LNumber = 1 << 31
)

// Bits of job_desc.bitflags.
const (
	killInvalidDep   = 1 << 0
	noKillInvalidDep = 1 << 1
	enforceBinding   = 1 << 4
	spreadJob        = 1 << 8
	useMinNodes      = 1 << 9
	tasksSet         = 1 << 14
	cpusSet          = 1 << 15
	disableBinding   = 1 << 19
	defaultAccount   = 1 << 25
	defaultPartition = 1 << 26
	defaultQOS       = 1 << 27
	defaultWCKey     = 1 << 28
)

var constants = map[string]lua.LNumber{
	"SUCCESS": 0, "ERROR": -1, "FAILURE": -1,
	"NO_VAL8": 0xfe, "NO_VAL16": noVal16, "NO_VAL": noVal, "NO_VAL64": noVal64,
	"INFINITE16": 0xffff, "INFINITE": infinite, "INFINITE64": noVal64, "MEM_PER_CPU": memPerCPU, "NICE_OFFSET": niceOffset,
	"ALLOC_SID_ADMIN_HOLD": 1, "ALLOC_SID_USER_HOLD": 2,
	"JOB_SHARED_NONE": 0, "JOB_SHARED_OK": 1, "JOB_SHARED_USER": 2, "JOB_SHARED_MCS": 3, "SHARED_FORCE": 0x8000,
	"MAIL_JOB_BEGIN": 1, "MAIL_JOB_END": 2, "MAIL_JOB_FAIL": 4, "MAIL_JOB_REQUEUE": 8, "MAIL_JOB_TIME100": 16,
	"MAIL_JOB_TIME90": 32, "MAIL_JOB_TIME80": 64, "MAIL_JOB_TIME50": 128, "MAIL_JOB_STAGE_OUT": 256,
	"MAIL_ARRAY_TASKS": 512, "MAIL_INVALID_DEPEND": 1024,
	"KILL_INV_DEP": killInvalidDep, "NO_KILL_INV_DEP": noKillInvalidDep, "SPREAD_JOB": spreadJob,
	"USE_MIN_NODES": useMinNodes, "GRES_ENFORCE_BIND": enforceBinding, "GRES_DISABLE_BIND": disableBinding,
}

// errorCodes are the common ESLURM_ values of slurm_errno.h. The other names equal slurm.ERROR.
var errorCodes = map[string]int{
	"INVALID_PARTITION_NAME": 2000, "DEFAULT_PARTITION_NOT_SET": 2001, "ACCESS_DENIED": 2002,
	"TOO_MANY_REQUESTED_CPUS": 2005, "INVALID_NODE_COUNT": 2006, "JOB_MISSING_SIZE_SPECIFICATION": 2008,
	"USER_ID_MISSING": 2010, "PATHNAME_TOO_LONG": 2012, "REQUESTED_NODE_CONFIG_UNAVAILABLE": 2014,
	"REQUESTED_PART_CONFIG_UNAVAILABLE": 2015, "BAD_TASK_COUNT": 2025, "INVALID_FEATURE": 2029, "NOT_SUPPORTED": 2036,
	"DISABLED": 2037, "BATCH_ONLY": 2039, "INVALID_TASK_MEMORY": 2044, "INVALID_ACCOUNT": 2045, "INVALID_LICENSES": 2048,
	"ACCOUNTING_POLICY": 2050, "INVALID_TIME_LIMIT": 2051, "RESERVATION_ACCESS": 2052, "RESERVATION_INVALID": 2053,
	"INVALID_WCKEY": 2057, "INVALID_QOS": 2066, "INVALID_CPU_COUNT": 2069, "PARTITION_NOT_AVAIL": 2070,
	"INVALID_GRES": 2072, "INVALID_ARRAY": 2081, "INVALID_TRES": 2115, "MISSING_TIME_LIMIT": 8000,
}

func errorName(code int) string {
	for name, known := range errorCodes {
		if known == code {
			return "ESLURM_" + name
		}
	}
	return "error " + strconv.Itoa(code)
}

var logLevels = map[string]int32{
	"log_error": abi.LogError, "error": abi.LogError, "log_info": abi.LogInfo, "log_verbose": abi.LogDebug,
	"log_debug": abi.LogDebug, "log_debug2": abi.LogDebug, "log_debug3": abi.LogDebug, "log_debug4": abi.LogDebug,
}

func (c *call) slurmTable() *lua.LTable {
	tell := func(l *lua.LState) int { c.messages = append(c.messages, interp.Format(l, 1)); return 0 }
	slurm := c.SetFuncs(c.NewTable(), map[string]lua.LGFunction{
		"log_user": tell, "user_msg": tell,
		"time_str2mins": func(l *lua.LState) int { return interp.Return(l, parseMinutes(l.CheckString(1))) },
		"log": func(l *lua.LState) int {
			if l.CheckInt(1) == 0 {
				c.log(abi.LogInfo, l.CheckString(2))
			} else {
				c.log(abi.LogDebug, l.CheckString(2))
			}
			return 0
		},
	})
	for name, level := range logLevels {
		slurm.RawSetString(name, c.NewFunction(func(l *lua.LState) int { c.log(level, interp.Format(l, 1)); return 0 }))
	}
	slurm.RawSetString("CLUSTER_NAME", lua.LString(site.Get("cluster_name").Text("rowel")))
	slurm.RawSetString("reservations", c.reservations())
	return bridge.Computed(c.LState, slurm, slurmConstant, nil)
}

func slurmConstant(l *lua.LState, name string) lua.LValue {
	if value, known := constants[name]; known {
		return value
	}
	if code, isError := strings.CutPrefix(name, "ESLURM_"); isError {
		return lua.LNumber(cmp.Or(errorCodes[code], -1))
	}
	if name == "jobs" || name == "get_qos_priority" || site.Get("strict").Bool(false) {
		l.RaiseError("unsupported field slurm.%s", name)
	}
	return lua.LNil
}

// parseMinutes reads a time limit as sbatch does, and returns NO_VAL if it is invalid.
func parseMinutes(text string) lua.LNumber {
	if text == "-1" || strings.EqualFold(text, "INFINITE") || strings.EqualFold(text, "UNLIMITED") {
		return infinite
	}
	if seconds, ok := parseSeconds(text); ok {
		return minutesOr(seconds, 0)
	}
	return noVal
}

func parseSeconds(text string) (seconds uint64, ok bool) {
	parts, units := strings.Split(strings.Replace(text, "-", ":", 1), ":"), []uint64{60, 1}
	if strings.Contains(text, "-") {
		units = []uint64{86400, 3600, 60, 1}
	} else if len(parts) == 3 {
		units = []uint64{3600, 60, 1}
	}
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 32)
		if err != nil || i >= len(units) {
			return 0, false
		}
		seconds += n * units[i]
	}
	return seconds, true
}

func minutesOr(seconds uint64, ifZero lua.LNumber) lua.LNumber {
	return cmp.Or(lua.LNumber((seconds+59)/60), ifZero)
}

func stringOrNil(text string) lua.LValue {
	if text == "" {
		return lua.LNil
	}
	return lua.LString(text)
}

func oneIf(set bool) lua.LNumber {
	if set {
		return 1
	}
	return 0
}
