package step

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// Bounds on the output that hosts have in flight to srun.
const (
	stepWindowBytes = 32 << 20
	hostWindowBytes = 2 << 20
)

// start opens the step's files and has its tasks started on all nodes.
func (r *run) start(ctx context.Context) (err error) {
	c, options := r.call, r.call.options()
	for _, part := range c.parts() {
		r.outputs = append(r.outputs, newOutput(part, r.total))
		r.outputs[len(r.outputs)-1].mu = r.outputs[0].mu
	}
	if r.total == 0 {
		return core.Errorf(core.Invalid, "the step has no tasks")
	}
	for _, warning := range r.grant.GetWarnings() {
		c.inform("warning: %s", warning)
	}
	orders := r.orders()
	if err := r.check(ctx, orders); err != nil {
		return err
	}
	if options.Verbose {
		r.announce()
	}
	for i, o := range r.outputs {
		var own []*wire.StartTasks
		for at, node := range r.grant.GetNodes() {
			if int(node.GetPart()) == i {
				own = append(own, orders[at])
			}
		}
		if err := prepare(o, own); err != nil {
			return err
		}
	}
	for i, order := range orders {
		if options.Granted != nil && r.grant.GetNodes()[i].GetPart() == 0 {
			order.Terminal = c.Terminal
		}
	}
	return r.launch(orders)
}

// prepare opens the files of one part, and lets its owner change the command in its orders.
func prepare(o *output, orders []*wire.StartTasks) error {
	part := o.call
	if err := o.redirect(newTaskFiles(orders[0])); err != nil || part.options().Granted == nil {
		return err
	}
	if err := part.Options.Granted(stepVariables(orders[0])); err != nil {
		return err
	}
	for _, order := range orders {
		order.Argv, order.Environment = part.Argv, part.Environment
	}
	return nil
}

// check refuses what cannot start, and connects to other nodes if there are any.
func (r *run) check(ctx context.Context, orders []*wire.StartTasks) error {
	c := r.call
	for _, part := range c.parts() {
		if part.Reader != nil && *part.Reader >= r.total && c.Options != nil {
			return core.Errorf(core.Invalid, "--input: there is no task %d, they are numbered from 0 to %d", *part.Reader, r.total-1)
		}
	}
	if programs := c.options().Tasks.GetPrograms(); len(programs) > 0 {
		for rank := range r.total {
			if i, _ := programOf(programs, rank); i < 0 {
				return core.Errorf(core.Invalid, "--multi-prog: task %d has no program in %s: add a line for it, or one for *", rank, c.Argv[0])
			}
		}
	}
	nodes := orders[0].GetNodes()
	remote := slices.IndexFunc(nodes, func(node string) bool { return node != c.Here })
	if remote < 0 {
		return nil
	}
	for _, part := range c.parts() {
		for _, text := range slices.Concat(part.Argv, part.Environment, []string{part.Directory}) {
			if !utf8.ValidString(text) {
				return core.Errorf(core.Invalid, "invalid UTF-8 in %.80q: it cannot be sent to node %s", text, nodes[remote])
			}
		}
	}
	return c.connect(ctx)
}

// orders says what each node starts.
func (r *run) orders() (orders []*wire.StartTasks) {
	nodes := r.grant.GetNodes()
	var names []string
	var counts, ranks, parts []uint32
	for _, node := range nodes {
		names, counts = append(names, node.GetName()), append(counts, uint32(len(node.GetRanks())))
		ranks = append(ranks, node.GetRanks()...)
		if len(r.outputs) > 1 {
			parts = append(parts, node.GetPart())
		}
	}
	if consecutive(nodes) {
		ranks = nil
	}
	var options *wire.TaskOptions
	for i, node := range nodes {
		c := r.outputs[node.GetPart()].call
		if i == 0 || node.GetPart() != nodes[i-1].GetPart() {
			options = r.taskOptions(c, node)
		}
		order := &wire.StartTasks{
			Argv: c.Argv, Environment: c.Environment, Directory: c.Directory, Terminal: c.Terminal, InputForAll: c.Reader == nil,
			First: node.GetRanks()[0], Count: counts[i], Total: r.total, NodeIndex: uint32(i), Nodes: names,
		}
		if c.Reader != nil {
			order.InputRank = *c.Reader
		}
		if c.Options != nil {
			order.Step = &wire.StepLaunch{
				Context: r.grant.GetContext(), TaskCounts: counts, Ranks: ranks, Share: node.GetShare(), Options: options,
				Variables: c.Options.Variables, WindowBytes: uint32(min(hostWindowBytes, max(1, stepWindowBytes/len(nodes)))),
				Job: node.GetJob(), Parts: parts, X11: r.call.forwardsX11(c.Options, node.GetName()),
			}
		}
		orders = append(orders, order)
	}
	return orders
}

