package step

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// ErrBusy is in the error of a step that got no resources within Options.Immediate.
var ErrBusy = errors.New("Requested nodes are busy") //lint:ignore ST1005 Slurm's words

var errNoManager = errors.New("no step manager")

var errOldManager = errors.New("the job runs in pods or on older agents, which have no heterogeneous steps: " +
	"upgrade all agents and submit the job again")

// reportPatience is how long a finished step waits for the manager to record it.
const reportPatience = 30 * time.Second

// managerLink is a call's connection to the step manager. A nil one stands for none.
type managerLink struct {
	link   *steplink.Link
	grants chan *wire.StepGrant
	orders chan *wire.StepOrder
	inputs chan *wire.TaskInput // from viewers, each of which has one piece in flight
	lost   chan string          // why the manager cannot be reached any more

	viewed chan<- *wire.StepMessage // set for sattach, which gets every message instead of the above
}

func (l *managerLink) take(m *wire.StepMessage) {
	if l.viewed != nil {
		chans.Offer(l.viewed, m) // the manager repeats what finds no room
		return
	}
	if why := m.GetUndelivered(); why != "" {
		l.link.Close()
		chans.Offer(l.lost, why)
		return
	}
	switch kind := l.link.Take(m).GetKind().(type) {
	case *wire.StepBody_Grant:
		chans.Offer(l.grants, kind.Grant)
	case *wire.StepBody_Order:
		chans.Offer(l.orders, kind.Order)
	case *wire.StepBody_Input:
		chans.Offer(l.inputs, kind.Input)
	}
}

func (l *managerLink) progress(p *wire.StepProgress) {
	if l != nil {
		l.link.Send(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: p}})
	}
}

// finish returns once the manager has recorded the step and released its resources.
func (l *managerLink) finish(ctx context.Context, result *wire.StepResult) {
	if l == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportPatience)
	defer cancel()
	l.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: result}})
	l.link.AwaitFlushed(ctx)
}

// acquire returns where the step runs, and the manager that has to be told of its end.
func (c *Call) acquire(ctx context.Context) (grant *wire.StepGrant, manager *managerLink, err error) {
	switch {
	case c.Options == nil:
		grant = &wire.StepGrant{}
		var first uint32
		for _, share := range c.Nodes {
			if share.Tasks > 0 {
				grant.Nodes = append(grant.Nodes, &wire.StepNode{Name: share.Node, Ranks: sequence(first, share.Tasks)})
			}
			first += share.Tasks
		}
		return grant, nil, nil
	case c.Options.Managed:
		if grant, manager, err = c.request(ctx); !errors.Is(err, errNoManager) {
			return grant, manager, err
		}
	}
	if c.heterogeneous() {
		return nil, nil, c.refusal(errOldManager)
	}
	grant, err = c.placeAlone()
	return grant, nil, err
}

// heterogeneous reports whether the step has several parts, or runs in a later component.
func (c *Call) heterogeneous() bool {
	return len(c.Others) > 0 || c.Options.Request.GetComponent() > 0
}

func (c *Call) refusal(why error) error {
	return core.Errorf(core.Conflict, "Unable to create step for job %d: %w", c.Job, why)
}

