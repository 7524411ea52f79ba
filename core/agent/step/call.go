package step

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Call is one step as its caller has it: tasks on nodes of a job, with their output here.
type Call struct {
	Job     core.JobID
	Attempt uint32
	Name    string  // NewName's; the way is told it too
	Nodes   []Share // those without tasks are left out
	Here    string  // the node of the job where this process runs as a part of it; empty: none
	Way     Way     // to the others; nil: there are none

	Argv        []string
	Environment []string
	Directory   string
	Label       bool             // begin each line with the number of its task
	Terminal    *wire.WindowSize // set: the one task has a terminal of this size

	Stdin          io.Reader // nil: there is nothing to read
	Reader         *uint32   // the rank of the one task that reads it; nil: every task does
	Stdout, Stderr io.Writer
	Signals        <-chan os.Signal        // for all tasks
	Resized        <-chan *wire.WindowSize // of the terminal

	mu      sync.Mutex // guards all below, and writing
	members map[string]*member
	voices  map[voiceKey]*labelWriter
	left    int // tasks that run
	highest uint32
	done    chan error // holds why it is over, once
}

// Share is how many tasks of a step a node has.
type Share struct {
	Node  string
	Tasks uint32
}

// member is the tasks on one node, here or there.
type member struct {
	say    func(*wire.TaskInput)
	link   *link // nil: here
	silent bool  // and its caller has been told

	left  uint32        // tasks that run; guarded by the call's mu
	over  chan struct{} // closed when none does
	reads bool          // standard input
	room  chan struct{} // a token for each piece of input that may be under way
}

func newMember(order *wire.StartTasks) *member {
	m := &member{left: order.GetCount(), over: make(chan struct{}), room: make(chan struct{}, window)}
	m.reads = order.GetInputForAll() || order.GetInputRank()-order.GetFirst() < order.GetCount()
	for range window {
		m.room <- struct{}{}
	}
	return m
}

type voiceKey struct {
	rank  uint32
	error bool
}

// NewName returns a name for a caller that nobody can guess.
func NewName() string { return rand.Text() }

// Run starts the tasks, passes signals and input on, and returns the highest of their exit codes
// once all are over. An error says why they could not run to their end: the others are ended.
func (c *Call) Run(ctx context.Context) (exitCode int, err error) {
	c.mu.Lock()
	c.members, c.voices = map[string]*member{}, map[voiceKey]*labelWriter{}
	c.mu.Unlock()
	c.done = make(chan error, 1)
	for _, order := range c.orders() {
		c.left += int(order.GetCount())
	}
	for _, order := range c.orders() {
		if err = c.start(order); err != nil {
			break
		}
	}
	tending, stop := context.WithCancel(ctx)
	defer stop()
	go c.tend(tending)
	if err == nil {
		go c.passInput()
	}
	if err == nil {
		err = c.attend(ctx)
	}
	c.mu.Lock()
	for _, v := range c.voices {
		v.flush()
	}
	c.mu.Unlock()
	if err != nil {
		c.signal(syscall.SIGTERM)
	}
	c.part()
	return int(c.highest), err
}

// orders says what each node starts.
func (c *Call) orders() (orders []*wire.StartTasks) {
	var nodes []string
	var total uint32
	for _, share := range c.Nodes {
		nodes, total = append(nodes, share.Node), total+share.Tasks
	}
	first, reader := uint32(0), uint32(0)
	if c.Reader != nil {
		reader = *c.Reader
	}
	for i, share := range c.Nodes {
		orders = append(orders, &wire.StartTasks{
			InputForAll: c.Reader == nil, InputRank: reader,
			Argv: c.Argv, Environment: c.Environment, Directory: c.Directory, Terminal: c.Terminal,
			First: first, Count: share.Tasks, Total: total, NodeIndex: uint32(i), Nodes: nodes,
		})
		first += share.Tasks
	}
	return orders
}

func (c *Call) start(order *wire.StartTasks) error {
	node := c.Nodes[order.GetNodeIndex()].Node
	m := newMember(order)
	if node == c.Here {
		crew, err := startCrew(order, func(body *wire.StepBody) { c.hear(m, body) })
		if err == nil {
			m.say = crew.take
			c.add(node, m)
		}
		return err
	}
	for _, text := range slices.Concat(order.GetArgv(), order.GetEnvironment(), []string{order.GetDirectory()}) {
		if !utf8.ValidString(text) {
			return core.Errorf(core.Invalid, "invalid UTF-8 in %.80q: it cannot be sent to node %s", text, node)
		}
	}
	l := newLink(c.Way, &wire.StepMessage{Job: uint64(c.Job), Attempt: c.Attempt, Node: node, Caller: c.Name})
	m.link, m.say = l, func(in *wire.TaskInput) { l.say(&wire.StepBody{Kind: &wire.StepBody_Input{Input: in}}) }
	c.add(node, m)
	l.say(&wire.StepBody{Kind: &wire.StepBody_Start{Start: order}})
	return nil
}

