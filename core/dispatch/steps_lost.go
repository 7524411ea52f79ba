package dispatch

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// A job's node is lost while it is down or its certificate is revoked. The job's other agents then get a list of peers
// without the node's key, so that agents of every version close its links and use the relay, which passes nothing for
// it. If the job survives the loss, its steps on the node fail. Otherwise they wait, and the job ends as NODE_FAIL.

// whyLost returns "" for a node that is not lost.
func whyLost(view *state.View, name string) string {
	switch node := view.Node(name); {
	case node == nil: // its jobs have ended
		return ""
	case view.NodeRevoked(node):
		return "the certificate of node " + name + " was revoked"
	case node.Down && node.DownReason != "":
		return "node " + name + " is down: " + node.DownReason
	case node.Down:
		return "node " + name + " is down"
	}
	return ""
}

// lost returns the nodes of a whole job that steps cannot reach, and those of them that the job goes on without. A job that is
// being stopped drops none: its manager would forget the tasks that were killed there, and its script could still succeed.
func (n *stepNodes) lost(view *state.View, job *core.Job) (lost, dropped []*wire.LostNode) {
	goesOn := isUnstopped(view.Job(managing(view, job).ID))
	for _, component := range wholeJob(view, job) {
		unusable := n.whyUnusable(component, job.Attempt)
		for _, on := range component.Placements {
			why := cmp.Or(unusable, whyLost(view, on.Node))
			if why == "" {
				continue
			}
			node := &wire.LostNode{Node: on.Node, Reason: why, Healthy: unusable != ""}
			lost = append(lost, node)
			isDispensable := node.GetHealthy() || survivesLoss(component, on.Node)
			if goesOn && isDispensable {
				dropped = append(dropped, node)
			}
		}
	}
	return lost, dropped
}

// isUnstopped reports whether a job, which may be nil, has processes that no controller has ordered to end.
func isUnstopped(job *core.Job) bool {
	return job != nil && (job.State == core.JobRunning || job.State == core.JobSuspended)
}

func sameLosses(a, b []*wire.LostNode) bool {
	return slices.EqualFunc(a, b, func(a, b *wire.LostNode) bool { return proto.Equal(a, b) })
}

func survivesLoss(job *core.Job, node string) bool {
	return job.Spec.On().NoKill && node != job.BatchHost()
}

// lossWatch notices when nodes may have been lost or regained.
type lossWatch struct {
	revocations *state.Edition
	down        []string
}

// changed reports whether a view differs from the previous one in that respect. A node that is readmitted with a new
// certificate is noticed when it connects.
func (w *lossWatch) changed(view *state.View) bool {
	before := *w
	w.revocations, w.down = view.RevocationsEdition(), nil
	for node := range view.DownNodesWithJobs() {
		w.down = append(w.down, node.Name)
	}
	return w.revocations != before.revocations || !slices.Equal(w.down, before.down)
}

// followLosses tells the agents of all jobs which of their nodes are lost.
func (s *stepJobs) followLosses(view *state.View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.jobs {
		if s.updateLosses(view, j) {
			j.informAll()
		}
	}
}

// updateLosses brings a job's lost nodes and its peers up to date, and reports whether they changed.
func (s *stepJobs) updateLosses(view *state.View, j *stepJob) bool {
	lost, dropped := s.steps.nodes.lost(view, j.job)
	if sameLosses(lost, j.lost) {
		return false
	}
	j.lost, j.dropped, j.peers = lost, dropped, slices.Clone(j.peers)
	for i, peer := range j.peers {
		if j.peers[i] = s.peerOf(j, peer.GetNode(), peer.GetJob()); j.hasLost(peer.GetNode()) {
			delete(j.unheard, peer.GetNode())
		}
	}
	j.updateDigest()
	return true
}

func (j *stepJob) hasLost(node string) bool {
	return slices.ContainsFunc(j.lost, func(l *wire.LostNode) bool { return l.GetNode() == node })
}

// peerOf returns the endpoint of a job's node. That of an unknown or lost node is empty. component is 0 unless the job
// is heterogeneous.
func (s *stepJobs) peerOf(j *stepJob, name string, component uint64) *wire.StepPeer {
	switch node, known := s.steps.nodes.find(name); {
	case !known || j.hasLost(name):
		return &wire.StepPeer{Node: name, Job: component}
	case component == 0:
		return node.peer
	default:
		peer := proto.CloneOf(node.peer)
		peer.Job = component
		return peer
	}
}

// launched repeats a job's losses to its first node, whose agent keeps them only in the job's step manager.
func (s *stepJobs) launched(job *core.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[job.ID]; j != nil && len(j.lost) > 0 {
		if m := j.members[job.BatchHost()]; m != nil {
			m.lost = nil
			j.inform(m, nil)
		}
	}
}

// recipient returns the node that a message is for, or "" for a caller outside the job's nodes.
func recipient(view *state.View, job *core.Job, m *wire.StepMessage) string {
	switch {
	case m.GetToCaller():
		return m.GetCallerNode()
	case m.GetManager():
		return managing(view, job).BatchHost()
	}
	return m.GetNode()
}

// blockLost reports whether a message is from or for a lost node, and why its sender must give up, if it must.
func blockLost(view *state.View, job *core.Job, from, to string) (blocked bool, why string) {
	if whyLost(view, from) != "" {
		return true, ""
	}
	if why = whyLost(view, to); why == "" || !holdsNode(job, to) {
		return false, ""
	}
	if !survivesLoss(job, to) {
		why = ""
	}
	return true, why
}
