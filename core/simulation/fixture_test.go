package simulation

import (
	"cmp"
	"reflect"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/plugin"
)

const (
	hour = time.Hour
	day  = 24 * hour
	week = 7 * day
)

// Options for expect.
var (
	unexported  = gocmp.Exporter(func(reflect.Type) bool { return true })
	equateEmpty = cmpopts.EquateEmpty()
	nearly      = cmpopts.EquateApprox(1e-9, 1e-9)
)

func expect[T any](t *testing.T, what string, got, want T, options ...gocmp.Option) {
	t.Helper()
	if diff := gocmp.Diff(want, got, options...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// onDay returns the time so many days after epoch.
func onDay(days float64) time.Time { return epoch.Add(time.Duration(days * float64(day))) }

// testJob is a recorded submission in brief. Its times count from epoch.
type testJob struct {
	user         string // empty: ann
	account, qos string
	partition    string // or a list, of which the job ran in the last
	cpus         uint32 // on the fewest nodes of four CPUs; 0: one
	memoryMiB    uint64
	limit        time.Duration
	terms        core.Terms

	submit, run   time.Duration
	begin, cancel time.Duration // 0: none
	started       time.Duration // 0: not recorded
	nodes         string        // on which it ran

	held, fails, background bool

	after      []Prerequisite
	anyOf      bool
	indices    []uint32 // of an array
	maxAtOnce  uint32
	components []testJob // after the first
}

func (j testJob) submission() *core.Submission {
	tasks := max(j.cpus, 1)
	spec := core.JobSpec{
		Name: "job", User: cmp.Or(j.user, "ann"), Account: j.account, QOS: j.qos, Partition: j.partition,
		Nodes: (tasks + 3) / 4, Tasks: tasks, CPUsPerTask: 1, MemoryMiB: j.memoryMiB, TimeLimit: j.limit,
	}
	if first, _, isList := strings.Cut(j.partition, ","); isList {
		spec.Partition, j.terms.Partitions = first, j.partition
	}
	if !j.terms.Empty() {
		spec.Terms = &j.terms
	}
	return &core.Submission{Spec: spec, Payload: BatchPayload()}
}

func (j testJob) execution(index uint32) Execution {
	return Execution{
		Index: index, Time: j.run, Fails: j.fails, Background: j.background, Cancel: optionalTime(j.cancel),
		Started: optionalTime(j.started), Nodes: j.nodes, CPUs: uint64(max(j.cpus, 1)),
		Partition: j.partition[strings.LastIndex(j.partition, ",")+1:],
	}
}

func optionalTime(afterEpoch time.Duration) time.Time {
	if afterEpoch == 0 {
		return time.Time{}
	}
	return epoch.Add(afterEpoch)
}

func (j testJob) request() *Request {
	r := &Request{
		Submit: epoch.Add(j.submit), Begin: optionalTime(j.begin), Held: j.held, After: j.after, AnyOf: j.anyOf,
		Array: j.indices != nil, MaxAtOnce: j.maxAtOnce,
	}
	for _, part := range append([]testJob{j}, j.components...) {
		r.Parts = append(r.Parts, part.submission())
		if !r.Array {
			r.Runs = append(r.Runs, part.execution(0))
		}
	}
	for _, index := range j.indices {
		r.Runs = append(r.Runs, j.execution(index))
	}
	return r
}

func workloadOf(jobs ...testJob) *Workload {
	w := &Workload{Start: epoch}
	for _, j := range jobs {
		w.Requests = append(w.Requests, *j.request())
	}
	return w
}

// dependsOn returns dependencies of one kind on the requests at some positions.
func dependsOn(kind string, positions ...int) (all []Prerequisite) {
	for _, position := range positions {
		all = append(all, Prerequisite{Dependency: core.Dependency{Kind: kind}, Request: position})
	}
	return all
}

// block returns a block in HCL.
func block(header string, lines ...string) string {
	return header + " {\n" + strings.Join(lines, "\n") + "\n}\n"
}

func limits(lines ...string) string { return block("limits", lines...) }

func mainPartition(lines ...string) string {
	return block(`partition "main"`, append(lines, "default = true")...)
}

// specOf parses a specification. It adds the default partition "main" unless there is one.
func specOf(t *testing.T, hcl string) *core.ClusterSpec {
	t.Helper()
	if !strings.Contains(hcl, `partition "main"`) {
		hcl = mainPartition() + hcl
	}
	spec, err := config.ParseSpec("spec.hcl", []byte(hcl))
	must(t, err)
	return spec
}

// directPolicy returns the default policy as native code, which is much quicker to load than its module.
func directPolicy(t *testing.T, settings string) *plugin.Plugin {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{})
	must(t, err)
	policy, err := host.LoadDirect(plugin.DefaultPolicy)
	must(t, err)
	must(t, policy.Configure(t.Context(), plugin.Settings{Config: []byte(settings)}))
	return policy
}

// siteOf returns a cluster with a specification, and with the nodes n1 and n2 of 4 CPUs and 4000 MiB each.
func siteOf(t *testing.T, hcl string) Config {
	t.Helper()
	policy := directPolicy(t, "")
	return Config{
		Nodes:      []Nodes{{Count: 2, Capacity: core.Resources{CPUs: 4, MemoryMiB: 4000}}},
		Identities: []Identity{{Name: "n1"}, {Name: "n2"}},
		Spec:       specOf(t, hcl),
		Policy:     policy,
		Fallback:   policy,
	}
}

func replay(t *testing.T, w *Workload, site Config) *Replayed {
	t.Helper()
	replayed, err := Replay(t.Context(), w, site)
	must(t, err)
	return replayed
}

// begun returns a simulation that has submitted the requests of its first instant, and has run no cycle.
func begun(t *testing.T, w *Workload, site Config) *simulation {
	t.Helper()
	s, err := begin(w, site)
	must(t, err)
	must(t, s.advance(t.Context(), 0))
	return s
}

// waits are values of Replayed.Waits.
type waits = []time.Duration

// waitCase is a replay that is judged by its waits and notes.
type waitCase struct {
	spec  string
	start time.Duration
	jobs  []testJob
	want  waits
	notes []Count
}

func runWaitCases(t *testing.T, cases map[string]waitCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := workloadOf(c.jobs...)
			w.Start = epoch.Add(c.start)
			got := replay(t, w, siteOf(t, c.spec))
			expect(t, "the waits", got.Waits, c.want)
			expect(t, "the notes", got.Notes, c.notes)
		})
	}
}

