package cluster

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestLimitsOnAnAllocation(t *testing.T) {
	class := classOf(t, normal(`"deny_on_limit":true,"limits":{"per_job":{"cpus":8,"per_node":"cpu=4"}}`))
	expect(t, "at the limit", codeOf(class.Exceeds(&Demand{Nodes: 2, CPUs: 8})), "")
	expect(t, "above it", codeOf(class.Exceeds(&Demand{Nodes: 3, CPUs: 9})), "job_size_limit")
	job := ask(sized(1, 6), upTo(2))
	expect(t, "too many on one node", codeOf(class.ExceedsOn(job, 1)), "job_node_limit")
	expect(t, "spread over two", codeOf(class.ExceedsOn(job, 2)), "")
	expect(t, "a waiting job may get more nodes", codeOf(class.Standing(job, 1)), "")
	expect(t, "admission takes the fewest", core.KindOf(class.Admit(job)), core.Denied)
	class = classOf(t, normal(`"limits":{"per_job":{"cpus":5}}`))
	expect(t, "other limits are not about one node", codeOf(class.ExceedsOn(job, 1)), "")
	expect(t, "more nodes do not help against them", codeOf(class.Standing(job, 1)), "job_size_limit")
}

func TestWhyNodesExceedALimit(t *testing.T) {
	threaded := nodesOf("", 8)
	threaded[0].Labels = map[string]string{core.LabelThreads: "2"}
	const cores = `"terms":{"layout":{"threads_per_core":1}}`
	for rule, c := range map[string]struct {
		limit, job string
		nodes      []*core.Node
		want       core.Code
	}{
		"a core counts with its threads":   {`"cpus":1`, cores, threaded, "job_size_limit_cores"},
		"a core has one thread":            {`"cpus":1`, cores, nodesOf("", 8), ""},
		"a job of threads":                 {`"cpus":1`, ``, threaded, ""},
		"all memory":                       {`"memory_mib":100`, `"terms":{"all_memory":true,"node_memory":true}`, threaded, "job_size_limit_memory"},
		"all memory, and too many cores":   {`"cpus":1`, `"terms":{"node_memory":true,"layout":{"threads_per_core":1}}`, threaded, "job_size_limit_cores"},
		"memory for each thread":           {`"memory_mib":100`, `"mem_per_cpu_mib":100,"terms":{"layout":{"whole_cores":true}}`, threaded, "job_size_limit"},
		"each node is judged by itself":    {`"per_node":"cpu=4"`, `"nodes":2,"tasks":2,"exclusive":true`, nodesOf("", 4, 4), ""},
		"one of them is too large":         {`"per_node":"cpu=4"`, `"nodes":2,"tasks":2,"exclusive":true`, nodesOf("", 8, 8), "job_size_limit_exclusive"},
		"the request is another check's":   {`"cpus":1`, `"cpus_per_task":2`, threaded, ""},
		"also on cores of a single thread": {`"cpus":1`, `"cpus_per_task":2,` + cores, nodesOf("", 8), ""},
	} {
		job := asking(t, c.job)
		jobRules := fmt.Sprintf(`,"jobs":{"deny_on_limit":true,"whole_cores":%t}`, job.On().Layout.WholeCores)
		rules := ruled(t, normal(`"limits":{"per_job":{`+c.limit+`}}`)+jobRules)
		job.Name = "job"
		_, v := rules.Class(KeyOf(job)).WithinLimits(job, job.Nodes, c.nodes, func(*Count) uint64 { return 0 })
		expect(t, rule, codeOf(v), c.want)
		expect(t, rule+", at submission", rules.CheckAllocation(*job, slices.Values(c.nodes)) != nil, c.want != "")
		job.Tasks = 0
		expect(t, rule+", in an invalid job", rules.CheckAllocation(*job, slices.Values(c.nodes)), nil)
	}
}

