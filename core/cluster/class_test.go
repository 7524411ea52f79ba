package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestWhoMayUseAPartitionAccountAndQOS(t *testing.T) {
	const physics = `"accounts":[{"name":"physics","qos":["normal"]},{"name":"arts"}],"qos":[{"name":"normal"},{"name":"fast"}]`
	member := func(keys string) string { return physics + `,"users":[{"name":"ann","accounts":[{` + keys + `}]}]` }
	user := func(j *core.JobSpec) { j.UID, j.Terms = 7, &core.Terms{Groups: "lab"} }
	account := func(name string) change { return func(j *core.JobSpec) { j.Account = name } }
	qos := func(name string) change { return func(j *core.JobSpec) { j.QOS = name } }
	for rule, c := range map[string]struct {
		spec string
		job  *core.JobSpec
		want core.Code
	}{
		"without accounts any name goes":  {"", ask(), ""},
		"an unknown partition":            {"", ask(func(j *core.JobSpec) { j.Partition = "x" }), "partition_not_found"},
		"without users anyone may":        {physics, ask(), ""},
		"an unknown account":              {physics, ask(account("x")), "account_not_found"},
		"no account":                      {physics, ask(account("")), "account_not_found"},
		"no account, where optional":      {physics + `,"optional_accounts":true`, ask(account(""), qos("")), ""},
		"unknown, where optional":         {physics + `,"optional_accounts":true`, ask(account("x")), "account_not_found"},
		"a member":                        {member(`"account":"physics"`), ask(), ""},
		"an unknown user":                 {member(`"account":"physics"`), ask(func(j *core.JobSpec) { j.User = "bob" }), "user_has_no_account"},
		"a member of another account":     {member(`"account":"arts"`), ask(), "user_not_in_account"},
		"a member in another partition":   {member(`"account":"physics","partition":"gpu"`), ask(), "account_not_in_partition"},
		"an unknown QOS":                  {physics, ask(qos("x")), "qos_not_found"},
		"a QOS that the account lacks":    {physics, ask(qos("fast")), "qos_denied_to_account"},
		"the same, for a member":          {member(`"account":"physics"`), ask(qos("fast")), "qos_denied_to_account"},
		"a QOS that the member lacks":     {member(`"account":"physics","qos":["fast"]`), ask(), "qos_denied_to_user"},
		"an allowed group":                {cpu(`"allow":{"groups":["lab"]}`), ask(user), ""},
		"not an allowed group":            {cpu(`"allow":{"groups":["staff"]}`), ask(user), "partition_lacks_group"},
		"root needs no group":             {cpu(`"allow":{"groups":["staff"]}`), ask(), ""},
		"a denied group":                  {cpu(`"deny":{"groups":["lab"]}`), ask(user), "partition_denies_group"},
		"another group is denied":         {cpu(`"deny":{"groups":["staff"]}`), ask(user), ""},
		"the partition needs a booking":   {cpu(`"requires_reservation":true`), ask(), "partition_needs_reservation"},
		"and the job has one":             {cpu(`"requires_reservation":true`), ask(within("r")), ""},
		"the QOS needs a booking":         {normal(`"requires_reservation":true`), ask(), "qos_requires_reservation"},
		"and the job has one for its QOS": {normal(`"requires_reservation":true`), ask(within("r")), ""},
	} {
		expect(t, rule, ruled(t, c.spec).Class(KeyOf(c.job)).Standing(c.job, c.job.Nodes).Coded.Code(), c.want)
	}
}

