package cluster

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestWhichLimitsReplaceOthers(t *testing.T) {
	const part, own = `{"name":"part","limits":{"group":{"cpus":1}}}`, `"name":"normal","limits":{"group":{"cpus":2}}`
	member := func(limits string) string {
		return `,"accounts":[{"name":"physics"}],"users":[{"name":"ann","accounts":[{"account":"physics","limits":{` + limits + `}}]}]`
	}
	account := func(limits string) string { return `,"accounts":[{"name":"physics","limits":{` + limits + `}}]` }
	overriding := func(limits string) string { return normal(`"overrides_accounts":true,"limits":{` + limits + `}`) }
	for rule, c := range map[string]struct {
		spec string
		want []uint64 // the limits in force
	}{
		"both QOS apply":             {cpu(`"qos":"part"`) + `,"qos":[` + part + `,{` + own + `}]`, []uint64{1, 2}},
		"the partition's overrides":  {cpu(`"qos":"part","qos_overrides":true`) + `,"qos":[` + part + `,{` + own + `}]`, []uint64{1}},
		"the job's overrides":        {cpu(`"qos":"part"`) + `,"qos":[` + part + `,{"overrides_partition":true,` + own + `}]`, []uint64{2}},
		"one QOS in both places":     {cpu(`"qos":"normal"`) + `,"qos":[{` + own + `}]`, []uint64{2}},
		"a QOS and an account":       {`"qos":[{` + own + `}]` + account(`"group":{"cpus":3}`), []uint64{2, 3}},
		"it overrides the account":   {overriding(`"group":{"cpus":2}`) + account(`"group":{"cpus":3}`), []uint64{2}},
		"and the member":             {overriding(`"group":{"cpus":2}`) + member(`"group":{"cpus":3}`), []uint64{2}},
		"not a limit for each user":  {overriding(`"group":{"cpus":2}`) + account(`"per_user":{"cpus":3}`), []uint64{2, 3}},
		"nor with one for each user": {overriding(`"per_user":{"cpus":2}`) + account(`"group":{"cpus":3}`), []uint64{2, 3}},
		"nor another resource":       {overriding(`"group":{"nodes":2}`) + account(`"group":{"cpus":3}`), []uint64{2, 3}},
		"nor another GRES":           {overriding(`"group":{"gres":"nic:2"}`) + account(`"group":{"gres":"fpga:3"}`), []uint64{2, 3}},
		"a user's replaces a max":    {normal(`"limits":{"per_user":{"jobs":5}}`) + member(`"max":{"jobs":3}`), []uint64{5}},
		"an account's does too":      {normal(`"limits":{"per_account":{"jobs":5}}`) + member(`"max":{"jobs":3}`), []uint64{5}},
		"a group's does not":         {normal(`"limits":{"group":{"jobs":5}}`) + member(`"max":{"jobs":3}`), []uint64{3, 5}},
		"a job's replaces a max":     {normal(`"limits":{"per_job":{"cpus":5}}`) + member(`"max":{"cpus":3}`), []uint64{5}},
		"of the same resource only":  {normal(`"limits":{"per_job":{"nodes":5}}`) + member(`"max":{"cpus":3}`), []uint64{3, 5}},
		"a member's lower max":       {`"qos":[]` + member(`"group":{"jobs":5},"max":{"jobs":3}`), []uint64{3}},
		"a member's lower group":     {`"qos":[]` + member(`"group":{"jobs":2},"max":{"jobs":3}`), []uint64{2}},
	} {
		class := ruled(t, c.spec).Class(KeyOf(ask()))
		var got []uint64
		for _, l := range slices.Concat(class.held, class.perJob) {
			if l.Most != waived {
				got = append(got, l.Most)
			}
		}
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", rule, got, c.want)
		}
	}
}