func TestRoomForJobsOfAnotherClass(t *testing.T) {
	rules := ruled(t, `"partitions":[{"name":"cpu","default":true},{"name":"few","qos":"few"}],
		"qos":[{"name":"few","limits":{"group":{"submitted":3}}},{"name":"normal","limits":{"group":{"submitted":1}}}]`)
	from, to := rules.Class(KeyOf(ask())), rules.Class(KeyOf(asking(t, `"partition":"few"`)))
	for used, want := range map[uint64]uint32{1: 2, 3: 0} {
		room, v := to.RoomFrom(from, 5, func(*Count) uint64 { return used })
		expect(t, "a limit that both have does not count", room, want)
		expect(t, "a reason for no room", codeOf(v) == "limit_reached", want == 0)
	}
}

func TestWhatALimitSays(t *testing.T) {
	class := classOf(t, `"licenses":"lic:2,other:2",`+normal(`"limits":{"group":{"minutes":"cpu=90"},"per_account":{"tres":"gres/gpu=2"}}`))
	var said []string
	for _, take := range class.Takes(nil, &Demand{CPUs: 1, Gres: "gpu:1", Licenses: "lic:1", Time: time.Hour}) {
		said = append(said, string(codeOf(take.Verdict()))+": "+take.Count.String())
		expect(t, "minutes are shown as minutes", take.Shown(take.Most) == 90, take.Measure == Minutes)
	}
	want := []string{"run_minutes_reached: cpu-minutes of QOS normal", "limit_reached: GPUs of account physics in QOS normal", "licenses_in_use: licenses lic"}
	if !slices.Equal(said, want) {
		t.Errorf("got %q, want %q", said, want)
	}
	lost := ruled(t, normal(`"limits":{"group":{"jobs":1}}`)).Class(Key{Partition: "gone", QOS: "normal"})
	expect(t, "a job counts in its QOS after its partition is gone", lost.Limited(ask()), true)
}

func TestWhatAJobAsksFor(t *testing.T) {
	for job, want := range map[string]Demand{
		`"nodes":2,"tasks":3`: {CPUs: 3},
		`"nodes":2,"tasks":4`: {CPUs: 4},

		`"nodes":2,"tasks":2,"terms":{"gres_per_job":"gpu:3"}`: {CPUs: 2, Gres: "gpu:3"},
	} {
		got := Asked(asking(t, job), 2)
		expect(t, job, Demand{CPUs: got.CPUs, Gres: got.Gres}, want)
	}
	wall := classOf(t, normal(`"limits":{"per_job":{"wall":"1h"}}`))
	expect(t, "no time limit exceeds a wall limit", codeOf(wall.Standing(ask(endlessly), 1)), "job_time_limit")
}

func TestProductsOfResourcesAndTimeSaturate(t *testing.T) {
	for _, c := range [][4]uint64{
		{2, 60, 50, 60}, {1 << 32, 1 << 32, 100, endless}, {1 << 30, 1 << 29, 50, endless}, {1 << 29, 1 << 29, 6400, endless}, {1 << 29, 1 << 29, 1 << 20, endless},
	} {
		expect(t, "resourceSeconds", resourceSeconds(c[0], c[1], c[2]), c[3])
	}
	expect(t, "a rate at the bound", perSecond(1<<63, 2*time.Second), math.MaxUint64)
	job := ask(func(j *core.JobSpec) { j.TimeLimit = 4 * time.Second })
	for _, cpus := range []uint64{1 << 61, 1 << 62} {
		expect(t, "seconds of an allowance", ruled(t, "").ResourceSeconds(job, &Demand{CPUs: cpus}, "cpu"), math.MaxInt64)
	}
}