func TestWhatOneJobMayAskFor(t *testing.T) {
	perJob := func(bounds string) string { return normal(`"limits":{"per_job":{` + bounds + `}}`) }
	const waits, licensed = `,"jobs":{"deny_on_limit":false}`, `"licenses":"a:2"`
	for rule, c := range map[string]struct {
		spec             string
		job              *core.JobSpec
		pending, refused core.Code
	}{
		"at the partition's time":     {cpu(`"max_time":"1h"`), ask(), "", ""},
		"above the partition's time":  {cpu(`"max_time":"59m"`), ask(), "partition_time_limit", "partition_time_limit"},
		"an operator's time":          {cpu(`"max_time":"59m"`), ask(omitting(core.OmittedWallLimits)), "", ""},
		"a QOS that ignores the time": {cpu(`"max_time":"59m"`) + "," + normal(`"ignores_max_time":true`), ask(), "", ""},
		"at the most nodes":           {cpu(`"max_nodes":2`), ask(sized(2, 2)), "", ""},
		"above the most nodes":        {cpu(`"max_nodes":2`), ask(sized(3, 3)), "partition_max_nodes", "partition_max_nodes"},
		"a QOS that ignores the most": {cpu(`"max_nodes":2`) + "," + normal(`"ignores_max_nodes":true`), ask(sized(3, 3)), "", ""},
		"at the fewest nodes":         {cpu(`"min_nodes":2`), ask(sized(2, 2)), "", ""},
		"below the fewest nodes":      {cpu(`"min_nodes":2`), ask(), "partition_min_nodes", "partition_min_nodes"},
		"a QOS that ignores those":    {cpu(`"min_nodes":2`) + "," + normal(`"ignores_min_nodes":true`), ask(), "", ""},
		"at a limit":                  {perJob(`"cpus":4`), ask(sized(1, 4)), "", ""},
		"above a limit":               {perJob(`"cpus":4`), ask(sized(1, 5)), "job_size_limit", "job_size_limit"},
		"above one, where jobs wait":  {perJob(`"cpus":4`) + waits, ask(sized(1, 5)), "job_size_limit", ""},
		"the QOS denies all the same": {normal(`"deny_on_limit":true,"limits":{"per_job":{"cpus":4}}`) + waits, ask(sized(1, 5)), "job_size_limit", "job_size_limit"},
		"uneven shares count exactly": {perJob(`"cpus":5`), ask(sized(2, 5)), "", ""},
		"above a time":                {perJob(`"wall":"59m"`), ask(), "job_time_limit", "job_time_limit"},
		"an operator's, above a time": {perJob(`"wall":"59m"`), ask(omitting(core.OmittedWallLimits)), "", ""},
		"at its minutes":              {perJob(`"minutes":"cpu=120"`), ask(sized(1, 2)), "", ""},
		"above its minutes":           {perJob(`"minutes":"cpu=119"`), ask(sized(1, 2)), "job_minutes_limit", "job_minutes_limit"},
		"above a limit per node":      {perJob(`"per_node":"cpu=2"`), ask(sized(1, 4)), "job_node_limit", "job_node_limit"},
		"more nodes may do":           {perJob(`"per_node":"cpu=2"`) + waits, ask(sized(1, 4), upTo(2)), "", ""},
		"no job may run":              {normal(`"limits":{"group":{"jobs":0}}`), ask(), "job_size_limit", "job_size_limit"},
		"none may run, and it waits":  {normal(`"deny_on_limit":true,"limits":{"group":{"jobs":0}}`) + waits, ask(), "limit_reached", ""},
		"at a minimum":                {normal(`"limits":{"min_per_job":{"cpus":2}}`), ask(sized(1, 2)), "", ""},
		"below a minimum":             {normal(`"limits":{"min_per_job":{"cpus":2}}`), ask(), "qos_minimum", "qos_minimum"},
		"all licenses":                {licensed, ask(withTerms(core.Terms{Licenses: "a:2"})), "", ""},
		"more licenses":               {licensed, ask(withTerms(core.Terms{Licenses: "a:3"})), "licenses_too_few", "licenses_too_few"},
		"an unknown license":          {licensed + waits, ask(withTerms(core.Terms{Licenses: "b:1"})), "license_not_found", "license_not_found"},
		"at a budget that denies":     {normal(`"deny_on_limit":true,"limits":{"budget_minutes":"cpu=60"}`), ask(), "", ""},
		"above a budget that denies":  {normal(`"deny_on_limit":true,"limits":{"budget_minutes":"cpu=59"}`), ask(), "job_minutes_limit", "job_minutes_limit"},
		"above another budget":        {normal(`"limits":{"budget_minutes":"cpu=59,wall=59"}`), ask(), "", ""},
		"above a budget of time":      {normal(`"limits":{"budget_minutes":"wall=59"}`) + waits, ask(), "job_time_limit", ""},
		"a draining partition":        {cpu(`"state":"drain"`), ask(), "", "partition_closed"},
		"a partition that is down":    {cpu(`"state":"down"`), ask(), "partition_down", ""},
		"an inactive partition":       {cpu(`"state":"inactive"`), ask(), "partition_inactive", "partition_closed"},
	} {
		class := denying(t, c.spec).Class(KeyOf(c.job))
		expect(t, rule+", pending", class.Standing(c.job, c.job.Nodes).Coded.Code(), c.pending)
		expect(t, rule+", at submission", core.CodeOf(class.Admit(c.job)), c.refused)
	}
}

