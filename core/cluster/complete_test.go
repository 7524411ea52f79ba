package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestAdmissionIsDenied(t *testing.T) {
	const gpus = `"gres":"gpu:2",`
	for rule, c := range map[string]struct {
		spec, job string
		denied    bool
	}{
		"the partition needs a reservation": {cpu(`"requires_reservation":true`), ``, true},
		"the job names one":                 {cpu(`"requires_reservation":true`), `"terms":{"reservation":"a"}`, false},
		"the partition denies the user":     {cpu(`"deny":{"users":["ann"]}`), ``, true},
		"it denies another":                 {cpu(`"deny":{"users":["bob"]}`), ``, false},
		"more than the memory per GPU":      {cpu(`"jobs":{"max_memory":{"per_gpu_mib":100}}`), gpus + `"memory_mib":201`, true},
		"exactly that":                      {cpu(`"jobs":{"max_memory":{"per_gpu_mib":100}}`), gpus + `"memory_mib":200`, false},
		"more than the memory per node":     {cpu(`"jobs":{"max_memory":{"per_node_mib":100}}`), `"memory_mib":101`, true},
		"that is no limit per GPU":          {cpu(`"jobs":{"max_memory":{"per_node_mib":100}}`), gpus + `"memory_mib":100`, false},
	} {
		err := classOf(t, c.spec).Admit(asking(t, c.job))
		expect(t, rule, [2]bool{err != nil, core.KindOf(err) == core.Denied}, [2]bool{c.denied, c.denied})
	}
}

func TestAssignKeepsWhatAJobNames(t *testing.T) {
	rules := ruled(t, `"accounts":[{"name":"arts"},{"name":"physics"}],"users":[{"name":"ann","accounts":[{"account":"arts"},{"account":"physics"}]}]`)
	for named, want := range map[string]string{"": "arts", "physics": "physics"} {
		job := ask(func(j *core.JobSpec) { j.Account = named })
		rules.Assign(job)
		expect(t, "account "+named, job.Account, want)
	}
	expect(t, "an account that exists", rules.Account("arts") != nil, true)
}

func TestPartitionBoundsANodeRange(t *testing.T) {
	for _, c := range []struct{ limit, nodes, most, want uint32 }{{0, 1, 5, 5}, {3, 1, 5, 3}, {3, 3, 5, 3}, {3, 4, 5, 5}, {3, 1, 2, 2}} {
		job := ask(sized(c.nodes, 5), upTo(c.most))
		classOf(t, cpu(fmt.Sprint(`"max_nodes":`, c.limit))).complete(job)
		expect(t, fmt.Sprintf("%+v", c), job.MaxNodes, c.want)
	}
}

func TestTimeLimitThatAJobGets(t *testing.T) {
	rules := ruled(t, `"partitions":[{"name":"cpu","default":true,"time_limit":"1h"},{"name":"drain","state":"drain","time_limit":"2h"},
		{"name":"off","state":"inactive","time_limit":"3h"},{"name":"small","min_nodes":2,"time_limit":"4h"}]`)
	for list, want := range map[string]time.Duration{"drain,cpu": 1, "off,cpu": 1, "small,cpu": 1, "small,drain": 4} {
		expect(t, list, rules.TimeLimitOf(ask(endlessly, withTerms(core.Terms{Partitions: list}))), want*time.Hour)
	}
	job := ask(func(j *core.JobSpec) { j.TimeLimit = time.Minute })
	expect(t, "its own", rules.TimeLimitOf(job), time.Minute)
	job.SetOmitted(core.OmittedTime)
	expect(t, "its own, although that was a default", rules.TimeLimitOf(job), time.Minute)
	rules.Complete(job)
	expect(t, "an earlier default is replaced", job.TimeLimit, time.Hour)
}

func TestWhenSlurmCountsAJobAsEndless(t *testing.T) {
	const limit = `"limits":{"per_job":{"minutes":"cpu=100"`
	maximal := omitting(core.OmittedTime)
	for rule, c := range map[string]struct {
		spec string
		job  *core.JobSpec
		want core.Code
	}{
		"it has only the partition's maximum": {normal(limit + `}}`), ask(maximal), "job_minutes_need_time"},
		"it has its own limit":                {normal(limit + `}}`), ask(), ""},
		"it has a minimum":                    {normal(limit + `}}`), ask(maximal, withTerms(core.Terms{MinTime: time.Minute})), ""},
		"the partition has a default":         {cpu(`"time_limit":"1h"`) + "," + normal(limit+`}}`), ask(maximal), ""},
		"a wall limit gives a default":        {normal(limit + `,"wall":"1h"}}`), ask(maximal), ""},
	} {
		expect(t, rule, codeOf(classOf(t, c.spec).Standing(c.job, 1)), c.want)
	}
	expect(t, "no partition", ruled(t, "").Class(Key{Partition: "none"}).FollowsSlurm(), false)
	expect(t, "no limit under a maximum", codeOf(classOf(t, cpu(`"max_time":"1h"`)).Standing(ask(endlessly), 1)), "partition_time_limit")
}

