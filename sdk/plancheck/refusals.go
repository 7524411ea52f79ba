package plancheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The states of a job that decide which actions apply.
const (
	jobPending    = "PENDING"
	jobRunning    = "RUNNING"
	jobSuspended  = "SUSPENDED"
	jobCompleting = "COMPLETING"
	jobCancelled  = "being cancelled"
	jobEnding     = "ending" // this automation holds its end open
	jobFinished   = "finished"
)

// subject is a job or a node that an automation can hold, suspend or drain.
type subject struct {
	job  uint64
	node string
}

// Refusals predicts which actions of one automation the controller refuses, from call to call. The zero value is ready.
type Refusals struct{ owned map[subject]bool }

// For returns a function that takes the actions of a call in order, and returns the events of the refused ones.
func (r *Refusals) For(automation string, request *abi.AutomationRequest) func([]abi.Action) []abi.Event {
	if r.owned == nil {
		r.owned = map[subject]bool{}
	}
	return newCluster(automation, request, r.owned).apply
}

// cluster is the jobs and nodes that one request describes. It refuses an action as the controller does, but knows
// nothing of limits, admission rules and the jobs and nodes that the request omits.
type cluster struct {
	user  string
	jobs  map[uint64]*abi.JobInfo
	nodes map[string]*abi.NodeInfo
	owned map[subject]bool // by this automation, also in earlier calls
}

func newCluster(automation string, r *abi.AutomationRequest, owned map[subject]bool) *cluster {
	c := &cluster{"plugin:" + automation, map[uint64]*abi.JobInfo{}, map[string]*abi.NodeInfo{}, owned}
	for _, node := range r.Nodes {
		c.nodes[node.Name] = &node
	}
	for _, job := range r.Running {
		c.addJob(job, cmp.Or(job.State, jobRunning))
		if known := c.jobs[job.ID]; known.State == jobFinished { // it is listed as it would end
			known.State = jobEnding
		}
	}
	for _, job := range r.Pending {
		c.addJob(job, jobPending)
	}
	for _, e := range r.Events {
		if e.Node != nil {
			c.nodes[e.Node.Name] = new(*e.Node)
		}
		if e.Job != nil {
			states := map[string]string{
				abi.EventSubmitted: cmp.Or(e.Job.State, jobPending), abi.EventStarted: cmp.Or(e.Job.State, jobRunning),
				abi.EventRequeued: jobPending, abi.EventEnding: jobEnding, abi.EventEnded: jobFinished,
			}
			if e.Kind == abi.EventChecked && !slices.Contains([]string{jobPending, jobRunning, jobSuspended}, e.Job.State) {
				states[e.Kind] = jobEnding
			}
			c.addJob(*e.Job, cmp.Or(states[e.Kind], e.Job.State))
		}
	}
	return c
}

func (c *cluster) addJob(job abi.JobInfo, state string) {
	if state == "" {
		return
	}
	job.State = state
	if !slices.Contains([]string{jobPending, jobRunning, jobSuspended, jobCompleting, jobEnding}, state) {
		job.State = jobFinished
	}
	c.jobs[job.ID] = &job
}

// apply applies actions in order, and returns the events of those that it refuses.
func (c *cluster) apply(actions []abi.Action) (refused []abi.Event) {
	for i := range actions {
		a, reason := &actions[i], ""
		if job := c.jobs[a.Job]; job != nil {
			reason = c.onJob(a, job)
		}
		for _, name := range a.Nodes {
			if node := c.nodes[name]; node != nil {
				reason = cmp.Or(reason, c.onNode(a, node))
			}
		}
		if reason != "" {
			refused = append(refused, abi.Event{Kind: abi.EventRefused, Tag: a.Tag, Nodes: a.Nodes, Reason: a.Kind + ": " + reason})
		} else if c.jobs[a.Job] == nil && (a.Kind == abi.ActionHold || a.Kind == abi.ActionSuspend) {
			c.owned[subject{job: a.Job}] = true
		}
	}
	return refused
}

// jobRule is the states in which an action applies, and the state that it leaves; empty: the same.
type jobRule struct {
	in   []string
	next string
}

func ruleOf(a *abi.Action) (_ jobRule, restricted bool) {
	unfinished := []string{jobPending, jobRunning, jobSuspended, jobCompleting, jobCancelled, jobEnding}
	if a.Kind == abi.ActionUpdate {
		return jobRule{in: updatableIn(*a.Set, unfinished)}, true
	}
	if a.Kind == abi.ActionBlame && len(a.Nodes) == 0 {
		return jobRule{}, false
	}
	rule, restricted := map[string]jobRule{
		abi.ActionAnnotate:        {unfinished, ""},
		abi.ActionCancel:          {unfinished, jobFinished},
		abi.ActionRequeue:         {[]string{jobPending, jobRunning, jobSuspended, jobCompleting, jobEnding}, jobPending},
		abi.ActionHold:            {[]string{jobPending}, ""},
		abi.ActionRelease:         {[]string{jobPending}, ""},
		abi.ActionSignal:          {[]string{jobRunning, jobSuspended}, ""},
		abi.ActionSuspend:         {[]string{jobRunning, jobSuspended}, jobSuspended},
		abi.ActionResumeJob:       {[]string{jobSuspended}, ""}, // it runs again after the call
		abi.ActionRequeueFinished: {[]string{jobFinished}, jobPending},
		abi.ActionHoldEnd:         {[]string{jobEnding}, ""},
		abi.ActionBlame:           {[]string{jobEnding, jobRunning, jobSuspended}, ""},
	}[a.Kind]
	return rule, restricted
}