func TestWhichBudgetsReplaceOthers(t *testing.T) {
	budget := func(minutes string) string { return `"limits":{"budget_minutes":"` + minutes + `"}` }
	both := func(partition, own string) string {
		return cpu(`"qos":"part"`+partition) + `,"qos":[{"name":"part",` + budget("cpu=1") + `},{"name":"normal",` + own + `}]`
	}
	account := `,"accounts":[{"name":"physics",` + budget("cpu=3") + `}]`
	for rule, c := range map[string][2]string{
		"none":                      {"", "[]"},
		"both QOS":                  {both("", budget("cpu=2")), "[1 2]"},
		"the partition's overrides": {both(`,"qos_overrides":true`, budget("cpu=2")) + account, "[1 3]"},
		"the job's overrides":       {both("", `"overrides_partition":true,`+budget("cpu=2")), "[2]"},
		"not another resource":      {both(`,"qos_overrides":true`, budget("mem=2")), "[1 2]"},
		"a QOS and an account":      {normal(budget("cpu=2")) + account, "[2 3]"},
		"it overrides the account":  {normal(`"overrides_accounts":true,`+budget("cpu=2")) + account, "[2]"},
		"only an account's":         {account[1:], "[3]"},
		"only a member's":           {`"accounts":[{"name":"physics"}],"users":[{"name":"ann","accounts":[{"account":"physics",` + budget("cpu=4") + `}]}]`, "[4]"},
	} {
		var got []int64
		rules := ruled(t, c[0])
		for _, a := range rules.BudgetsOf(ask()) {
			if a.Budget != waived {
				got = append(got, a.Budget/60)
			}
		}
		expect(t, rule, fmt.Sprint(got), c[1])
		expect(t, rule+", any", rules.HasBudgets(), c[1] != "[]")
	}
}

func TestWhatAnAssociationInherits(t *testing.T) {
	rules := ruled(t, `"fallback_qos":"a","qos":[{"name":"a"},{"name":"b"},{"name":"c"}],"accounts":[
		{"name":"top","qos":["a","b"],"default_qos":"b","limits":{"max":{"jobs":5,"gres":"fpga:1,nic:2"}}},
		{"name":"plus","parent":"top","qos":["+c"],"limits":{"max":{"jobs":5}}},
		{"name":"minus","parent":"top","qos":["-b"],"limits":{"max":{"gres":"nic:1"}}},
		{"name":"only","parent":"top","qos":["c"]},
		{"name":"more","parent":"top","qos":["a","c"],"limits":{"max":{"jobs":6}}},
		{"name":"loose","parent":"top","limits":{"max":{"jobs":6}}},
		{"name":"same","parent":"top","limits":{"max":{"jobs":5}}}]`)
	for account, want := range map[string]string{ // its QOS, default, GRES, and whether it exceeds its parent
		"plus": "[a b c] b fpga:1,nic:2 true", "minus": "[a] a fpga:1,nic:1 false", "only": "[c] c fpga:1,nic:2 true",
		"more": "[a c] a fpga:1,nic:2 true", "loose": "[a b] b fpga:1,nic:2 true", "same": "[a b] b fpga:1,nic:2 false",
	} {
		in := rules.Inherit(account, nil)
		expect(t, account, fmt.Sprintf("%v %s %s %v", in.QOS, rules.defaultQOS(Key{Account: account}), in.Max.Gres, in.Exceeds(rules.Inherit("top", nil))), want)
	}
	mixed := ruled(t, `"accounts":[{"name":"a"},{"name":"B"},{"name":"b"}],"qos":[{"name":"a"},{"name":"B"},{"name":"b"}]`)
	for given, want := range map[string]string{"A": "a", "B": "B", "X": "X"} {
		account, qos := given, given
		mixed.FoldNames(&account, nil)
		mixed.FoldNames(nil, &qos)
		expect(t, "folded "+given, [2]string{account, qos}, [2]string{want, want})
	}
}

func TestEveryCountThatIsTakenHasItsLimitListed(t *testing.T) {
	rules := ruled(t, normal(`"limits":{"group":{"cpus":1},"per_user":{"cpus":2,"nodes":3},"per_account":{"cpus":4}}`)+`,"licenses":"a:5",
		"accounts":[{"name":"physics","limits":{"group":{"cpus":6},"per_user":{"cpus":7}}}],
		"users":[{"name":"ann","accounts":[{"account":"physics","limits":{"group":{"cpus":8},"max":{"jobs":9}}}]}]`)
	taken := []*Count{
		{Scope: OfQOS, Name: "gone", User: "ann"}, {Scope: OfAccount, Name: "gone", User: "ann"}, {Scope: OfAccountInQOS, Name: "gone:physics"},
	}
	for _, take := range rules.Class(KeyOf(ask())).Takes(nil, &Demand{Nodes: 1, CPUs: 1, Licenses: "a:1"}) {
		taken = append(taken, &take.Count)
	}
	var got []uint64
	for _, l := range rules.Limits(slices.Values(taken)) {
		got = append(got, l.Most)
	}
	slices.Sort(got)
	expect(t, "limits", fmt.Sprint(got), "[1 2 3 4 5 6 7 8 9]")
}