func TestWhichOptionsAreNotedAsOmitted(t *testing.T) {
	const some = core.OmittedCPUs | core.OmittedNodes | core.OmittedRequeue
	for rule, c := range map[string]struct {
		job, script string
		options     []string
		want        core.Omitted
	}{
		"a script with other options": {``, "#!", []string{"time"}, some},
		"a command":                   {``, "", []string{"time"}, some &^ core.OmittedRequeue},
		"an older client":             {``, "", nil, core.OmittedCPUs},
		"a node count":                {``, "", []string{"nodes"}, core.OmittedCPUs},
		"a node list":                 {`"terms":{"node_list":"n1"}`, "", []string{"nodelist"}, core.OmittedCPUs},
		"CPUs per task":               {`"cpus_per_task":2`, "", nil, 0},
		"CPUs per GPU":                {`"gres":"gpu:1","terms":{"cpus_per_gpu":2}`, "", nil, 0},
		"an invalid job":              {`"tasks":0`, "#!", []string{"time"}, 0},
	} {
		s := core.Submission{Spec: *asking(t, c.job), Options: c.options, Payload: core.Payload{Script: []byte(c.script)}}
		s.Spec.Name = "job"
		ruled(t, "").ApplyDefaults(&s)
		expect(t, rule, s.Spec.From().Omitted&some, c.want)
	}
	s := core.Submission{Spec: *asking(t, `"name":"job"`)}
	ruled(t, cpu(`"jobs":{"default_memory":{"per_node_mib":100}}`)).ApplyDefaults(&s)
	expect(t, "a job with one partition is completed", s.Spec.MemoryMiB, 100)
}

func TestWhatAPartitionAddsToAJob(t *testing.T) {
	type added struct {
		exclusive, byUser, impliedByUser, exactMemory, nodeMemory bool
		cpusPerGPU, cpusPerNode                                   uint32
	}
	const zero, perCPU = `"zero_means_all_memory":true`, `"max_memory":{"per_cpu_mib":100}`
	for rule, c := range map[string]struct {
		rules, job string
		want       added
	}{
		"nodes for one user":           {`"exclusive_user":true`, ``, added{byUser: true, impliedByUser: true}},
		"it has asked for that":        {`"exclusive_user":true`, `"terms":{"exclusive_user":true}`, added{byUser: true}},
		"it has asked for more":        {`"exclusive_user":true`, `"exclusive":true`, added{exclusive: true}},
		"whole nodes without memory":   {`"exclusive_memory":false`, `"exclusive":true`, added{exclusive: true, exactMemory: true}},
		"whole nodes with memory":      {`"exclusive_memory":true`, `"exclusive":true,"terms":{"exact_memory":true}`, added{exclusive: true}},
		"zero is all memory":           {zero, `"terms":{"all_memory":true}`, added{nodeMemory: true}},
		"no request is not zero":       {zero, ``, added{}},
		"all memory needs all CPUs":    {zero + "," + perCPU, `"terms":{"all_memory":true}`, added{exclusive: true, nodeMemory: true}},
		"unless an amount replaced it": {zero + "," + perCPU, `"memory_mib":100,"terms":{"all_memory":true}`, added{}},
		"or memory does not count":     {zero + `,"count_memory":false,` + perCPU, `"terms":{"all_memory":true}`, added{}},
		"memory needs more CPUs":       {perCPU, `"memory_mib":101`, added{cpusPerNode: 2}},
		"CPUs for each GPU":            {`"cpus_per_gpu":3`, `"gres":"gpu:1"`, added{cpusPerGPU: 3}},
		"no GPU":                       {`"cpus_per_gpu":3`, ``, added{}},
	} {
		job := asking(t, c.job, omitting(core.OmittedCPUs))
		ruled(t, cpu(`"jobs":{`+c.rules+`}`)).Complete(job)
		on := job.On()
		got := added{job.Exclusive, on.ExclusiveUser, job.Omits(core.OmittedExclusiveUser), on.ExactMemory, on.NodeMemory, on.CPUsPerGPU, on.CPUsPerNode}
		expect(t, rule, got, c.want)
	}
}

func TestClosedPartitionSendsJobsToItsAlternate(t *testing.T) {
	rules := ruled(t, `"partitions":[{"name":"a","default":true,"state":"drain","alternate":"b"},
		{"name":"b","state":"inactive","alternate":"c"},{"name":"c","alternate":"a"},{"name":"down","state":"down","alternate":"c"},
		{"name":"loop","state":"drain","alternate":"loop"},{"name":"none","state":"drain"}]`)
	for given, want := range map[string]string{
		"": "c", "a": "c", "c": "c", "down": "down", "loop": "loop", "none": "none", "unknown": "unknown", "a,down": "c,down", "a,b": "c,b",
	} {
		job := &core.JobSpec{Terms: &core.Terms{}}
		job.Partition, job.Terms.Partitions = core.SplitPartitions(given)
		rules.Redirect(job)
		expect(t, "partition "+given, strings.Join(job.Partitions(), ","), want)
		expect(t, "the first of "+given, job.Partition, job.Partitions()[0])
	}
}