func TestDefaultTimeLimit(t *testing.T) {
	wall := func(limit string) string { return `"limits":{"per_job":{"wall":"` + limit + `"}}` }
	for rule, c := range map[string]struct {
		spec string
		want time.Duration
	}{
		"none":                     {"", core.Unlimited},
		"the partition's maximum":  {cpu(`"max_time":"3h"`), 3 * time.Hour},
		"its default comes first":  {cpu(`"max_time":"3h","time_limit":"2h"`), 2 * time.Hour},
		"and before a limit":       {cpu(`"time_limit":"2h"`) + "," + normal(wall("1h")), 2 * time.Hour},
		"the account's is shorter": {normal(wall("2h")) + `,"accounts":[{"name":"physics",` + wall("1h") + `}]`, time.Hour},
		"the QOS's is shorter":     {normal(wall("1h")) + `,"accounts":[{"name":"physics",` + wall("2h") + `}]`, time.Hour},
		"what its minutes allow":   {normal(`"deny_on_limit":true,"limits":{"per_job":{"minutes":"cpu=60"}}`), 30 * time.Minute},
		"not where it would wait":  {normal(`"deny_on_limit":false,"limits":{"per_job":{"minutes":"cpu=60"}}`), core.Unlimited},
	} {
		job := ask(endlessly, sized(1, 2))
		expect(t, rule, ruled(t, c.spec).Class(KeyOf(job)).DefaultTime(job), c.want)
	}
}

func TestWhichRulesLimitJobsTogether(t *testing.T) {
	member := func(limits string) string {
		return `"accounts":[{"name":"physics"}],"users":[{"name":"ann","accounts":[{"account":"physics","limits":{` + limits + `}}]}]`
	}
	for spec, want := range map[string][2]bool{ // any limit, and one that a start takes of
		"": {}, normal(`"limits":{"per_job":{"cpus":1}}`): {}, `"licenses":"a:1"`: {true, false},
		normal(`"limits":{"group":{"cpus":1}}`):                         {true, true},
		normal(`"limits":{"per_user":{"cpus":1}}`):                      {true, true},
		normal(`"limits":{"per_account":{"cpus":1}}`):                   {true, true},
		`"accounts":[{"name":"physics","limits":{"group":{"cpus":1}}}]`: {true, true},
		member(`"max":{"jobs":1}`):                                      {true, true},
		member(`"max":{"submitted":1}`):                                 {true, false},
		member(`"max":{"accruing":1}`):                                  {true, false},
	} {
		rules := ruled(t, spec)
		class := rules.Class(KeyOf(ask()))
		expect(t, spec, [2]bool{rules.Limited(), class.Limited(ask())}, want)
		expect(t, spec+", with a license", class.Limited(ask(withTerms(core.Terms{Licenses: "a:1"}))), true)
	}
}

func TestWhatAJobLosesWithNewRules(t *testing.T) {
	const accounts, qos = `"accounts":[{"name":"physics"}]`, `"qos":[{"name":"normal"}]`
	const others = `"accounts":[{"name":"arts"}],"qos":[{"name":"fast"}]`
	for rule, c := range map[string][3]string{
		"nothing":                  {accounts + "," + qos, accounts + "," + qos, ""},
		"its partition":            {"", `"partitions":[{"name":"gpu","default":true}]`, "partition cpu"},
		"its account":              {accounts, others, "account physics"},
		"its QOS":                  {qos, others, "QOS normal"},
		"names that meant nothing": {"", others, ""},
		"all accounts and QOS go":  {accounts + "," + qos, "", ""},
	} {
		expect(t, rule, ruled(t, c[0]).Lost(ruled(t, c[1]), ask()), c[2])
	}
	for spec, want := range map[string][2]string{"": {"physics", "normal"}, accounts + "," + qos: {"physics", "normal"}, others: {"", ""}} {
		job := ask()
		ruled(t, spec).Reassign(job)
		expect(t, "reassigned under "+spec, [2]string{job.Account, job.QOS}, want)
	}
}