// taskOptions returns the options of a part, whose first node is given.
func (r *run) taskOptions(part *Call, first *wire.StepNode) *wire.TaskOptions {
	o := part.options()
	options := proto.CloneOf(cmp.Or(o.Tasks, &wire.TaskOptions{}))
	onNode := func(target string) string {
		if target == "none" && r.manager != nil {
			return os.DevNull
		} else if !onNodes(target) {
			return ""
		}
		return target
	}
	options.Input, options.Output, options.Error = onNode(o.Input), onNode(o.Output), onNode(cmp.Or(o.Error, o.Output))
	options.Label, options.Mpi = part.Label, r.call.options().Tasks.GetMpi()
	if options.Binding != nil { // a value that the job only suggests may not have been granted
		options.Binding.GpusPerTask = first.GetGpusPerTask()
	}
	return options
}

// launch sends the orders, and carries out the one for this node.
func (r *run) launch(orders []*wire.StartTasks) error {
	c := r.call
	var local *member
	links := steplink.NewGroup(len(orders))
	for i, order := range orders {
		node := r.grant.GetNodes()[i]
		m := &member{
			index: uint32(i), node: node.GetName(), left: order.GetCount(), over: make(chan struct{}),
			job: node.GetJob(), output: r.outputs[node.GetPart()], room: make(chan struct{}, steplink.Window),
			reads: order.GetStep().GetOptions().GetInput() == "" &&
				(order.GetInputForAll() || slices.Contains(node.GetRanks(), order.GetInputRank())),
		}
		for range steplink.Window {
			m.room <- struct{}{}
		}
		if order.GetStep().GetX11() {
			r.forwardX11(m)
		}
		if m.node == c.Here {
			local, m.crew = m, newCrew(order, func(body *wire.StepBody) { r.hear(m, body) })
			m.crew.synchronous = true
		} else {
			if r.manager == nil {
				order.Step = nil // an older controller refuses it
			}
			m.link = links.New(c.Way, c.address(m.node))
			m.link.Begin(&wire.StepBody{Kind: &wire.StepBody_Start{Start: order}})
		}
		r.members, r.byNode[m.node] = append(r.members, m), m
	}
	r.hub = newHub(len(r.members), func(node uint32, body *wire.StepBody) { r.members[node].send(body) })
	c.mu.Lock()
	c.running = r
	c.mu.Unlock()
	for _, m := range r.members {
		if m.link != nil {
			m.link.Tend(time.Now())
		}
	}
	if local == nil {
		r.passInputs()
		return nil
	}
	r.launching.Go(func() { r.launchHere(local) }) // srun still takes signals and orders while that hangs
	return nil
}

func (r *run) launchHere(local *member) {
	sessions, err := local.crew.launch()
	if err != nil {
		r.taskEnded(local, problemOf(0, err).GetEnd())
		return
	}
	if len(sessions) > 0 {
		r.manager.progress(&wire.StepProgress{Sessions: sessions})
	}
	r.passInputs()
}

// name returns JOB.STEP, or the job's ID if the step has none.
func (r *run) name() string {
	if context := r.grant.GetContext(); context != nil && context.Step != nil {
		return fmt.Sprintf("%d.%d", context.GetJob(), context.GetStep())
	}
	return r.call.Job.String()
}

// taskList names tasks by their ascending ranks: "task 3", "tasks 0-2,5".
func taskList(ranks []uint32) string {
	if len(ranks) == 1 {
		return fmt.Sprint("task ", ranks[0])
	}
	return "tasks " + strings.Join(core.FoldNumbers(ranks), ",")
}

// announce prints the lines of Slurm's srun --verbose that name the job, the step and its nodes.
func (r *run) announce() {
	var names, cpus []string
	for _, node := range r.grant.GetNodes() {
		names, cpus = append(names, node.GetName()), append(cpus, fmt.Sprintf("%d(x1)", len(node.GetShare().GetCpus())))
	}
	r.call.inform("jobid %d: nodes(%d):`%s', cpu counts: %s", r.call.Job, len(names), core.FoldHosts(names), strings.Join(cpus, ","))
	for _, node := range r.grant.GetNodes() {
		ranks, _ := strings.CutPrefix(strings.TrimPrefix(taskList(node.GetRanks()), "tasks"), "task")
		r.call.inform("launching StepId=%s on host %s, %d tasks:%s", r.name(), node.GetName(), len(node.GetRanks()), ranks)
	}
}
