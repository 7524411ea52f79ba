package dispatch

import (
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

func lostNodes(view *state.View, job *core.Job) (lost []*wire.LostNode) {
	for _, on := range job.Placements {
		if why := whyLost(view, on.Node); why != "" {
			lost = append(lost, &wire.LostNode{Node: on.Node, Reason: why})
		}
	}
	return lost
}

func sameLosses(a, b []*wire.LostNode) bool {
	return slices.EqualFunc(a, b, func(a, b *wire.LostNode) bool { return proto.Equal(a, b) })
}

func survivesLoss(job *core.Job, node string) bool {
	return job.Spec.On().NoKill && node != firstNode(job)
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
	lost := lostNodes(view, j.job)
	if sameLosses(lost, j.lost) {
		return false
	}
	j.lost, j.peers = lost, slices.Clone(j.peers)
	for i, on := range j.job.Placements {
		if j.peers[i] = s.peerOf(j, on.Node); j.hasLost(on.Node) {
			delete(j.unheard, on.Node)
		}
	}
	j.updateDigest()
	return true
}

func (j *stepJob) hasLost(node string) bool {
	return slices.ContainsFunc(j.lost, func(l *wire.LostNode) bool { return l.GetNode() == node })
}

// peerOf returns the endpoint of a job's node. That of an unknown or lost node is empty.
func (s *stepJobs) peerOf(j *stepJob, name string) *wire.StepPeer {
	if node, known := s.steps.nodes.find(name); known && !j.hasLost(name) {
		return node.peer
	}
	return &wire.StepPeer{Node: name}
}

// launched repeats a job's losses to its first node, whose agent keeps them only in the job's step manager.
func (s *stepJobs) launched(job *core.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[job.ID]; j != nil && len(j.lost) > 0 {
		if m := j.members[firstNode(job)]; m != nil {
			m.lost = nil
			j.inform(m, nil)
		}
	}
}

// recipient returns the node that a message is for, or "" for a caller outside the job's nodes.
func recipient(job *core.Job, m *wire.StepMessage) string {
	switch {
	case m.GetToCaller():
		return m.GetCallerNode()
	case m.GetManager():
		return firstNode(job)
	}
	return m.GetNode()
}

// blockLost reports whether a message is from or for a lost node, and why its sender must give up, if it must.
func blockLost(view *state.View, job *core.Job, m *wire.StepMessage, from string) (blocked bool, why string) {
	if whyLost(view, from) != "" {
		return true, ""
	}
	to := recipient(job, m)
	if why = whyLost(view, to); why == "" || !holdsNode(job, to) {
		return false, ""
	}
	if !survivesLoss(job, to) {
		why = ""
	}
	return true, why
}