func TestClassesShareTheNumbersOfEqualLimits(t *testing.T) {
	rules, classes := ruled(t, normal(`"limits":{"group":{"cpus":1},"per_user":{"cpus":1}}`)), Classes{}
	ann, bob := classes.Of(rules, ask()), classes.Of(rules, ask(func(j *core.JobSpec) { j.User = "bob" }))
	expect(t, "counts", len(classes.Counts()), 3)
	expect(t, "another user's class", ann == bob, false)
	expect(t, "a class is kept", classes.Of(rules, ask()) == ann, true)
	expect(t, "but not under other rules", classes.Of(ruled(t, ""), ask()) == ann, false)
	uneven := ask(sized(2, 3))
	expect(t, "CPUs", ann.Asked(uneven, 2).CPUs, 3)
	expect(t, "CPUs below the level of shares", (&Classes{RoundUp: true}).Of(rules, uneven).Asked(uneven, 2).CPUs, 4)
}

func TestComponentsCountTogether(t *testing.T) {
	const waits = `,"jobs":{"deny_on_limit":false}`
	group := func(bounds string) string { return normal(`"limits":{"group":{` + bounds + `}}`) }
	licensed := ask(withTerms(core.Terms{Licenses: "a:1"}))
	for rule, c := range map[string]struct {
		spec string
		each *core.JobSpec // of two
		want core.Code
	}{
		"at the limit":             {group(`"cpus":2`), ask(), ""},
		"above it":                 {group(`"cpus":1`), ask(), "components_over_limit"},
		"where such a job waits":   {group(`"cpus":1`) + waits, ask(), ""},
		"with a partition list":    {group(`"cpus":1`), ask(withTerms(core.Terms{Partitions: "cpu,gpu"})), ""},
		"above a limit on jobs":    {group(`"jobs":1`), ask(), "components_over_limit"},
		"which a QOS never denies": {normal(`"deny_on_limit":true,"limits":{"group":{"jobs":1}}`) + waits, ask(), ""},
		"unlike one on CPUs":       {normal(`"deny_on_limit":true,"limits":{"group":{"cpus":1}}`) + waits, ask(), "components_over_limit"},
		"all licenses":             {`"licenses":"a:2"`, licensed, ""},
		"more licenses":            {`"licenses":"a:1"`, licensed, "licenses_too_few"},
	} {
		var sum ComponentSum
		class := denying(t, c.spec).Class(KeyOf(c.each))
		expect(t, rule+", the first", sum.Add(class, c.each), nil)
		expect(t, rule, core.CodeOf(sum.Add(class, c.each)), c.want)
	}
}

func TestWhichJobsShareCPUs(t *testing.T) {
	willing := withTerms(core.Terms{Oversubscribe: true})
	for _, c := range []struct {
		rule string
		job  *core.JobSpec
		want uint32
	}{
		{`"jobs":2`, ask(willing), 2},
		{`"jobs":2`, ask(), 0},
		{`"jobs":2`, ask(willing, exclusive), 0},
		{`"jobs":2,"force":true`, ask(), 2},
		{`"jobs":1,"force":true`, ask(willing), 0},
	} {
		rules := ruled(t, cpu(`"jobs":{"oversubscribe":{`+c.rule+`}}`))
		expect(t, c.rule, rules.JobsPerCPU(c.job), c.want)
		expect(t, c.rule+", partitions", len(rules.Oversubscribed()) == 1, c.rule != `"jobs":1,"force":true`)
	}
	running := func(partition string, cpus, perCPU uint32) *core.Job {
		return &core.Job{
			Spec: &core.JobSpec{Partition: partition}, State: core.JobRunning, Placed: &core.Placer{JobsPerCPU: perCPU},
			Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: cpus}}},
		}
	}
	for rule, c := range map[string]struct {
		jobs      []*core.Job // on 8 CPUs, each for two jobs
		most, row uint32
	}{
		"a job keeps its own":       {[]*core.Job{running("cpu", 3, 0)}, 5, 5},
		"one row is free":           {[]*core.Job{running("cpu", 5, 2), running("cpu", 3, 2)}, 8, 8},
		"both rows are in use":      {[]*core.Job{running("cpu", 5, 2), running("cpu", 6, 2)}, 5, 3},
		"another partition's share": {[]*core.Job{running("gpu", 5, 2), running("gpu", 6, 2)}, 8, 8},
	} {
		shared := SharedCPUsOf(nodesOf("", 8)[0], "cpu", slices.Values(c.jobs))
		expect(t, rule, [2]uint32{shared.Most(2), shared.InOneRow(2)}, [2]uint32{c.most, c.row})
	}
}

