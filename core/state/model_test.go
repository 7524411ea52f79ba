package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// model says in the plainest way what the state machine has to do: every element of an
// array is an entry of its own, nothing is indexed and sums are counted anew each time.
type model struct {
	at       time.Time
	index    uint64
	next     core.JobID
	elements map[elementName]*modelElement
	order    []elementName
	nodes    map[string]*modelNode
	keys     map[string]modelRequest
	limits   []modelLimit
}

// elementName is a job's own ID with index 0, or an array's with the element's.
type elementName struct {
	id    core.JobID
	index uint32
}

type modelElement struct {
	spec     *core.JobSpec
	state    core.JobState
	record   core.JobID
	nodes    []string
	starts   int
	byAsking bool // cancelled
	makesWay bool // for another
	stopped  bool // suspended: its CPUs are others'
	again    bool // to be queued again
	own      bool // has a record of its own
	carries  bool // the failure of a forgotten element of its array
	held     core.Hold
	endedAt  time.Time
	changed  uint64

	ran       time.Duration // in this attempt
	delay     time.Duration // after its next quick requeue
	notBefore time.Time
	preemptor core.JobID
	freed     time.Time // when a victim of it last exited

	onRequest bool // a user asked for again
	lostNode  bool // its script is being stopped, because another of its nodes is down
	lostAt    time.Time
	presumed  bool // its last attempt ended as NODE_FAIL, and a late result replaces that

	awaits   []expected
	never    bool       // can they be met
	original []expected // as submitted

	nextHeld   core.Hold // once it is requeued
	namedAlone bool      // by the reference that is being applied
}

type modelNode struct {
	capacity    core.Resources
	down, drain bool
}

type modelRequest struct {
	at  time.Time
	ids []core.JobID
}

func newModel() *model {
	return &model{
		next: 1, elements: map[elementName]*modelElement{}, nodes: map[string]*modelNode{}, keys: map[string]modelRequest{},
	}
}

// apply predicts a command's result: an error's kind, or what the result must equal.
func (m *model) apply(command core.Command) any {
	switch c := command.(type) {
	case core.SubmitJobs:
		return m.submit(c)
	case core.ApplyPlan:
		return m.plan(c.Plan)
	case core.ReportJobs:
		return m.report(c)
	case core.CancelJobs, core.HoldJobs, core.ReleaseJobs, core.RequeueJobs, core.UpdateJobs, core.SuspendJobs, core.ResumeJobs:
		return m.control(c)
	case core.RegisterNode:
		return m.register(c)
	case core.DrainNode:
		if m.nodes[c.Name] == nil {
			return core.NotFound
		}
		m.nodes[c.Name].drain = c.Drain
	case core.RemoveNodes:
		return m.remove(c)
	case core.MarkNodes:
		return m.mark(c)
	case core.Forget:
		return m.forget(c)
	}
	return nil
}

func (m *model) submit(c core.SubmitJobs) any {
	if known, ok := m.keys[c.RequestKey]; ok {
		return core.Submitted{Jobs: known.ids, Duplicate: true}
	}
	if len(c.Jobs) == 0 {
		return core.Invalid
	}
	for _, j := range c.Jobs {
		if j.Spec.Validate() != nil {
			return core.Invalid
		}
	}
	for _, j := range c.Jobs {
		if _, ok := m.dependenciesOf(&j.Spec); !ok {
			return core.NotFound
		}
	}
	if refused := m.enrolls(c.Jobs); refused != nil {
		return refused
	}
	var submitted core.Submitted
	for _, j := range c.Jobs {
		awaits, _ := m.dependenciesOf(&j.Spec)
		id := m.next
		m.next++
		submitted.Jobs = append(submitted.Jobs, id)
		indices := []uint32{0}
		if j.Spec.Array != nil {
			indices = indicesOf(j.Spec.Array.Indices)
		}
		for _, index := range indices {
			name := elementName{id, index}
			m.elements[name] = &modelElement{spec: &j.Spec, state: core.JobPending, record: id, own: j.Spec.Array == nil, awaits: awaits, original: awaits}
			if j.Spec.Hold {
				m.elements[name].held = core.HeldByUser
			}
			m.order = append(m.order, name)
		}
	}
	m.keys[c.RequestKey] = modelRequest{m.at, submitted.Jobs}
	return submitted
}