func updatableIn(set abi.Amendment, unfinished []string) []string {
	set.AdminComment = nil
	if set == (abi.Amendment{}) {
		return append(unfinished, jobFinished)
	}
	set.JobName, set.Comment, set.Requeue, set.MailUser = nil, nil, nil, nil
	if set == (abi.Amendment{}) {
		return unfinished
	}
	if set.TimeSeconds != nil && set == (abi.Amendment{TimeSeconds: set.TimeSeconds, Deadline: set.Deadline}) {
		return []string{jobPending, jobRunning, jobSuspended}
	}
	return []string{jobPending}
}

func (c *cluster) onJob(a *abi.Action, job *abi.JobInfo) (refusal string) {
	rule, restricted := ruleOf(a)
	requeues := a.Kind == abi.ActionRequeueFinished || a.Kind == abi.ActionRequeue && job.State != jobPending
	evicts := a.Kind == abi.ActionBlame && len(a.Nodes) > 0 && job.State != jobEnding
	requeues = requeues || evicts
	undoes := a.Kind == abi.ActionRelease || a.Kind == abi.ActionResumeJob
	switch {
	case a.Attempt != 0 && job.Attempt != 0 && a.Attempt != job.Attempt:
		return fmt.Sprintf("job %d has started again", job.ID)
	case restricted && !slices.Contains(rule.in, job.State):
		return fmt.Sprintf("job %d is %s, but must be one of %v", job.ID, job.State, rule.in)
	case a.Kind == abi.ActionRequeue && job.State == jobPending && job.Attempt == 0 && job.Start == 0 && job.Submitted != 0:
		return fmt.Sprintf("job %d has never started", job.ID)
	case job.Interactive && (requeues || a.Kind == abi.ActionSubmit):
		return fmt.Sprintf("job %d has no batch script", job.ID)
	case requeues && (job.NoRequeue || (job.Request != nil && job.Request.NoRequeue)):
		return fmt.Sprintf("job %d was submitted with --no-requeue", job.ID)
	case undoes && !c.owned[subject{job: job.ID}] && !strings.Contains(job.Message, c.user):
		return fmt.Sprintf("job %d was not held or suspended by this automation", job.ID)
	}
	hasProcesses := slices.Contains([]string{jobRunning, jobSuspended, jobCompleting, jobCancelled}, job.State)
	switch {
	case hasProcesses && a.Kind == abi.ActionCancel:
		job.State = jobCancelled
	case hasProcesses && requeues:
		job.State = jobCompleting
	case a.Kind == abi.ActionHold, a.Kind == abi.ActionSuspend && job.State == jobRunning:
		job.State, c.owned[subject{job: job.ID}] = cmp.Or(rule.next, job.State), true
	case a.Kind == abi.ActionHoldEnd && a.Seconds == 0:
		job.State = jobFinished
	default:
		job.State = cmp.Or(rule.next, job.State)
	}
	return ""
}

func (c *cluster) onNode(a *abi.Action, node *abi.NodeInfo) (refusal string) {
	own := subject{node: node.Name}
	switch a.Kind {
	case abi.ActionDrain:
		if node.DrainedBy != "" && node.DrainedBy != c.user {
			return fmt.Sprintf("node %s is already drained by %s", node.Name, node.DrainedBy)
		}
		node.DrainedBy, c.owned[own] = c.user, true
	case abi.ActionResume:
		if node.DrainedBy != c.user && (node.DrainedBy != "" || !c.owned[own]) {
			return fmt.Sprintf("node %s was not drained by this automation", node.Name)
		}
		node.DrainedBy, c.owned[own] = "", false
	case abi.ActionReboot:
		if node.Power != "" {
			return fmt.Sprintf("node %s is %s", node.Name, node.Power)
		}
		node.RebootDue = true
	case abi.ActionPower:
		if a.Power == abi.PowerDown {
			node.PowerRequest = abi.PowerDown
			break
		}
		if !mayStep(node, a.Power) {
			return fmt.Sprintf("node %s cannot become %s now", node.Name, a.Power)
		}
		node.Power, node.CommandPending = a.Power, a.Command != ""
	}
	return ""
}

func mayStep(node *abi.NodeInfo, next string) bool {
	switch next {
	case abi.PoweringDown:
		idle := node.Power == "" && len(node.Jobs) == 0 && !node.RebootDue
		return idle || node.Power == abi.PoweringUp || node.Power == abi.PoweredDown && node.PowerRequest == abi.PowerDown
	case abi.PoweredDown:
		return (node.Power == abi.PoweringDown || node.Power == abi.PoweringUp) && !node.CommandPending
	}
	return next == abi.PoweringUp && node.Power == abi.PoweredDown
}