// preemption returns a specification in which the jobs of "main" preempt those of "spare".
func preemption(mode string, jobRules ...string) string {
	spare := block(`partition "spare"`, "tier = 1", `preempt = "`+mode+`"`)
	return mainPartition("tier = 2") + spare + block("jobs", jobRules...)
}

// expectError checks the words of an error that has no code.
func expectError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want one with %q", err, words)
	}
}

// expectGap checks that a workload has one gap, or none if the text is empty.
func expectGap(t *testing.T, name string, w *Workload, text string, jobs int) {
	t.Helper()
	var want []Count
	if text != "" {
		want = []Count{{Text: text, Jobs: jobs}}
	}
	expect(t, name+": the gaps", w.Gaps.List(), want)
}

const twoPartitions = `
	partition "one" { nodes = "n1" }
	partition "two" { nodes = "n2" }
`

func siteWith(t *testing.T, hcl string, ops Operations) Config {
	t.Helper()
	site := siteOf(t, hcl)
	site.Operations = &ops
	return site
}

func siteWithInvalidNode(t *testing.T) Config {
	site := siteOf(t, "")
	site.Identities[0].Name = "no name"
	return site
}

// runUntil lets a simulation handle its events up to a time.
func runUntil(t *testing.T, s *simulation, until time.Duration) {
	t.Helper()
	must(t, s.settle(t.Context()))
	for next := s.nextEvent(); next != none && next <= until; next = s.nextEvent() {
		must(t, s.advance(t.Context(), next))
		must(t, s.settle(t.Context()))
	}
}

func faultOf(node string, start, end time.Duration) Fault {
	return Fault{Node: node, Start: start, End: end}
}