// planned is what is compared of a Planned: the sentences are other tests' business.
type planned struct {
	Started, Preempted []core.JobID
	Refused            int
}

func (m *model) plan(plan core.Plan) any {
	var p planned
	for _, start := range plan.Starts {
		name, ok := m.startable(start, m.used)
		if !ok {
			p.Refused++
			continue
		}
		p.Started = append(p.Started, m.start(name, start.Nodes))
	}
	for _, preempt := range plan.Preempts {
		m.preempt(preempt, &p)
	}
	return p
}

func (m *model) start(name elementName, nodes []string) core.JobID {
	e := m.leave(name)
	e.state, e.nodes, e.ran = core.JobRunning, nodes, 0
	e.starts++
	e.presumed = false
	return e.record
}

// startable returns the element that a start is about, and whether it may happen if used is what
// nodes are to be counted as holding.
func (m *model) startable(start core.Start, used func(node string) (core.Resources, uint32)) (elementName, bool) {
	waiting := m.find(func(name elementName, e *modelElement) bool {
		return e.record == start.Job && e.state == core.JobPending
	})
	if len(waiting) == 0 || m.elements[waiting[0]].held != core.NotHeld || len(m.elements[waiting[0]].awaits) > 0 || len(start.Nodes) != int(m.elements[waiting[0]].spec.Nodes) {
		return elementName{}, false
	}
	if m.elements[waiting[0]].notBefore.After(m.at) {
		return elementName{}, false
	}
	spec := m.elements[waiting[0]].spec
	running := m.find(func(name elementName, e *modelElement) bool {
		return name.id == waiting[0].id && e.state.Allocated()
	})
	if spec.Array != nil && spec.Array.MaxAtOnce > 0 && len(running) >= int(spec.Array.MaxAtOnce) {
		return elementName{}, false
	}
	for i, name := range start.Nodes {
		node := m.nodes[name]
		if node == nil || node.down || node.drain || slices.Contains(start.Nodes[:i], name) {
			return elementName{}, false
		}
		// A node that shrank below what its jobs hold has nothing left of that, and still
		// takes a job that asks for none of it.
		if used, _ := used(name); !modelShare(spec, i).FitsIn(node.capacity.Minus(used)) {
			return elementName{}, false
		}
	}
	return waiting[0], !m.exceeds(spec, start.Nodes)
}

// used counts what the jobs on a node hold.
func (m *model) used(node string) (core.Resources, uint32) {
	var used core.Resources
	var jobs uint32
	for _, e := range m.elements {
		if e.state.Allocated() && slices.Contains(e.nodes, node) {
			used = used.Plus(e.holds(node))
			jobs++
		}
	}
	return used, jobs
}

// modelShare deals a job's tasks to its nodes in turn, and returns what node i gets.
func modelShare(spec *core.JobSpec, i int) core.Resources {
	alone := *spec
	alone.Tasks = (spec.Tasks + spec.Nodes - 1 - uint32(i)) / spec.Nodes
	return alone.PerNode(1)
}

func (e *modelElement) holds(node string) core.Resources {
	held := modelShare(e.spec, slices.Index(e.nodes, node))
	if e.stopped {
		held.CPUs = 0
	}
	return held
}

// leave gives a waiting element a record of its own.
func (m *model) leave(name elementName) *modelElement {
	waiting := m.find(func(other elementName, e *modelElement) bool {
		return other.id == name.id && e.state == core.JobPending && !e.own
	})
	e := m.elements[name]
	if !e.own && len(waiting) > 1 {
		e.record = m.next
		m.next++
	}
	e.own = true
	return e
}

func (m *model) end(e *modelElement, state core.JobState) {
	m.exit(e)
	e.state, e.endedAt, e.changed, e.held, e.stopped = state, m.at, m.index, core.NotHeld, false
	e.presumed = false
}