func TestWhichJobsTheirPeersMayPreempt(t *testing.T) {
	rules := ruled(t, `"partitions":[{"name":"a","default":true},{"name":"cpu","preempt_peers":true}],"jobs":{"max_peer_restarts":2}`)
	expect(t, "a partition without the key", rules.PeerGroup("a"), 0)
	for rule, c := range map[string]struct {
		level   Level
		attempt uint32
		want    bool
	}{
		"one that is requeued":  {Level{Preempt: core.PreemptRequeue}, 2, true},
		"one that is cancelled": {Level{Preempt: core.PreemptCancel}, 1, true},
		"one that is suspended": {Level{Preempt: core.PreemptSuspend}, 1, false},
		"after its restarts":    {Level{Preempt: core.PreemptRequeue}, 3, false},
		"unequal components":    {Level{Preempt: core.PreemptRequeue, Also: &Level{}}, 1, false},
	} {
		expect(t, rule, rules.VictimGroup(&core.Job{Spec: ask(), Attempt: c.attempt}, c.level) != 0, c.want)
	}
}

func TestWhatReservedPartsLeave(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{Licenses: "a:3,b:1", Reservations: []core.Reservation{
		booked("part", "n[1-2]", func(r *core.Reservation) {
			r.Licenses, r.Parts = "a:2", []core.ReservedPart{{Nodes: "n1", CPUs: 3, Gres: "gpu:1"}}
		}),
	}})
	inside := within("part")
	licenses := func(list core.Gres) change { return withTerms(core.Terms{Licenses: list}) }
	for rule, c := range map[string]struct {
		job  *core.JobSpec
		held Holding // on n1, which has 8 CPUs and 2 GPUs
		want core.Code
	}{
		"all of the part":             {ask(inside, sized(1, 3), wanting("gpu:1")), Holding{}, ""},
		"a CPU more":                  {ask(inside, sized(1, 4)), Holding{}, "node_reserved"},
		"a GPU more":                  {ask(inside, wanting("gpu:2")), Holding{}, "node_reserved"},
		"its other jobs count":        {ask(inside, sized(1, 3)), Holding{Resources: core.Resources{CPUs: 1}, Reservation: "part"}, "node_reserved"},
		"others' jobs do not":         {ask(inside, sized(1, 3)), Holding{Resources: core.Resources{CPUs: 1}}, ""},
		"all of the rest":             {ask(sized(1, 5), wanting("gpu:1")), Holding{}, ""},
		"a CPU of the part":           {ask(sized(1, 6)), Holding{}, "node_reserved"},
		"a GPU of the part":           {ask(wanting("gpu:2")), Holding{}, "node_reserved"},
		"the part's jobs count once":  {ask(sized(1, 5)), Holding{Resources: core.Resources{CPUs: 2}, Reservation: "part"}, ""},
		"jobs in the rest count":      {ask(sized(1, 5)), Holding{Resources: core.Resources{CPUs: 1}, End: noon}, "node_reserved"},
		"the licenses that are left":  {ask(licenses("a:1,b:1")), Holding{}, ""},
		"a reserved license":          {ask(licenses("a:2")), Holding{}, "licenses_reserved"},
		"the reservation's, for them": {ask(withTerms(core.Terms{Reservation: "part", Licenses: "a:2"})), Holding{}, ""},
	} {
		v := rules.RefusesParts(c.job, nodesOf("gpu:2", 8), c.job.Needs(1, nil), Holdings{"n1": {c.held}}, noon)
		expect(t, rule, v.Coded.Code(), c.want)
	}
	for rule, c := range map[string]struct {
		job  *core.JobSpec
		want [3]bool // the divided node, the whole one, and another
	}{
		"outside":           {ask(), [3]bool{true, false, true}},
		"outside, alone":    {ask(exclusive), [3]bool{false, false, true}},
		"outside, one user": {ask(withTerms(core.Terms{ExclusiveUser: true})), [3]bool{false, false, true}},
		"inside":            {ask(inside), [3]bool{true, true, false}},
		"inside, alone":     {ask(inside, exclusive), [3]bool{false, true, false}},
	} {
		g, _ := rules.Ground(c.job, noon)
		expect(t, rule, [3]bool{rules.Open(g, "n1"), rules.Open(g, "n2"), rules.Open(g, "n3")}, c.want)
		expect(t, rule+", divided", [2]bool{rules.Divides(g, "n1"), rules.Divides(g, "n2")}, [2]bool{true, false})
	}
}

