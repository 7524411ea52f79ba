package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	submitFunction = "slurm_job_submit"
	modifyFunction = "slurm_job_modify"
)

// call is one run of the script. Each has its own interpreter, so no globals survive it.
type call struct {
	*interp.State
	request  *abi.AdmissionRequest
	messages []string // for the submitter
	quiet    bool     // drop log lines
}

func newCall(r *abi.AdmissionRequest) *call {
	c := &call{request: r}
	c.State = interp.New(site.files, interp.Host{
		Now:     time.UnixMilli(r.Now).In(time.FixedZone("", int(r.UTCOffset))),
		Print:   func(text string) { c.log(abi.LogInfo, text) },
		Warn:    func(text string) { c.log(abi.LogWarn, text) },
		Command: c.command,
	})
	c.SetGlobal("slurm", c.slurmTable())
	return c
}

func (c *call) log(level int32, text string) {
	if !c.quiet {
		sdk.Log(level, strings.TrimSpace(text))
	}
}

// runScript answers one request. A Lua error is an answer, not a fault: one job must not open the circuit breaker.
func runScript(r *abi.AdmissionRequest) abi.AdmissionAnswer {
	c, job := newCall(r), newDescriptor(r)
	defer c.Close()
	result, err := c.invoke(job)
	if err != nil {
		sdk.Log(abi.LogError, err.Error())
		if r.Trial && site.Get("trial").Bool(true) {
			message := "script error: " + err.Error() + `; if real jobs avoid this error, set "trial": false in --config`
			return abi.AdmissionAnswer{Verdict: abi.VerdictReject, Message: message, Failed: true}
		}
		if site.Get("on_error").Text("") == abi.OnFailureAllow {
			return sdk.Warn("script error, job accepted unchanged: " + err.Error())
		}
		return sdk.Reject("script error: " + err.Error())
	}
	message := strings.TrimRight(strings.Join(c.messages, "\n"), "\n")
	if code, numeric := interp.ToNumber(result); numeric && code != 0 { // as in Slurm, other values mean success
		return sdk.Reject(cmp.Or(message, site.script+" returned "+errorName(int(code))))
	}
	if set := job.amendment(); set != (abi.Amendment{}) {
		return sdk.Amend(set, message)
	}
	return sdk.Warn(message)
}

func (c *call) invoke(job *descriptor) (lua.LValue, error) {
	c.quiet = true // configure has logged the top level once
	if _, err := c.Run("dofile", lua.LString(site.script)); err != nil {
		return nil, err
	}
	c.quiet, c.messages = false, nil
	switch update := c.request.Update; {
	case update == nil:
		return c.Run(submitFunction, c.jobDesc(job), c.partList(), lua.LNumber(c.request.UID))
	case c.GetGlobal(modifyFunction) == lua.LNil:
		return nil, fmt.Errorf("%s does not define the function %s", site.script, modifyFunction)
	default:
		return c.Run(modifyFunction, c.jobDesc(job), c.jobRec(), c.partList(), lua.LNumber(update.UID))
	}
}

// command answers ls and cat for the given files, and id and groups for the job's owner. It runs nothing.
func (c *call) command(line string) (output string, ok bool) {
	r := c.request
	words := strings.Fields(strings.NewReplacer("2>/dev/null", "", "2>&1", "", "/usr/bin/", "", "/bin/", "", "'", "", `"`, "").Replace(line))
	switch words = slices.DeleteFunc(words, func(word string) bool { return word == "-1" }); {
	case len(words) == 2 && words[0] == "ls":
		return site.files.List(words[1])
	case len(words) == 2 && words[0] == "cat":
		return site.files.Text(words[1])
	}
	owner := slices.IndexFunc(words, func(word string) bool { return word == r.User || word == fmt.Sprint(r.UID) })
	if owner < 0 || len(r.Groups) == 0 {
		return "", false
	}
	switch strings.ReplaceAll(strings.Join(slices.Delete(words, owner, owner+1), ""), "-", "") {
	case "idGn", "idnG":
		output = strings.Join(r.Groups, " ")
	case "idgn", "idng":
		output = r.Groups[0]
	case "idun", "idnu":
		output = r.User
	case "idu":
		output = fmt.Sprint(r.UID)
	case "idg":
		output = fmt.Sprint(r.GID)
	case "groups":
		output = r.User + " : " + strings.Join(r.Groups, " ")
	}
	return output + "\n", output != ""
}

// record returns a table whose fields come from get and go to set. For an unsupported field, get returns Go's nil
// and set returns false. A nil set makes the table read-only.
func (c *call) record(name string, get func(field string) lua.LValue, set func(l *lua.LState, field string) bool) *lua.LTable {
	ignored := func(field string) bool { return slices.Contains(site.Get("ignore_fields").Texts(), field) }
	table := c.CreateTable(0, 0)
	return bridge.Computed(c.LState, table, func(l *lua.LState, field string) lua.LValue {
		switch value := get(field); {
		case value != nil:
			return value
		case ignored(field):
		case site.Get("strict").Bool(false):
			l.RaiseError("unsupported field %s.%s", name, field)
		default: // Slurm returns nil for unknown names, and published scripts rely on it
			c.log(abi.LogWarn, fmt.Sprintf("%sunsupported field %s.%s reads as unset", interp.Where(l), name, field))
		}
		return unsetValue(field)
	}, func(l *lua.LState, field string, value lua.LValue) {
		if ignored(field) {
			table.RawSetString(field, value)
		} else if set == nil || !set(l, field) {
			l.RaiseError("unsupported field: cannot set %s.%s; remove the assignment or list the field in ignore_fields", name, field)
		}
	})
}

// unsetValue returns what Slurm shows for an option that Rowel does not have, when it is not given.
func unsetValue(field string) lua.LValue {
	switch field {
	case "core_spec", "ntasks_per_core", "ntasks_per_gpu", "ntasks_per_tres", "reboot":
		return noVal16
	case "cpu_freq_gov", "cpu_freq_max", "cpu_freq_min", "delay_boot", "max_cpus", "site_factor":
		return noVal
	case "immediate", "power_flags", "spank_job_env_size", "het_job_id", "pack_job_id", "end_time", "boards_per_node",
		"ntasks_per_board", "sockets_per_board":
		return lua.LNumber(0)
	}
	return lua.LNil
}