// openManager connects the call to the step manager. viewed is nil, except for sattach.
func (c *Call) openManager(ctx context.Context, viewed chan<- *wire.StepMessage) (*managerLink, error) {
	way := c.Options.ManagerWay
	if way == nil {
		if err := c.connect(ctx); err != nil {
			return nil, err
		}
		way = c.Way
	}
	address := c.address(c.Options.Allocation[0].Node)
	address.Manager = true
	manager := &managerLink{
		link: steplink.New(way, address), grants: make(chan *wire.StepGrant, 2), viewed: viewed,
		orders: make(chan *wire.StepOrder, 8*steplink.Window), lost: make(chan string, 1),
		inputs: make(chan *wire.TaskInput, steplink.Window),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.manager = manager
	return manager, nil
}

// request asks the manager, and waits for as long as other steps have the resources.
func (c *Call) request(ctx context.Context) (*wire.StepGrant, *managerLink, error) {
	manager, err := c.openManager(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, other := range c.Others {
		c.Options.Request.Others = append(c.Options.Request.Others, other.Options.Request)
	}
	manager.link.Send(&wire.StepBody{Kind: &wire.StepBody_Request{Request: c.Options.Request}})
	grant, err := c.awaitGrant(ctx, manager)
	if err == nil && c.heterogeneous() && grant.GetNodes()[0].GetJob() == 0 { // it has ignored the parts
		err = c.refusal(errOldManager)
	}
	if err != nil {
		brief, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		manager.finish(brief, &wire.StepResult{State: wire.JobState_JOB_STATE_CANCELLED})
		return nil, nil, err
	}
	return grant, manager, nil
}

func (c *Call) awaitGrant(ctx context.Context, manager *managerLink) (*wire.StepGrant, error) {
	var giveUp <-chan time.Time
	silent := time.After(steplink.Silence)
	for waited := false; ; {
		select {
		case grant := <-manager.grants:
			switch {
			case grant.GetRefusal() != "":
				return nil, c.refusal(errors.New(grant.GetRefusal()))
			case !grant.GetWaiting():
				if waited {
					c.inform("Step created for job %d", c.Job)
				}
				return grant, nil
			case c.Options.Immediate > 0:
				giveUp = time.After(c.Options.Immediate)
			default:
				c.inform("Job %d step creation temporarily disabled, retrying (%v)", c.Job, ErrBusy)
				waited = true
			}
			silent = nil
		case <-giveUp:
			return nil, c.refusal(ErrBusy)
		case <-silent:
			c.inform("the step manager on node %s does not answer: still waiting", c.Options.Allocation[0].Node)
		case why := <-manager.lost:
			if strings.HasSuffix(why, errNoManager.Error()) {
				return nil, errNoManager
			}
			return nil, core.Errorf(core.Unavailable, "%s", why)
		case signal := <-c.Signals:
			if ends(signal) && !c.ignores(signal) {
				return nil, c.refusal(fmt.Errorf("cancelled by a signal (%v) while it was pending", signal))
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// inform prints a note before the tasks run.
func (c *Call) inform(format string, values ...any) {
	if !c.options().Quiet {
		_, _ = fmt.Fprintf(c.Stderr, "srun: "+format+"\n", values...)
	}
}

// placeAlone places the step of a job without a manager. Such a job was started before all its agents were upgraded,
// or runs in pods. Its steps overlap, and its hosts may know only consecutive ranks with one command.
func (c *Call) placeAlone() (*wire.StepGrant, error) {
	o := c.Options
	var nodes []layout.Node
	for _, placement := range o.Allocation {
		nodes = append(nodes, layout.Node{Name: placement.Node, Resources: core.Resources{CPUs: placement.CPUs}})
	}
	request := &wire.StepRequest{
		Asked: countsOf(o.Request.GetAsked()), Inherited: countsOf(o.Request.GetInherited()), Nodes: o.Request.GetNodes(),
		Exclude: o.Request.GetExclude(), Relative: o.Request.Relative, Overcommit: o.Request.GetOvercommit(),
		Distribution: o.Request.GetDistribution(), PlaneSize: o.Request.GetPlaneSize(),
	}
	pool := layout.NewPool(nodes)
	demand, err := pool.Admit(request)
	if err != nil {
		return nil, c.refusal(err)
	}
	grant := &wire.StepGrant{
		Nodes: layout.Nodes(layout.Step{demand}.Place(), false), Warnings: demand.Warnings,
		Context: &wire.StepContext{Job: uint64(c.Job), Attempt: c.Attempt},
	}
	remote := false
	for _, node := range grant.GetNodes() {
		node.Share, remote = nil, remote || node.GetName() != c.Here
	}
	tasks := o.Tasks
	if mpi := tasks.GetMpi(); mpi != "" && mpi != "none" && mpi != "auto" || remote && (!consecutive(grant.GetNodes()) ||
		len(tasks.GetPrograms()) > 0 || tasks.GetProlog()+tasks.GetEpilog() != "" || onNodes(o.Input) || onNodes(o.Output) || onNodes(o.Error)) {
		return nil, c.refusal(errors.New("the job has no step manager, which --mpi needs, and --multi-prog, " +
			"--distribution, task hooks and per-task files on other nodes: upgrade all agents and submit the job again"))
	}
	if asked := o.Request.GetAsked(); o.Request.GetExact() || o.Request.GetTimeLimitSeconds() > 0 ||
		asked.GetGres()+asked.GetGresPerStep()+asked.GetGresPerTask() != "" || asked.GetMemoryMib() > 0 ||
		tasks.GetBinding().GetCpuBind()+tasks.GetBinding().GetMemBind()+tasks.GetBinding().GetGpuBind() != "" {
		grant.Warnings = append(grant.Warnings, "the job has no step manager: the step shares all its resources and its time limit")
	}
	return grant, nil
}

func countsOf(shape *wire.StepShape) *wire.StepShape {
	return &wire.StepShape{
		MinNodes: shape.GetMinNodes(), MaxNodes: shape.GetMaxNodes(), Tasks: shape.GetTasks(),
		TasksPerNode: shape.GetTasksPerNode(), CpusPerTask: shape.GetCpusPerTask(),
	}
}

// consecutive reports whether the ranks fill node after node.
func consecutive(nodes []*wire.StepNode) bool {
	var next uint32
	for _, node := range nodes {
		for _, rank := range node.GetRanks() {
			if rank != next {
				return false
			}
			next++
		}
	}
	return true
}
