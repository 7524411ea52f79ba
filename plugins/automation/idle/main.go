// Idle is an automation that warns the owner of a job whose GPUs or CPUs stay idle, and then cancels the job. When many
// jobs stop working together, it only warns the operator.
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
	cancel, gpusAlone     bool
	outageJobs            int      // negative: from the number of jobs
	cpu, gpu              float64  // percent of one
	ofAllocation          bool     // cpu and gpu are percent of all that the job has instead
	partitions, exempt    []string // no partitions: all
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "idle", Version: "0.3.2", ConfigSchema: schema,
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
	s.ofAllocation = v.Get("percent_of").Text("") == "allocation"
	s.partitions, s.exempt = v.Get("partitions").Texts(), v.Get("exempt_users").Texts()
	s.gpusAlone, s.outageJobs = v.Get("gpus_alone").Bool(true), int(v.Get("outage_jobs").Int(-1))
	return nil
}

// maxDelay is how late a measurement may be, in milliseconds, for the delay to count as idle time.
const maxDelay = 15_000

// workingCPU is the percentage of a CPU above which a job has done more than start.
const workingCPU = 10

// sample is the state of one attempt, under the key "JOB.ATTEMPT".
type sample struct {
	at, cpu       int64 // of the last measurement
	since, warned int64 // when it became idle, and when its owner was told; 0: not
	worked        bool  // it was seen busy
	hasGPUs       bool  // they were measured at some time
}

// watch is a running job with its sample.
type watch struct {
	*abi.JobInfo
	sample
	key   string
	fresh bool // this call has a new measurement
}

// wholeJobs has, by leader, since when all components of a heterogeneous job are idle; 0: one is not, or is not judged.
type wholeJobs map[uint64]int64

func (whole wholeJobs) note(job *abi.JobInfo, since int64) {
	if others, seen := whole[job.HetLeader]; since == 0 || !seen || others != 0 && since > others {
		whole[job.HetLeader] = since
	}
}

func (whole wholeJobs) idleSince(w *watch) int64 {
	if w.HetLeader == 0 {
		return w.since
	}
	return whole[w.HetLeader]
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	if !r.Timer {
		return
	}
	answer.Wake(r.Now + settings.interval)
	var jobs []*watch
	watched, whole := map[string]bool{}, wholeJobs{}
	for i := range r.Running {
		job := &r.Running[i]
		if job.State != "RUNNING" || slices.Contains(settings.exempt, job.User) ||
			len(settings.partitions) > 0 && !slices.Contains(settings.partitions, job.Partition) {
			whole.note(job, 0)
			continue
		}
		w := &watch{JobInfo: job, key: strconv.FormatUint(job.ID, 10) + "." + strconv.FormatUint(uint64(job.Attempt), 10)}
		w.sample = parse(r.Data.Get(w.key))
		w.measure()
		whole.note(job, w.since)
		jobs, watched[w.key] = append(jobs, w), true
	}
	for _, key := range r.Data.Keys("") {
		if !watched[key] {
			r.Data.Delete(key)
		}
	}
	stalled := stalledTogether(jobs)
	for w := range stalled {
		whole.note(w.JobInfo, 0)
	}
	for _, w := range jobs {
		if r.Data.Free() <= 256 && r.Data.Get(w.key) == nil || r.Data.Free() <= 64 {
			continue
		}
		if since := whole.idleSince(w); stalled[w] || since == 0 {
			w.warned = 0 // afterwards it gets a new warning, and the whole grace time
		} else if w.fresh && len(answer.Actions) < abi.MaxActions-1 {
			w.act(answer, since)
		}
		if w.at != 0 {
			r.Data.Set(w.key, w.text())
		}
	}
	answer.Do(abi.Action{Kind: abi.ActionWarn, Reason: outageWarning(jobs, stalled)})
}

// measure compares a job's new measurement with the last. By default a job's size does not matter.
func (w *watch) measure() {
	percent, measured := w.Values["gpu_utilization"] // of its allocation
	measured = measured && w.GPUs+w.Shards > 0
	if w.Measured <= w.at {
		return
	}
	last := w.sample
	w.sample = sample{at: w.Measured, cpu: int64(w.CPUMilliseconds), worked: last.worked, hasGPUs: last.hasGPUs || measured}
	if last.at == 0 || w.cpu < last.cpu {
		return
	}
	cpu := 100 * float64(w.cpu-last.cpu) / float64(w.at-last.at)
	leastCPU, leastGPU := settings.cpu, settings.gpu/float64(max(w.GPUs, 1))
	if settings.ofAllocation {
		leastCPU, leastGPU = settings.cpu*float64(w.CPUs), settings.gpu
	}
	busyGPU := measured && percent >= leastGPU
	if busyGPU || cpu >= leastCPU && !(settings.gpusAlone && w.hasGPUs) {
		w.worked = w.worked || busyGPU || cpu >= workingCPU
		return
	}
	gap := w.at - last.at - settings.interval // without a leader or an agent
	switch {
	case w.hasGPUs && !measured && last.since == 0:
		return
	case w.hasGPUs && !measured: // its GPUs may be busy
		gap = w.at - last.at
	case gap <= maxDelay:
		gap, w.fresh = 0, true
	default:
		w.fresh = true
	}
	w.since = cmp.Or(last.since, last.at) + gap
	if last.warned != 0 {
		w.warned = last.warned + gap
	}
}

// act warns about an idle job or cancels it, if that is due.
func (w *watch) act(answer *abi.AutomationAnswer, since int64) {
	what := "CPUs"
	if w.hasGPUs {
		what = "GPUs"
	}
	action := abi.Action{Job: w.ID, Attempt: w.Attempt, Reason: "its " + what + " have been idle for " + minutes(w.at-since)}
	switch {
	case w.warned == 0 && w.at-since >= settings.warn:
		action.Kind, w.warned = abi.ActionNotify, w.at
		if settings.cancel {
			action.Reason += "; it is cancelled in " + minutes(settings.grace) + " unless it uses them"
		}
		answer.Do(action)
	case w.warned != 0 && settings.cancel && w.at-w.warned >= settings.grace:
		action.Kind = abi.ActionCancel
		answer.Do(action)
	}
}

func minutes(ms int64) string {
	if ms < 120_000 {
		return strconv.FormatInt(ms/1000, 10) + " s"
	}
	return strconv.FormatInt(ms/60_000, 10) + " min"
}

func (s *sample) fields() [4]*int64 { return [4]*int64{&s.at, &s.cpu, &s.since, &s.warned} }

// parse reads four numbers, and flags after a comma. Version 0.1.0 takes a number with flags for 0, so after a rollback
// it only repeats its warning.
func parse(text []byte) (s sample) {
	numbers, flags, _ := strings.Cut(string(text), ",")
	for i, field := range strings.Fields(numbers) {
		*s.fields()[i], _ = strconv.ParseInt(field, 36, 64)
	}
	s.worked, s.hasGPUs = strings.Contains(flags, "w"), strings.Contains(flags, "g")
	return s
}

func (s sample) text() (text []byte) {
	for _, field := range s.fields() {
		text = append(strconv.AppendInt(text, *field, 36), ' ')
	}
	text[len(text)-1] = ','
	if s.worked {
		text = append(text, 'w')
	}
	if s.hasGPUs {
		text = append(text, 'g')
	}
	return text
}