func TestLongestTimeUnderLimitsOnMinutes(t *testing.T) {
	const member = `"accounts":[{"name":"physics","limits":{"max":{"minutes":"cpu=40"}}}]`
	for spec, want := range map[string]time.Duration{
		normal(`"limits":{"per_job":{"minutes":"cpu=40"}}`):              20 * time.Minute,
		normal(`"limits":{"group":{"minutes":"cpu=40"}}`):                5 * time.Minute,
		normal(`"limits":{"per_job":{"minutes":"cpu=40","wall":"10m"}}`): 10 * time.Minute,
		normal(`"limits":{"per_job":{"minutes":"cpu=40","wall":"30m"}}`): 20 * time.Minute,
		normal(`"limits":{"per_job":{"minutes":"gres/gpu=40"}}`):         0,
		normal(`"limits":{"per_job":{"minutes":"cpu=4000000000"}}`):      0,
		member: 20 * time.Minute,
		`"accounts":[{"name":"physics","limits":{"group":{"minutes":"cpu=40"}}}],` +
			normal(`"overrides_accounts":true,"limits":{"group":{"minutes":"cpu=400"}}`): 50 * time.Minute,
	} {
		quarter := func(l *Limit) uint64 { return l.Most % waived / 4 }
		expect(t, spec, classOf(t, spec).LongestTime(Demand{CPUs: 2}, quarter), want)
	}
}

func TestUsageThatTakesAPassOverJobs(t *testing.T) {
	const further = `,{"name":"other"}]`
	pending := []*core.Job{pendingJob(1, ask()), pendingJob(2, ask())}
	running := []*core.Job{runningJob(3, ask(), 2)}
	for limits, want := range map[string]map[Measure]uint64{
		`"minutes":"cpu=900","cpus":9`: {Minutes: 2 * 50 * 60},
		`"accruing":1`:                 {Accruing: 1},
		`"cpus":9`:                     {},
	} {
		rules := ruled(t, `"qos":[{"name":"normal","limits":{"group":{`+limits+`}}}`+further)
		used := rules.TimedUsage(slices.Values(pending), slices.Values(running), noon.Add(10*time.Minute))
		expect(t, limits, len(used), len(want))
		for count, amount := range used {
			expect(t, limits, amount, want[count.Measure])
		}
	}
}

func TestInheritedAndReplacedLimits(t *testing.T) {
	const member = `,"users":[{"name":"ann","accounts":[{"account":"physics","limits":{"max":{%s}}}]}]`
	accounts := func(account, own string) string {
		return `"accounts":[{"name":"physics","limits":{"max":{` + account + `}}}]` + fmt.Sprintf(member, own)
	}
	for rule, c := range map[string]struct {
		spec, job string
		want      core.Code
	}{
		"a user's TRES replaces the account's key": {accounts(`"cpus":1`, `"tres":"cpu=4"`), `"cpus_per_task":4`, ""},
		"a user's key replaces the account's TRES": {accounts(`"tres":"cpu=1"`, `"cpus":4`), `"cpus_per_task":4`, ""},
		"a user's own limit applies":               {accounts(`"cpus":9`, `"tres":"cpu=4"`), `"cpus_per_task":5`, "job_size_limit"},
		"a QOS replaces the same resource":         {accounts(``, `"gres":"nic:1"`) + "," + normal(`"limits":{"per_job":{"gres":"nic:4"}}`), `"gres":"nic:2"`, ""},
		"but no other":                             {accounts(``, `"gres":"nic:1"`) + "," + normal(`"limits":{"per_job":{"gres":"fpga:4"}}`), `"gres":"nic:2"`, "job_size_limit"},
	} {
		expect(t, rule, codeOf(classOf(t, c.spec).Standing(asking(t, c.job), 1)), c.want)
	}
	rules := ruled(t, `"accounts":[{"name":"arts"},{"name":"physics"}],"users":[{"name":"ann","accounts":[
		{"account":"arts","partition":"cpu","shares":1},{"account":"physics","shares":2},{"account":"physics","partition":"cpu","shares":3}]}]`)
	expect(t, "the membership for the partition", rules.Membership(KeyOf(ask())).Shares, 3)
	expect(t, "the general one elsewhere", rules.Membership(Key{"other", "physics", "", "ann"}).Shares, 2)
}
