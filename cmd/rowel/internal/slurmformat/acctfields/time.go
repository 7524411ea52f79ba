package acctfields

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// times returns the fields of points in time and of durations.
func (o *Options) times() []definition {
	at := func(t time.Time) string { return slurmfmt.Time(t, o.Now) }
	started := func(r step) string { return at(r.Step.StartedAt) }
	start := func(j job) string {
		if nominal, _ := importedTime(j, "StartRaw"); !nominal.IsZero() { // Slurm gives some cancelled jobs a start
			return at(nominal)
		}
		if j.StartedAt.IsZero() && j.State.Terminal() {
			return "None"
		}
		return at(j.StartedAt)
	}
	limit := func(j job) string { return notation.TimeLimit(j.Spec.TimeLimit) }
	minutes := func(j job) string {
		if j.Spec.TimeLimit == core.Unlimited {
			return limit(j)
		}
		return fmt.Sprint(slurmfmt.Limit(j.Spec.TimeLimit).Number)
	}
	table := []definition{
		{name: "Submit", width: 19, kind: date, job: func(j job) string { return at(j.SubmittedAt) }, step: started},
		{name: "Eligible", width: 19, kind: date, job: func(j job) string { return at(o.Eligible(j)) }, step: started},
		{name: "Start", width: 19, kind: date, job: start, step: started},
		{
			name: "End", width: 19, kind: date,
			job:  func(j job) string { return at(j.EndedAt) },
			step: func(r step) string { return at(r.Step.EndedAt) },
		},
		{name: "TimelimitRaw", width: 10, kind: word, job: minutes},
		{
			name: "Timelimit", width: 10, kind: word, job: limit,
			step: func(r step) string {
				if r.Step.TimeLimit == core.Unlimited {
					return ""
				}
				return notation.Duration(r.Step.TimeLimit)
			},
		},
		duration("Suspended", notation.Duration, func(r view.Record) time.Duration {
			if r.Step != nil && (r.Step.ID != core.BatchStep || r.Step.Imported != "") {
				return view.ImportedSuspension(r.Step)
			}
			return o.Suspended(r.Job)
		}),
		duration("Elapsed", notation.Duration, o.elapsed),
		duration("ElapsedRaw", seconds, o.elapsed),
		duration("CPUTime", notation.Duration, o.allocatedTime),
		duration("CPUTimeRAW", seconds, o.allocatedTime),
	}
	return append(table, o.waitTimes("Planned", "PlannedCPU")...)
}

// waitTimes returns the fields of the time in the queue, which Slurm renamed in 23.02.
func (o *Options) waitTimes(wall, cpu string) []definition {
	cpuTime := func(j job) time.Duration { return o.Planned(j) * time.Duration(slurmfmt.Requested(j).CPUs) }
	return []definition{
		{name: wall, width: 10, kind: number, job: func(j job) string { return notation.Duration(o.Planned(j)) }},
		{name: cpu, width: 10, kind: number, job: func(j job) string { return notation.Duration(cpuTime(j)) }},
		{name: cpu + "RAW", width: len(cpu + "RAW"), kind: number, job: func(j job) string { return seconds(cpuTime(j)) }},
	}
}

// duration defines a field that jobs and steps compute in the same way.
func duration(name string, format func(time.Duration) string, of func(view.Record) time.Duration) definition {
	value := func(r view.Record) string { return format(of(r)) }
	return definition{
		name: name, width: 10, kind: number,
		job:  func(j job) string { return value(view.Record{Job: j}) },
		step: value,
	}
}

func seconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }

func (o *Options) elapsed(r view.Record) time.Duration { return r.Elapsed(o.Now) }

func (o *Options) allocatedTime(r view.Record) time.Duration {
	if r.Step != nil {
		return o.elapsed(r) * time.Duration(r.Step.CPUs)
	}
	return o.elapsed(r) * time.Duration(view.CPUCount(r.Job))
}

// Eligible returns the time from which a job could start, or zero while it is held or has open dependencies.
func (o *Options) Eligible(j *core.Job) time.Time {
	eligible := slurmjob.Of(j).Eligible()
	if recorded, imported := importedTime(j, "EligibleRaw"); imported {
		eligible = recorded
	}
	if !eligible.IsZero() && eligible.Before(o.Since) {
		return o.Since
	}
	return eligible
}

// Planned returns how long a job has waited since it became eligible, in whole seconds.
func (o *Options) Planned(j *core.Job) time.Duration {
	eligible := o.Eligible(j)
	if eligible.IsZero() {
		return 0
	}
	return max(cmp.Or(j.StartedAt, j.EndedAt, o.Now).Sub(eligible), 0).Truncate(time.Second)
}

// Suspended returns how long a job has been suspended in total.
func (o *Options) Suspended(j *core.Job) time.Duration {
	pause := j.Paused()
	if pause.Since.IsZero() {
		return pause.Earlier
	}
	return pause.Earlier + max(cmp.Or(j.EndedAt, o.Now).Sub(pause.Since), 0)
}