func TestWhenAReservationEndsOrAttractsAJob(t *testing.T) {
	const long = 5 * time.Hour
	lasting := func(limit, least time.Duration) change {
		return func(j *core.JobSpec) { j.TimeLimit, j.Terms = limit, &core.Terms{MinTime: least} }
	}
	shortens, flex := func(r *core.Reservation) { r.ShortenJobs = true }, func(r *core.Reservation) { r.Flex = true }
	magnetic := func(r *core.Reservation) { r.Magnetic = true }
	for rule, c := range map[string]struct {
		r         core.Reservation
		job       *core.JobSpec
		at        time.Duration // after its start
		attracted bool
		limit     time.Duration // if the job names it
	}{
		"not magnetic":          {booked("r", "n1"), ask(), 0, false, time.Hour},
		"it just fits":          {booked("r", "n1", magnetic), ask(), 3 * time.Hour, true, time.Hour},
		"before the start":      {booked("r", "n1", magnetic, flex), ask(), -time.Minute, false, time.Hour},
		"too long":              {booked("r", "n1", magnetic), ask(lasting(long, 0)), 0, false, long},
		"shortened only if so":  {booked("r", "n1", magnetic, shortens), ask(lasting(long, 0)), 0, false, 4 * time.Hour},
		"its minimum fits":      {booked("r", "n1", magnetic, shortens), ask(lasting(long, time.Hour)), 0, true, 4 * time.Hour},
		"flexible, so any time": {booked("r", "n1", magnetic, shortens, flex), ask(lasting(long, 0)), 0, true, long},
	} {
		rules, at := rulesOf(t, core.ClusterSpec{Reservations: []core.Reservation{c.r}}), noon.Add(c.at)
		named := inReservation(c.job, "r")
		_, bound := rules.ReservationEnd(named, at)
		expect(t, rule, [3]any{len(slices.Collect(rules.Attracted(c.job, at))) > 0, rules.LimitInReservation(named, at), bound},
			[3]any{c.attracted, c.limit, !c.r.Flex})
		expect(t, rule+", ever", [2]bool{rules.Attracts(c.job), rules.Attracts(named)}, [2]bool{c.r.Magnetic, false})
	}
}

type fixedSite map[string]uint32

func (s fixedSite) Priority(_ *core.Job, partition string) (uint32, float64, bool) {
	priority, given := s[partition]
	return priority, 0, given
}

func TestBothWaysToAPriorityAgree(t *testing.T) {
	const base = core.BasePriority
	rules := ruled(t, `"partitions":[{"name":"cpu","default":true},{"name":"gpu","priority":1}],"priority":{"age":100,"max_age":"100m","partition":1000},`+
		normal(`"limits":{"per_user":{"accruing":9}}`))
	paused := func(p core.Pause) func(*core.Job) { return func(j *core.Job) { j.SetPause(p) } }
	for rule, c := range map[string]struct {
		change func(*core.Job)
		site   Site
		want   uint32
		ages   bool
	}{
		"ten minutes old":        {func(*core.Job) {}, nil, base + 10, true},
		"older than the maximum": {func(j *core.Job) { j.SubmittedAt = noon.Add(-9 * time.Hour) }, nil, base + 100, false},
		"released later":         {paused(core.Pause{Released: noon.Add(-3 * time.Minute)}), nil, base + 3, true},
		"accruing since later":   {paused(core.Pause{Accrues: noon.Add(-4 * time.Minute)}), nil, base + 4, true},
		"not accruing":           {paused(core.Pause{NotAccruing: true}), nil, base, false},
		"an operator's":          {func(j *core.Job) { j.Priority = 7 }, nil, 7, false},
		"the site's":             {func(*core.Job) {}, fixedSite{"cpu": 5}, 5, false},
		"the site gives none":    {func(*core.Job) {}, fixedSite{}, base + 10, true},
	} {
		job := &core.Job{Spec: ask(), State: core.JobPending, Priority: base, SubmittedAt: noon.Add(-10 * time.Minute)}
		c.change(job)
		p := rules.Priorities(noon, slices.Values(nodesOf("", 1)), maps.All(map[Payer]Bill{})).With(c.site)
		w := p.Weigh(job)
		expect(t, rule, [3]any{p.Of(job), p.At(w, p.OfClass(job.Spec)), p.AgesAt(w) != math.MaxInt64}, [3]any{c.want, c.want, c.ages})
	}
	p := rules.Priorities(noon, nil, nil)
	listed := &core.Job{Spec: ask(withTerms(core.Terms{Partitions: "cpu,gpu"})), State: core.JobPending, Priority: base, SubmittedAt: noon.Add(-time.Hour)}
	expect(t, "its best partition", p.Of(listed), base+1060)
	listed.Held = core.HeldByUser
	expect(t, "held", p.Waited(listed), 0)
	listed.State, listed.StartedAt = core.JobRunning, noon.Add(-50*time.Minute)
	expect(t, "once it runs", p.Of(listed), base+10)
}