func (c *Call) add(node string, m *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members[node] = m
}

// attend serves the tasks until all are over.
func (c *Call) attend(ctx context.Context) error {
	for {
		select {
		case err := <-c.done:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		case sent := <-c.Signals:
			if number, ok := sent.(syscall.Signal); ok {
				c.signal(number)
			}
		case size := <-c.Resized:
			c.members[c.Nodes[0].Node].say(&wire.TaskInput{Resized: size})
		}
	}
}

// tend keeps the links to other nodes alive.
func (c *Call) tend(ctx context.Context) {
	ticker := time.NewTicker(beat)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			for node, m := range c.members {
				if m.link != nil {
					m.link.tend(now)
					c.tellSilence(node, m, now)
				}
			}
		}
	}
}

// tellSilence says once that a node does not answer. Its tasks may run all the same.
func (c *Call) tellSilence(node string, m *member, now time.Time) {
	was := m.silent
	if m.silent = m.link.silent(now); m.silent && !was {
		c.mu.Lock()
		defer c.mu.Unlock()
		_, _ = fmt.Fprintf(c.Stderr, "rowel: nothing was heard of the tasks on node %s for %v: still waiting\n", node, silence)
	}
}

func (c *Call) signal(number syscall.Signal) {
	for _, m := range c.members {
		m.say(&wire.TaskInput{Signal: int32(number)})
	}
}

// part waits a moment for hosts to confirm what they were told.
func (c *Call) part() {
	late := time.Now().Add(2 * time.Second)
	for _, m := range c.members {
		for m.link != nil && !m.link.flushed() && time.Now().Before(late) {
			time.Sleep(beat / 10)
		}
	}
}

// Take handles a message that came over the way.
func (c *Call) Take(m *wire.StepMessage) {
	c.mu.Lock()
	from := c.members[m.GetNode()]
	c.mu.Unlock()
	if from == nil || from.link == nil || m.GetJob() != uint64(c.Job) {
		return
	}
	if why := m.GetUndelivered(); why != "" {
		from.link.close()
		c.finish(core.Errorf(core.Unavailable, "%s", why))
		return
	}
	if body := from.link.take(m); body != nil {
		c.hear(from, body)
	}
}

// hear handles what tasks say.
func (c *Call) hear(from *member, body *wire.StepBody) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_Output:
		c.write(kind.Output)
	case *wire.StepBody_Taken:
		select {
		case from.room <- struct{}{}:
		default: // nobody took it out
		}
	case *wire.StepBody_End:
		if kind.End.GetProblem() != "" {
			c.finish(core.Errorf(core.Invalid, "%s", kind.End.GetProblem()))
			return
		}
		if from.left--; from.left == 0 {
			close(from.over)
		}
		c.highest = max(c.highest, kind.End.GetExitCode())
		if c.left--; c.left == 0 {
			c.finish(nil)
		}
	}
}

// finish says why the step is over; the first to call is heard.
func (c *Call) finish(why error) {
	select {
	case c.done <- why:
	default:
	}
}

// write shows output; the caller holds mu. Who reads it may be gone: the tasks go on.
func (c *Call) write(output *wire.TaskOutput) {
	to := c.Stdout
	if output.GetError() {
		to = c.Stderr
	}
	if !c.Label {
		_, _ = to.Write(output.GetData())
		return
	}
	key := voiceKey{output.GetRank(), output.GetError()}
	if c.voices[key] == nil {
		c.voices[key] = &labelWriter{to: to, label: output.GetRank()}
	}
	c.voices[key].write(output.GetData())
}

// passInput reads standard input to its end for the tasks that are to have it. The slowest sets the pace.
func (c *Call) passInput() {
	buffer := make([]byte, 32<<10)
	for {
		n, err := 0, io.EOF
		if c.Stdin != nil {
			n, err = c.Stdin.Read(buffer)
		}
		data := bytes.Clone(buffer[:n])
		for _, m := range c.members {
			if m.reads && n > 0 && m.await() {
				m.say(&wire.TaskInput{Data: data})
			}
			if m.reads && err != nil {
				m.say(&wire.TaskInput{End: true})
			}
		}
		if err != nil {
			return
		}
	}
}

// await returns once there may be more input under way, or false if no task is left to have it.
func (m *member) await() bool {
	select {
	case <-m.over:
		return false
	case <-m.room:
		return true
	}
}

// labelWriter begins each line with a number, and writes whole lines only.
type labelWriter struct {
	to    io.Writer
	label uint32
	line  []byte // not ended yet
}

func (w *labelWriter) write(p []byte) {
	for part := range bytes.Lines(p) {
		if w.line = append(w.line, part...); part[len(part)-1] == '\n' {
			w.flush()
		}
	}
}

func (w *labelWriter) flush() {
	if len(w.line) > 0 {
		_, _ = fmt.Fprintf(w.to, "%d: %s\n", w.label, bytes.TrimSuffix(w.line, []byte("\n")))
		w.line = w.line[:0]
	}
}