func TestWhoMakesWayForWhom(t *testing.T) {
	rules := ruled(t, `"qos":[{"name":"low"},{"name":"high","preempts":["low"]}]`)
	const cancel = core.PreemptCancel
	for rule, c := range map[string]struct {
		running, pending Level
		want             bool
	}{
		"a higher tier":              {Level{Preempt: cancel}, Level{Tier: 1}, true},
		"the same tier":              {Level{Preempt: cancel, Tier: 1}, Level{Tier: 1}, false},
		"it cannot be preempted":     {Level{}, Level{Tier: 1}, false},
		"it does not yield to tiers": {Level{Preempt: cancel, QOSOnly: true}, Level{Tier: 1}, false},
		"a QOS that names it":        {Level{Preempt: cancel, QOS: "low"}, Level{QOS: "high"}, true},
		"a QOS that does not":        {Level{Preempt: cancel, QOS: "high"}, Level{QOS: "low"}, false},
		"a job without a QOS":        {Level{Preempt: cancel, QOS: "low"}, Level{}, false},
	} {
		expect(t, rule, rules.MakesWay(c.running, c.pending), c.want)
	}
	young := &core.Job{Spec: ask(), StartedAt: noon}
	for spec, want := range map[string][2]string{ // its mode after a minute, and after an hour
		cpu(`"preempt":"cancel"`):                                   {cancel, cancel},
		cpu(`"preempt":"cancel","jobs":{"min_run_time":"1h"}`):      {"", cancel},
		cpu(`"preempt":"suspend","jobs":{"min_run_time":"1h"}`):     {core.PreemptSuspend, core.PreemptSuspend},
		cpu(`"preempt":"cancel"`) + "," + normal(`"preempt":"off"`): {},
		cpu(`"preempt":"cancel"`) + "," + normal(`"priority":1`):    {cancel, cancel},
	} {
		class := ruled(t, spec).Class(KeyOf(young.Spec))
		expect(t, spec, [2]string{class.LevelAt(young, noon.Add(time.Minute)).Preempt, class.LevelAt(young, noon.Add(time.Hour)).Preempt}, want)
	}
	licensed := ask(withTerms(core.Terms{Licenses: "a:1"}))
	for spec, want := range map[string]bool{"": false, `"jobs":{"reclaim_licenses":false}`: false, `"jobs":{"reclaim_licenses":true}`: true} {
		expect(t, spec, ruled(t, spec).ReclaimsLicenses(licensed), want)
		expect(t, spec+", without licenses", ruled(t, spec).ReclaimsLicenses(ask()), false)
	}
}

func TestWhichPendingJobsAccrue(t *testing.T) {
	limited := ruled(t, normal(`"limits":{"per_user":{"accruing":1}}`))
	pending := func(id core.JobID, changes ...func(*core.Job)) *core.Job {
		job := &core.Job{ID: id, Spec: ask(), State: core.JobPending, SubmittedAt: noon.Add(time.Duration(id) * time.Second)}
		for _, change := range changes {
			change(job)
		}
		return job
	}
	stopped := func(j *core.Job) { j.SetPause(core.Pause{NotAccruing: true}) }
	for rule, c := range map[string]struct {
		rules *Rules
		jobs  []*core.Job
		want  core.Accrual // of the one job that changes
	}{
		"the later one stops":       {limited, []*core.Job{pending(2), pending(1)}, core.Accrual{Job: 2, Stops: true}},
		"it has stopped already":    {limited, []*core.Job{pending(1), pending(2, stopped)}, core.Accrual{}},
		"it goes on when alone":     {limited, []*core.Job{pending(2, stopped)}, core.Accrual{Job: 2}},
		"or when the limit is gone": {ruled(t, ""), []*core.Job{pending(1), pending(2, stopped)}, core.Accrual{Job: 2}},
		"a held job takes no place": {limited, []*core.Job{pending(1, func(j *core.Job) { j.Held = core.HeldByUser }), pending(2)}, core.Accrual{}},
		"nor one that begins later": {limited, []*core.Job{pending(1), pending(2, func(j *core.Job) { withTerms(core.Terms{Begin: noon.Add(2 * time.Hour)})(j.Spec) })}, core.Accrual{}},
	} {
		changes := append(c.rules.Accrue(slices.Values(c.jobs), noon.Add(time.Hour), map[Count]uint64{}), core.Accrual{})
		expect(t, rule, changes[0], c.want)
	}
}
