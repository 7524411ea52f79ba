package scheduler_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts"
)

// reader is a policy with declared inputs.
type reader struct {
	*policy
	inputs []string
}

func (r *reader) Inputs() []string { return r.inputs }

type loads map[string]float64

func (l loads) Load(node string) (float64, bool) { load, ok := l[node]; return load, ok }

// observe returns a function that runs a cycle and returns the picture as a guest decodes it, or nil without a call.
func (c *cluster) observe(inputs ...string) func() *abi.Picture {
	var seen *abi.Picture
	policy := &reader{inputs: inputs, policy: newPolicy("site@1.0.0", func(p *abi.Picture) (_ *abi.Plan, err error) {
		encoded := make([]byte, p.Size())
		p.Encode(encoded)
		if seen, err = abi.OpenPicture(encoded); err != nil {
			c.t.Error(err)
		}
		return firstFit(p)
	})}
	s := c.scheduler(scheduler.Config{Loads: loads{"n1": 2.5}}, policy, policy)
	return func() *abi.Picture {
		seen = nil
		if _, err := s.Cycle(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		return seen
	}
}

func wantValues(t *testing.T, want string, values ...any) {
	t.Helper()
	if got := fmt.Sprintln(values...); got != want+"\n" {
		t.Errorf("got  %swant %s", got, want)
	}
}

func texts(p *abi.Picture, column []uint32) (all []string) {
	for _, number := range column {
		all = append(all, p.String(number))
	}
	return all
}

func TestPolicySeesTheInputsThatItDeclares(t *testing.T) {
	c := newCluster(t, size(2, 100))
	c.must(core.RegisterNode{Name: "n2", Agent: "a", Capacity: size(1, 100), Labels: map[string]string{"rack": "r7"}})
	spec, index := c.store.View().Spec()
	spec.QOS, spec.Licenses = []core.QOS{{Name: "high"}}, "matlab:9"
	spec.Nodes = []core.NodeSpec{{Nodes: "n1", Features: []string{"fast"}}}
	spec.Accounts = []core.Account{
		{Name: "physics", Parent: "science", Shares: 3, Limits: core.Limits{Group: core.Bounds{CPUs: new(uint32(8))}}},
		{Name: "science"},
	}
	c.must(core.ReplaceSpec{Spec: spec, Seen: index, By: "root", Bills: true})
	for _, name := range []string{"first", "second", "third"} {
		c.submit(2, func(s *core.JobSpec) {
			s.Name, s.Account, s.QOS, s.Terms = name, "physics", "high", &core.Terms{Licenses: "matlab:2"}
		})
	}
	cycle := c.observe(abi.PolicyInputs()...)
	cycle()
	c.now = c.now.Add(10 * time.Second)
	p := cycle()
	j, r, u, q := p.Jobs, p.Running, p.Usage, p.Quotas
	wantValues(t, "[second third] physics high "+core.DefaultPartition+" map[matlab:2]", texts(p, j.Name),
		p.String(j.Account[0]), p.String(j.QOS[0]), p.String(j.Partition[0]), maps.Collect(p.List(j.Licenses[1])))
	wantValues(t, "[first] [ada] true true", texts(p, r.Name), texts(p, r.User), r.Account[0] == j.Account[0],
		r.Start[0] == c.job(1).StartedAt.UnixMilli())
	wantValues(t, "r7 map[fast:] 250 true", p.Label(1, "rack"), maps.Collect(p.List(p.Nodes.Features[0])),
		p.Nodes.Load[0], p.Nodes.Load[1] == abi.Unmeasured)
	wantValues(t, "[ science physics physics] ada [0 0 1 2] 3 true", texts(p, u.Account), p.String(u.User[3]), u.Parent,
		u.Shares[2], u.Used[1] >= 19 && u.Used[1] <= 20)
	wantValues(t, "[physics matlab] [cpus licenses] [8 9] [2 2]", texts(p, q.Name), texts(p, q.Resource), q.Max, q.Used)

	p = c.observe(abi.InputLoad)()
	wantValues(t, "2 [] [] [] 0", len(p.Nodes.Load), p.Nodes.Labels, p.Jobs.Name, p.Running.User, p.Usage.Len())
}

func TestPolicySeesEveryFinishedJobEvenWithAnEmptyQueue(t *testing.T) {
	const jobs = 200
	c := newCluster(t, size(jobs, 100))
	for range jobs {
		c.submit(1)
	}
	cycle := c.observe(abi.InputFinished)
	wantValues(t, "0", cycle().Finished.Len())
	c.now = c.now.Add(90 * time.Second)
	for id := range core.JobID(jobs) {
		c.end(jobs - id)
	}
	p := cycle()
	f := p.Finished
	wantValues(t, "200 200 90 COMPLETED true", f.Len(), f.Job[0], f.RunTime[0], p.String(f.State[0]), f.Sequence[0] < f.Sequence[1])
	if cycle() != nil {
		t.Error("the policy was called without pending or newly finished jobs")
	}
	c.submit(1)
	f = cycle().Finished
	wantValues(t, "128 1", f.Len(), f.Job[127])
}

func TestPolicyGivesAReasonOrIsReported(t *testing.T) {
	c := newCluster(t, size(4, 100))
	id := c.submit(1)
	var schedule sdk.Schedule
	policy := newPolicy("site@1.0.0", func(p *abi.Picture) (*abi.Plan, error) { return sdk.Run(schedule, p), nil })
	s := c.scheduler(scheduler.Config{WatchStranded: true}, policy, policy)
	run := func(next sdk.Schedule, want string) {
		t.Helper()
		schedule = next
		if _, err := s.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.now = c.now.Add(2 * time.Second)
		wantValues(t, want, len(s.Strandings()), c.job(id).Reason, c.job(id).Message)
	}
	const stranded = " Policy site: no reason given, although the job fits on idle nodes"
	run(func(*sdk.Cycle) {}, "0"+stranded)
	run(func(c *sdk.Cycle) { c.Skip(0, abi.BecauseResources) }, "1"+stranded)
	run(func(c *sdk.Cycle) { c.Defer(0, "CO₂ at\n100%s\x1b\xff") }, "0 Policy site: CO₂ at 100%s ?")
	run(func(c *sdk.Cycle) { c.Start(0, 0) }, "0 None ")
}

func TestPolicyPriorityDoesNotAgeAHeldJob(t *testing.T) {
	c := newCluster(t, size(1, 0))
	held := c.submit(1, func(s *core.JobSpec) { s.Hold = true })
	c.now = c.now.Add(48 * time.Hour)
	waiting := c.submit(1)
	c.now = c.now.Add(24 * time.Hour)
	c.must(core.ReleaseJobs{JobSelection: core.SelectionOf(c.job(held)), By: "root"})
	policy := parts.Policy(sdk.Info{}, parts.Priority())
	if err := policy.Configure(json.Value{}); err != nil {
		t.Fatal(err)
	}
	c.cycles(c.ruled(nativePolicy(policy)), 1)
	c.wants(waiting, core.JobRunning)
}
