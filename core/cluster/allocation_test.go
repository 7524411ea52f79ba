package cluster

import (
	"math"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestWhenTheNodesDecideALimit(t *testing.T) {
	cores, allMemory := withTerms(core.Terms{Layout: core.CPULayout{WholeCores: true}}), withTerms(core.Terms{NodeMemory: true})
	perCPU := func(j *core.JobSpec) { j.MemPerCPU = 1 }
	for _, c := range []struct {
		limit, billing string
		job            *core.JobSpec
		want           bool
	}{
		{"cpu", "", ask(), false},
		{"cpu", "", ask(cores), true},
		{"cpu", "", ask(exclusive), true},
		{"mem", "", ask(perCPU), false},
		{"mem", "", ask(cores), false},
		{"mem", "", ask(cores, perCPU), true},
		{"mem", "", ask(allMemory), true},
		{"mem", "", ask(exclusive), true},
		{"node", "", ask(exclusive), false},
		{"license/a", "", ask(wanting("gpu:1")), false},
		{"gres/gpu", "", ask(wanting("gpu:1")), false},
		{"gres/gpu", "", ask(exclusive), true},
		{"gres/gpu:a100", "", ask(), false},
		{"gres/gpu:a100", "", ask(exclusive), true},
		{"gres/gpu:a100", "", ask(wanting("gpu:1")), true},
		{"gres/gpu:a100", "", ask(withTerms(core.Terms{GresPerTask: "gpu:1"})), true},
		{"gres/gpu:a100", "", ask(withTerms(core.Terms{GresPerJob: "gpu:1"})), true},
		{"billing", "", ask(exclusive), true},
		{"billing", "", ask(cores), true},
		{"billing", "", ask(allMemory, wanting("gpu:1")), false},
		{"billing", `"gib":1`, ask(allMemory), true},
		{"billing", `"gib":1`, ask(), false},
		{"billing", `"gres":"gpu:a100:1"`, ask(wanting("gpu:1")), true},
		{"billing", `"gres":"gpu:a100:1"`, ask(), false},
	} {
		for _, kind := range []string{"per_job", "group"} {
			spec := normal(`"limits":{"`+kind+`":{"tres":"`+c.limit+`=9"}}`) + `,"priority":{"billing":{` + c.billing + `}}`
			if got := ruled(t, spec).Class(KeyOf(c.job)).DependsOnNodes(c.job); got != c.want {
				t.Errorf("%s, for %+v with %+v: %v", spec, c.job, c.job.On(), got)
			}
		}
	}
}

func TestNodesThatKeepAnExclusiveJobWithinALimit(t *testing.T) {
	for rule, c := range map[string]struct {
		limit       string
		count, used uint32
		left        int // of the nodes with 2, 4 and 8 CPUs
		refusal     core.Code
	}{
		"the largest just fits":      {`"per_job":{"cpus":8}`, 1, 0, 3, ""},
		"the largest does not":       {`"per_job":{"cpus":7}`, 1, 0, 2, ""},
		"only the smallest":          {`"per_job":{"cpus":2}`, 1, 0, 1, ""},
		"not even that":              {`"per_job":{"cpus":1}`, 1, 0, 0, "job_size_limit_exclusive"},
		"any two":                    {`"per_job":{"cpus":12}`, 2, 0, 3, ""},
		"the two smallest":           {`"per_job":{"cpus":11}`, 2, 0, 2, ""},
		"usage leaves a job's alone": {`"per_job":{"cpus":8}`, 1, 7, 3, ""},
		"usage narrows a shared one": {`"group":{"cpus":8}`, 1, 4, 2, ""},
		"usage leaves none":          {`"group":{"cpus":8}`, 1, 7, 0, "limit_reached"},
		"billing counts like nodes":  {`"per_job":{"tres":"billing=12"}`, 2, 0, 2, ""},
	} {
		job := ask(exclusive, sized(c.count, c.count))
		class := ruled(t, normal(`"limits":{`+c.limit+`}`)).Class(KeyOf(job))
		nodes, v := class.WithinLimits(job, c.count, nodesOf("", 8, 2, 4), func(*Count) uint64 { return uint64(c.used) })
		expect(t, rule, [2]any{len(nodes), v.Coded.Code()}, [2]any{c.left, c.refusal})
	}
}

func TestWhichAllocationsAreRefusedAtSubmission(t *testing.T) {
	four := normal(`"limits":{"per_job":{"cpus":4,"tres":"gres/gpu:a100=0"}}`)
	for rule, c := range map[string]struct {
		spec  string
		job   *core.JobSpec
		nodes []*core.Node
		want  core.Code
	}{
		"a shared node":             {four, ask(), nodesOf("", 8), ""},
		"a whole one above it":      {four, ask(exclusive), nodesOf("", 8), "job_size_limit_exclusive"},
		"one is small enough":       {four, ask(exclusive), nodesOf("", 8, 4), ""},
		"that is too small for it":  {four, ask(exclusive, sized(1, 3)), nodesOf("", 8, 2), "job_size_limit_exclusive"},
		"its nodes are yet to come": {four, ask(exclusive, sized(2, 2)), nodesOf("", 8), ""},
		"where such a job waits":    {four + `,"jobs":{"deny_on_limit":false}`, ask(exclusive), nodesOf("", 8), ""},
		"only a forbidden type":     {four, ask(wanting("gpu:1")), nodesOf("gpu:a100:1", 8), "job_size_limit"},
		"another type":              {four, ask(wanting("gpu:1")), nodesOf("gpu:v100:1", 8), ""},
	} {
		c.job.Name = "j"
		expect(t, rule, core.CodeOf(denying(t, c.spec).CheckAllocation(*c.job, slices.Values(c.nodes))), c.want)
	}
}

func TestWhyNoNodesCouldHoldAJob(t *testing.T) {
	const featured = `"nodes":[{"nodes":"n1","features":["a"]},{"nodes":"n2","features":["b"]}]`
	memory := func(mib uint64) change { return func(j *core.JobSpec) { j.MemoryMiB = mib } }
	for rule, c := range map[string]struct {
		spec string
		job  *core.JobSpec
		want core.Code
	}{
		"all of the larger node":     {"", ask(sized(1, 8), memory(8000), wanting("gpu:2")), ""},
		"a CPU more":                 {"", ask(sized(1, 9)), "infeasible_cpus"},
		"a MiB more":                 {"", ask(sized(1, 8), memory(8001)), "infeasible_memory"},
		"a GPU more":                 {"", ask(wanting("gpu:3")), "infeasible_gres"},
		"a shard":                    {"", ask(wanting("shard:1")), "infeasible_shards"},
		"a node more":                {"", ask(sized(3, 3)), "infeasible_node_count"},
		"the memory of one, on both": {"", ask(sized(2, 2), memory(8000)), "infeasible_resources"},
		"uneven shares":              {"", ask(sized(2, 12)), ""},
		"a task more than those":     {"", ask(sized(2, 13)), "infeasible_resources"},
		"a range of nodes":           {"", ask(sized(1, 8), upTo(2), withTerms(core.Terms{EvenShares: true, Exclude: "n1"})), "infeasible_cpus"},
		"the top of a range":         {cpu(`"max_cpus_per_node":4`), ask(sized(1, 8), upTo(2)), ""},
		"which the QOS forbids":      {normal(`"limits":{"per_job":{"nodes":1}}`), ask(sized(1, 12), upTo(2)), "infeasible_cpus"},
		"the partition's CPUs":       {cpu(`"max_cpus_per_node":4`), ask(sized(1, 5)), "infeasible_partition_cpus"},
		"a whole node above those":   {cpu(`"max_cpus_per_node":3`), ask(exclusive), "infeasible_partition_cpus"},
		"a named node":               {"", ask(withTerms(core.Terms{NodeList: "n2"})), ""},
		"a named one is too small":   {"", ask(sized(1, 8), withTerms(core.Terms{NodeList: "n2"})), "infeasible_cpus"},
		"an unknown node":            {"", ask(withTerms(core.Terms{NodeList: "n3"})), "infeasible_node_name"},
		"a feature":                  {featured, ask(withTerms(core.Terms{Constraint: "a"})), ""},
		"an unknown feature":         {featured, ask(withTerms(core.Terms{Constraint: "c"})), "infeasible_feature"},
		"either, on two nodes":       {featured, ask(sized(2, 2), withTerms(core.Terms{Constraint: "a|b"})), ""},
		"one of them, on two nodes":  {featured, ask(sized(2, 2), withTerms(core.Terms{Constraint: "[a|b]"})), "infeasible_alternative"},
		"a partition without nodes":  {cpu(`"nodes":"x1"`), ask(sized(1, 99)), ""},
	} {
		c.job.Name = "j"
		if err := c.job.Validate(); err != nil {
			t.Fatal(rule, err)
		}
		expect(t, rule, ruled(t, c.spec).WhyInfeasible(*c.job, slices.Values(nodesOf("gpu:2", 8, 4))).Code(), c.want)
	}
}

func TestWhichRequestsTakeUnequalShares(t *testing.T) {
	for rule, c := range map[string]struct {
		job  *core.JobSpec
		want bool
	}{
		"one node":                   {ask(sized(1, 4)), false},
		"more tasks than nodes":      {ask(sized(2, 4)), true},
		"a task on each":             {ask(sized(2, 2)), false},
		"a range of nodes":           {ask(sized(1, 2), upTo(2)), true},
		"even by request":            {ask(sized(2, 4), withTerms(core.Terms{EvenShares: true})), false},
		"full nodes by their tasks":  {ask(sized(2, 4), withTerms(core.Terms{TasksPerNode: 2})), false},
		"one node is not full":       {ask(sized(2, 3), withTerms(core.Terms{TasksPerNode: 2})), true},
		"more GPUs than nodes":       {ask(sized(2, 2), withTerms(core.Terms{GresPerJob: "gpu:3"})), true},
		"a GPU on each":              {ask(sized(2, 2), withTerms(core.Terms{GresPerJob: "gpu:2"})), false},
		"GPUs for job and for tasks": {ask(sized(2, 4), withTerms(core.Terms{GresPerJob: "gpu:4", GresPerTask: "gpu:1"})), false},
		"GPUs for tasks":             {ask(sized(2, 4), withTerms(core.Terms{GresPerTask: "gpu:1"})), true},
		"GPUs for nodes":             {ask(sized(2, 4), wanting("gpu:1")), true},
		"GPUs for tasks and nodes":   {ask(sized(2, 4), wanting("gpu:1"), withTerms(core.Terms{GresPerTask: "gpu:1"})), false},
		"GPUs for job and nodes":     {ask(sized(2, 4), wanting("gpu:1"), withTerms(core.Terms{GresPerJob: "gpu:4"})), false},
	} {
		_, got := SplitOf(c.job)
		expect(t, rule, got, c.want)
	}
	split := Split{Spec: ask(withTerms(core.Terms{GresPerJob: "gpu:4"})), MinNodes: 2, MaxNodes: 3, Tasks: 5, MaxTasks: 3, Gres: 4}
	for rule, c := range map[string]struct {
		tasks, gpus []uint32
		want        bool
	}{
		"the fewest nodes":         {[]uint32{3, 2}, []uint32{1, 3}, true},
		"the most nodes":           {[]uint32{3, 1, 1}, []uint32{2, 1, 1}, true},
		"a node more":              {[]uint32{2, 1, 1, 1}, []uint32{1, 1, 1, 1}, false},
		"a node without a task":    {[]uint32{3, 2, 0}, []uint32{2, 1, 1}, false},
		"a node without a GPU":     {[]uint32{3, 2}, []uint32{4, 0}, false},
		"too many tasks on a node": {[]uint32{4, 1}, []uint32{2, 2}, false},
		"a task too few":           {[]uint32{2, 2}, []uint32{2, 2}, false},
		"a GPU too many":           {[]uint32{3, 2}, []uint32{2, 3}, false},
	} {
		var shares []core.Share
		for i := range c.tasks {
			shares = append(shares, core.Share{Tasks: c.tasks[i], Gres: c.gpus[i]})
		}
		expect(t, rule, split.Allows(shares), c.want)
	}
}

func TestHowManyStartsAnAllowanceAffords(t *testing.T) {
	const hour, all = 3600, math.MaxUint32
	budget := func(resource string, seconds int64) core.Allowance {
		return core.Allowance{Slot: "budget", Holder: core.QOSHolder + "normal", Resource: resource, Budget: seconds}
	}
	grant := func(resource string, left int64) core.Allowance {
		return core.Allowance{Account: "physics", Resource: resource, Left: left}
	}
	size := Demand{Nodes: 1, CPUs: 2, MemoryMiB: 10, Gres: "gpu:a100:1", Licenses: "a:3"}
	for rule, c := range map[string]struct {
		allowance core.Allowance
		job       *core.JobSpec
		starts    uint32
		refusal   core.Code
	}{
		"a grant for exactly one":    {grant("cpu", 2*hour), ask(), 1, ""},
		"a second less":              {grant("cpu", 2*hour-1), ask(), 0, "budget_exhausted"},
		"a grant for two":            {grant("gpu", 2*hour), ask(), 2, ""},
		"a grant, and no time limit": {grant("cpu", 99*hour), ask(endlessly), 0, "budget_needs_time_limit"},
		"a budget for exactly one":   {budget("mem", 10*hour), ask(), 1, ""},
		"a budget a second less":     {budget("license/a", 3*hour-1), ask(), 0, "budget_spent"},
		"a budget, and no limit":     {budget("node", 99*hour), ask(endlessly), 0, "budget_without_time_limit"},
		"a resource that it lacks":   {budget("gres/nic", 0), ask(endlessly), all, ""},
		"a replaced budget":          {budget("cpu", waived), ask(endlessly), all, ""},
		"a type that it asked for":   {budget("gres/gpu:a100", 0), ask(wanting("gpu:a100:1")), 0, "budget_spent"},
		"a type that it got":         {budget("gres/gpu:a100", 0), ask(wanting("gpu:1")), all, ""},
		"wall time is not reserved":  {budget("wall", hour), ask(), all, ""},
		"but must suffice":           {budget("wall", hour-1), ask(), 0, "budget_spent"},
		"unless an operator set it":  {budget("wall", 0), ask(omitting(core.OmittedWallLimits)), all, ""},
		"which frees no other":       {budget("cpu", 0), ask(omitting(core.OmittedWallLimits)), 0, "budget_spent"},
		"nothing counts the budget":  {core.Allowance{Holder: core.QOSHolder + "normal", Resource: "cpu", Budget: 2 * hour}, ask(), 0, "budget_not_counted"},
	} {
		starts, v := ruled(t, "").Affords(c.job, &size, []*core.Allowance{&c.allowance})
		expect(t, rule, [2]any{starts, v.Coded.Code()}, [2]any{c.starts, c.refusal})
	}
	for rule, c := range map[string]struct {
		size Demand
		want int64
	}{
		"placed shards":   {Demand{Nodes: 2, Gres: "shard:2", SharedMilliGPUs: 500}, hour / 2},
		"unplaced shards": {Demand{Nodes: 2, Gres: "shard:2"}, 2 * hour},
		"below level 7":   {Demand{Nodes: 2, Gres: "shard:2", OnlyWholeGPUs: true}, 0},
	} {
		expect(t, rule, ruled(t, "").ResourceSeconds(ask(), &c.size, "gpu"), c.want)
	}
}

func TestALimitOnNodesCountsASharedNodeOnce(t *testing.T) {
	rules := ruled(t, normal(`"limits":{"group":{"nodes":3,"cpus":9}}`))
	on := func(node string) *core.Job { return &core.Job{Spec: ask(), Placements: []core.Placement{{Node: node}}} }
	inUse := FindNodesInUse(rules, slices.Values([]*core.Job{on("n1"), on("n2"), on("n1")}))
	expect(t, "limits on nodes", len(inUse), 1)
	expect(t, "nodes", inUse.With(Count{Scope: OfQOS, Name: "normal", Measure: Nodes}, []string{"n2", "n3"}), 3)
}

func TestWhereAHealthCheckApplies(t *testing.T) {
	rules := ruled(t, cpu(`"nodes":"n[1-2]"`)+`,"nodes":[{"nodes":"n[2-3]","features":["gpu"]}]`)
	for _, c := range []struct {
		routine core.Routine
		want    [4]bool // n1 to n3, and no node
	}{
		{core.Routine{}, [4]bool{true, true, true, true}},
		{core.Routine{Partitions: "cpu"}, [4]bool{true, true}},
		{core.Routine{Select: "gpu"}, [4]bool{false, true, true}},
		{core.Routine{Partitions: "cpu", Select: "gpu"}, [4]bool{false, true}},
	} {
		var got [4]bool
		for i, node := range append(nodesOf("", 1, 1, 1), nil) {
			got[i] = rules.Scope(c.routine)(node)
		}
		expect(t, c.routine.Partitions+"/"+c.routine.Select, got, c.want)
	}
	expect(t, "a known partition", rules.ValidateScope("c", core.Routine{Partitions: "cpu"}), nil)
	expect(t, "an unknown one", core.CodeOf(rules.ValidateScope("c", core.Routine{Partitions: "cpu, x"})), "check_scope_invalid")
}
