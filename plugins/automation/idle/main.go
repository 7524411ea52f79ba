// Idle is an automation that warns the owner of a job whose GPUs or CPUs stay idle, and then cancels the job.
package main

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings has its times in milliseconds.
var settings struct {
	interval, warn, grace int64
	cancel                bool
	cpu, gpu              float64  // percent; a job below it is idle
	partitions, exempt    []string // no partitions: all
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "idle", Version: "0.1.1", ConfigSchema: schema,
		Description: "Warns about jobs whose GPUs or CPUs stay idle, and then cancels them.",
	},
	Inputs: []string{abi.InputMeasured, abi.InputState}, Grants: []string{"action:notify", "action:cancel"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	s := &settings
	s.interval, s.cancel = 1000*v.Get("interval_seconds").Int(60), v.Get("cancel").Bool(true)
	s.warn, s.grace = 1000*v.Get("warn_seconds").Int(1800), 1000*v.Get("grace_seconds").Int(1800)
	s.cpu, s.gpu = v.Get("cpu_percent").Float(1), v.Get("gpu_percent").Float(5)
	s.partitions, s.exempt = v.Get("partitions").Texts(), v.Get("exempt_users").Texts()
	return nil
}

// maxDelay is how late a measurement may be, in milliseconds, for the delay to count as idle time.
const maxDelay = 15_000

// sample is the state of one attempt, under the key "JOB.ATTEMPT".
type sample struct {
	at, cpu       int64 // of the last measurement
	since, warned int64 // when it became idle, and when its owner was told; 0: not
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	if !r.Timer {
		return
	}
	answer.Wake(r.Now + settings.interval)
	watched := map[string]bool{}
	for i := range r.Running {
		job := &r.Running[i]
		if job.State != "RUNNING" || slices.Contains(settings.exempt, job.User) ||
			len(settings.partitions) > 0 && !slices.Contains(settings.partitions, job.Partition) {
			continue
		}
		key := strconv.FormatUint(job.ID, 10) + "." + strconv.FormatUint(uint64(job.Attempt), 10)
		watched[key] = true
		last := parse(r.Data.Get(key))
		if job.Measured > last.at && len(answer.Actions) < abi.MaxActions && r.Data.Free() > 256 {
			r.Data.Set(key, judge(job, last, answer).text())
		}
	}
	for _, key := range r.Data.Keys("") {
		if !watched[key] {
			r.Data.Delete(key)
		}
	}
}

// judge compares a job's new measurement with the last. A job whose GPUs are measured is judged by them alone.
func judge(job *abi.JobInfo, last sample, answer *abi.AutomationAnswer) sample {
	next := sample{at: job.Measured, cpu: int64(job.CPUMilliseconds)}
	what, isIdle := "CPUs", 100*float64(next.cpu-last.cpu) < settings.cpu*float64(next.at-last.at)*float64(job.CPUs)
	if percent, measured := job.Values["gpu_utilization"]; measured && job.GPUs+job.Shards > 0 {
		what, isIdle = "GPUs", percent < settings.gpu
	}
	if !isIdle || last.at == 0 || next.cpu < last.cpu {
		return next
	}
	next.since, next.warned = cmp.Or(last.since, last.at), last.warned
	if gap := next.at - last.at - settings.interval; gap > maxDelay { // there was no leader, or no agent
		next.since += gap
		if next.warned != 0 {
			next.warned += gap
		}
	}
	action := abi.Action{Job: job.ID, Attempt: job.Attempt, Reason: "its " + what + " have been idle for " + minutes(next.at-next.since)}
	switch {
	case next.warned == 0 && next.at-next.since >= settings.warn:
		if action.Kind, next.warned = abi.ActionNotify, next.at; settings.cancel {
			action.Reason += "; it is cancelled in " + minutes(settings.grace) + " unless it uses them"
		}
		answer.Do(action)
	case next.warned != 0 && settings.cancel && next.at-next.warned >= settings.grace:
		action.Kind = abi.ActionCancel
		answer.Do(action)
	}
	return next
}

func minutes(ms int64) string {
	if ms < 120_000 {
		return strconv.FormatInt(ms/1000, 10) + " s"
	}
	return strconv.FormatInt(ms/60_000, 10) + " min"
}

func (s *sample) fields() [4]*int64 { return [4]*int64{&s.at, &s.cpu, &s.since, &s.warned} }

func parse(text []byte) (s sample) {
	for i, field := range strings.Fields(string(text)) {
		*s.fields()[i], _ = strconv.ParseInt(field, 36, 64)
	}
	return s
}

func (s sample) text() (text []byte) {
	for _, field := range s.fields() {
		text = append(strconv.AppendInt(text, *field, 36), ' ')
	}
	return text
}
