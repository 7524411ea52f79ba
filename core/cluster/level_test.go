package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

const tiers = `"partitions":[{"name":"cpu","default":true,"tier":1,"preempt":"requeue","jobs":{"min_run_time":"1h"}},
	{"name":"mid","tier":2,"preempt":"cancel","jobs":{"min_run_time":"2h"}},{"name":"safe","tier":1,"jobs":{"min_run_time":"3h"}},{"name":"top","tier":3}]`

func TestHeterogeneousJobMakesWayOnlyAsAWhole(t *testing.T) {
	rules := ruled(t, tiers)
	level := func(partition string) Level { return rules.Class(Key{Partition: partition}).Level }
	for rule, c := range map[string]struct {
		second       string
		ended        bool
		byMid, byTop bool
		exemptHours  float64
	}{
		"equal components":            {"cpu", false, true, true, 1},
		"one of a higher tier":        {"mid", false, false, true, 2},
		"one that is never preempted": {"safe", false, false, false, 1},
		"that one has ended":          {"safe", true, true, true, 1},
	} {
		jobs := map[core.JobID]*core.Job{}
		for i, partition := range []string{"cpu", c.second} {
			spec := asking(t, fmt.Sprintf(`"partition":%q,"terms":{"het_size":2,"het_offset":%d}`, partition, i))
			jobs[core.JobID(i+1)] = runningJob(core.JobID(i+1), spec, 1)
		}
		if c.ended {
			jobs[2].State = core.JobCompleted
		}
		var classes Classes
		find := func(id core.JobID) *core.Job { return jobs[id] }
		victim, exempt := classes.AsVictim(rules, jobs[1], find)
		again, _ := classes.AsVictim(rules, jobs[1], find)
		expect(t, rule+": levels compare equal", again, victim)
		expect(t, rule, [2]bool{rules.Preempts(level("mid"), victim), rules.Preempts(level("top"), victim)}, [2]bool{c.byMid, c.byTop})
		expect(t, rule+": exempt", exempt.Sub(noon).Hours(), c.exemptHours)
		expect(t, rule+": further levels", victim.Also != nil, c.second != "cpu" && !c.ended)
	}
	victim, _ := new(Classes).AsVictim(rules, runningJob(1, ask(), 1), nil)
	expect(t, "an ordinary job", victim, level("cpu"))
}

func TestSettingsOfPreemption(t *testing.T) {
	job := runningJob(1, ask(), 1)
	expect(t, "no minimum run time", classOf(t, cpu(`"preempt":"cancel"`)).ExemptUntil(job), time.Time{})
	expect(t, "no preemption", classOf(t, cpu(`"jobs":{"min_run_time":"1h"}`)).ExemptUntil(job), time.Time{})
	for _, yields := range []bool{true, false} {
		expect(t, "yield_to_tiers", classOf(t, cpu(fmt.Sprintf(`"jobs":{"yield_to_tiers":%t}`, yields))).Level.QOSOnly, !yields)
	}
	partition := cpu(`"jobs":{"grace_time":"1m"}`)
	for spec, want := range map[string]time.Duration{
		partition: time.Minute, partition + "," + normal(`"priority":1`): time.Minute, partition + "," + normal(`"grace_time":"2m"`): 2 * time.Minute,
	} {
		expect(t, "the grace time of "+spec, ruled(t, spec).GraceTime(ask()), want)
	}
	const lists = `"qos":[{"name":"high","preempts":["normal"]},{"name":"normal"}]`
	for spec, want := range map[string]bool{normal(`"priority":1`): false, tiers: true, lists: true} {
		expect(t, "levels in "+spec, ruled(t, spec).Levelled(), want)
	}
	expect(t, "a QOS without a list", ruled(t, lists).PreemptsByQOS("normal"), false)
	expect(t, "licenses in a partition that is gone", ruled(t, "").ReclaimsLicenses(asking(t, `"partition":"gone","terms":{"licenses":"a:1"}`)), false)
}