func (m *model) report(c core.ReportJobs) any {
	for _, report := range c.Reports {
		if !report.State.Terminal() {
			return core.Invalid
		}
	}
	var reported core.Reported
	var corrected []*modelElement
	for _, report := range c.Reports {
		if e := m.takeLateResult(report); e != nil {
			corrected, reported.Ended = append(corrected, e), append(reported.Ended, report.Job)
		}
		for _, name := range m.find(func(_ elementName, e *modelElement) bool {
			return e.record == report.Job && e.state.Allocated() && int(report.Attempt) == e.starts
		}) {
			e := m.elements[name]
			state := report.State
			switch {
			case e.byAsking:
				state = core.JobCancelled
			case state == core.JobCompleted && !e.onRequest && (!e.makesWay || report.Ran > 0):
				e.again = false
			case e.lostNode && !e.onRequest:
				state = core.JobNodeFail
			case e.makesWay && e.state == core.JobCompleting:
				state = core.JobPreempted
			}
			presumed := state == core.JobNodeFail && !e.onRequest && (e.lostNode || !e.again)
			if e.again || state == core.JobNodeFail && e.spec.Requeue {
				m.queueAgain(e)
			} else {
				m.end(e, state)
			}
			e.presumed, e.lostAt = presumed, m.at
			reported.Ended = append(reported.Ended, report.Job)
		}
	}
	m.reopen(corrected)
	return reported
}

// takeLateResult returns the element whose presumed NODE_FAIL a report has replaced, or nil.
func (m *model) takeLateResult(report core.JobReport) *modelElement {
	for _, e := range m.elements {
		alone := []core.JobState{core.JobFailed, core.JobTimeout, core.JobOutOfMemory}
		counts := report.State == core.JobCompleted || len(e.nodes) == 1 && slices.Contains(alone, report.State)
		if e.record == report.Job && e.presumed && int(report.Attempt) == e.starts && counts {
			m.end(e, report.State)
			e.endedAt = e.lostAt
			return e
		}
	}
	return nil
}

func (m *model) queueAgain(e *modelElement) {
	m.exit(e)
	e.state, e.again, e.makesWay, e.stopped, e.freed = core.JobPending, false, false, false, time.Time{}
	e.held, e.nextHeld = max(e.held, e.nextHeld), core.NotHeld
	e.onRequest, e.lostNode = false, false
	if e.ran >= time.Minute {
		e.delay = 0
	}
	e.notBefore, e.delay = m.at.Add(e.delay), min(max(2*e.delay, time.Second), 5*time.Minute)
}

// advance moves the clock to the next entry.
func (m *model) advance(index uint64, at time.Time) {
	for _, e := range m.elements {
		if e.state.Allocated() && !e.stopped {
			e.ran += at.Sub(m.at)
		}
	}
	m.index, m.at = index, at
}

func (m *model) register(c core.RegisterNode) any {
	if c.Capacity.CPUs == 0 {
		return core.Invalid
	}
	if m.nodes[c.Name] == nil {
		m.nodes[c.Name] = &modelNode{}
	}
	m.nodes[c.Name].capacity, m.nodes[c.Name].down = c.Capacity, false
	return nil
}

func (m *model) mark(c core.MarkNodes) any {
	for _, mark := range c.Marks {
		if m.nodes[mark.Name] == nil {
			return core.NotFound
		}
	}
	for _, mark := range c.Marks {
		m.nodes[mark.Name].down = mark.Down
		for _, e := range m.elements {
			switch {
			case !mark.Down || !e.state.Allocated() || !slices.Contains(e.nodes, mark.Name):
			case e.nodes[0] == mark.Name:
				m.fail(e)
			case e.state != core.JobCompleting:
				e.state, e.lostNode, e.again, e.makesWay = core.JobCompleting, true, e.spec.Requeue, false
			}
		}
	}
	return nil
}

func (m *model) fail(e *modelElement) {
	presumed := !e.byAsking && !e.onRequest
	if e.again || e.spec.Requeue && !e.byAsking {
		m.queueAgain(e)
	} else if e.byAsking {
		m.end(e, core.JobCancelled)
	} else {
		m.end(e, core.JobNodeFail)
	}
	e.presumed, e.lostAt = presumed, m.at
}

func (m *model) remove(c core.RemoveNodes) any {
	name := c.Names[0]
	if m.nodes[name] == nil {
		return core.NotFound
	}
	for _, e := range m.elements {
		if !c.Force && e.state.Allocated() && slices.Contains(e.nodes, name) {
			return core.Conflict
		}
	}
	for _, e := range m.elements {
		if e.state.Allocated() && slices.Contains(e.nodes, name) {
			m.fail(e)
		}
	}
	delete(m.nodes, name)
	return nil
}

func (m *model) forget(c core.Forget) any {
	m.settle()
	var forgotten core.Forgotten
	records := map[core.JobID]bool{}
	for _, name := range m.keepOutcomes(m.find(func(_ elementName, e *modelElement) bool {
		return e.state.Terminal() && e.endedAt.Before(c.EndedBefore) && e.changed <= c.HistoryIndex
	})) {
		records[m.elements[name].record] = true
		delete(m.elements, name)
	}
	m.order = slices.DeleteFunc(m.order, func(name elementName) bool { return m.elements[name] == nil })
	forgotten.Jobs = len(records)
	for key, request := range m.keys {
		if request.at.Before(c.EndedBefore) && m.at.Sub(request.at) > core.IdempotencyKeyLife {
			delete(m.keys, key)
			forgotten.Requests++
		}
	}
	return forgotten
}

// find returns the names of elements in order of submission and index.
func (m *model) find(matches func(elementName, *modelElement) bool) []elementName {
	var found []elementName
	for _, name := range m.order {
		if matches(name, m.elements[name]) {
			found = append(found, name)
		}
	}
	return found
}

func indicesOf(s core.IndexSet) []uint32 {
	var indices []uint32
	for _, r := range s.Ranges() {
		for i := r.First; i <= r.Last; i += r.Step {
			indices = append(indices, i)
		}
	}
	return indices
}

// comparableResult makes a real result look like the model's.
func comparableResult(result core.Result) any {
	switch r := result.(type) {
	case error:
		return core.KindOf(r)
	case core.Planned:
		return planned{Started: r.Started, Preempted: r.Preempted, Refused: len(r.Refused)}
	case core.Controlled:
		c := controlled{Changed: int(r.Changed)}
		for _, err := range r.Errors {
			c.Refused = append(c.Refused, err != nil)
		}
		return c
	}
	return result
}

func TestStateDoesWhatThePlainModelDoes(t *testing.T) {
	testenv.Slow(t)
	compareStateWithModel(t, 1500, func(*replica, *model, *random) {})
}

// TestNoLimitIsExceeded compares every start, refusal and submission with limits counted
// anew each time.
func TestNoLimitIsExceeded(t *testing.T) {
	compareStateWithModel(t, 700, func(r *replica, m *model, source *random) {
		r.bill(specifyLimits)
		m.limits, source.limits = modelLimits(), true
	})
}

func compareStateWithModel(t *testing.T, entries int, prepare func(*replica, *model, *random)) {
	source := newRandom(t)
	r := newReplica(t)
	m := newModel()
	prepare(r, m, source)
	for n := 0; n < entries || int(m.next) < entries/4 && n < 4*entries; n++ { // some seeds need longer for enough jobs
		commands := source.entry(t, r.View())
		results := r.apply(commands...)
		m.advance(r.index, r.now)
		for i, command := range commands {
			expected := m.apply(command)
			if diff := cmp.Diff(expected, comparableResult(results[i])); diff != "" {
				t.Fatalf("entry %d, %T %+v (-model +state):\n%s", r.index, command, command, diff)
			}
		}
		m.resume()
		m.settle()
		compareWithModel(t, m, r.View())
		checkInvariants(t, r.View())
		if t.Failed() {
			t.Fatalf("after entry %d: %s", r.index, fmt.Sprintf("%+v", commands))
		}
	}
	if int(m.next) < entries/4 {
		t.Errorf("only %d jobs: it proves little", m.next-1)
	}
}
