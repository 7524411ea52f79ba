package dispatch

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// stepJobs keeps agents with direct links informed about their jobs, so that they can run steps without the leader.
// It tracks every job with several nodes or components, and a job with one node once its owner has asked for access.
// Each component has its own entry and members, and the peers of all.
type stepJobs struct {
	steps *steps

	mu   sync.Mutex
	jobs map[core.JobID]*stepJob // guarded by mu, with their content
}

// stepJob is one attempt, and what the agents of its nodes know of it.
type stepJob struct {
	job         *core.Job
	account     *wire.JobAccount
	nodes       *stepNodes
	description *description     // of job and peers; nil: not needed yet
	peers       []*wire.StepPeer // shared with queued messages, so replaced instead of changed
	unheard     map[string]bool  // nodes that are up but have not connected to this leader yet
	digest      []byte           // of the peers; nil while a node is unheard
	lost        []*wire.LostNode // replaced instead of changed, like peers
	dropped     []*wire.LostNode // those of lost that the step manager is told of
	members     map[string]*member
}

// member is an agent on one of a job's nodes that has direct links, or has to tell the step manager of lost nodes.
type member struct {
	session  *session
	informed bool   // it has the job's record
	digest   []byte // of its peers
	phase    wire.StepJobPhase
	lost     []*wire.LostNode
	relayed  bool // it has no direct links, and needs neither the record nor the peers
	lookups  bool // as in wire.StepSupport
}

func phaseOf(job *core.Job) wire.StepJobPhase {
	switch job.State {
	case core.JobSuspended:
		return wire.StepJobPhase_STEP_JOB_PHASE_SUSPENDED
	case core.JobCompleting:
		return wire.StepJobPhase_STEP_JOB_PHASE_ENDING
	}
	return wire.StepJobPhase_STEP_JOB_PHASE_RUNNING
}

// observe announces a new job or a change of its phase. The router calls it before it sends other orders about the
// job, so that no host can start after the order to end it.
func (s *stepJobs) observe(view *state.View, job *core.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.follows(job) {
		s.track(view, job)
	}
}

func (s *stepJobs) follows(job *core.Job) bool {
	return len(job.Placements) > 1 || job.HetLeader() != 0 || s.jobs[job.ID] != nil
}

// trackWhole returns the entries of a job and of its other components that have nodes.
func (s *stepJobs) trackWhole(view *state.View, job *core.Job) (entries []*stepJob) {
	for _, component := range wholeJob(view, job) {
		if j := s.track(view, component); j != nil {
			entries = append(entries, j)
		}
	}
	return entries
}

// track brings a job's entry and its members up to date. It returns nil if the job has no nodes.
func (s *stepJobs) track(view *state.View, job *core.Job) *stepJob {
	j := s.jobs[job.ID]
	if j != nil && job.ModifyIndex <= j.job.ModifyIndex {
		return j
	}
	if j != nil && (job.Attempt != j.job.Attempt || !job.State.Allocated()) {
		for _, m := range j.members {
			m.session.push(finished(attempt{job.ID, j.job.Attempt}))
		}
		delete(s.jobs, job.ID)
		j = nil
		for id := range job.Components() {
			if other := s.jobs[id]; other != nil && s.updateLosses(view, other) {
				other.informAll()
			}
		}
	}
	if !job.State.Allocated() {
		return nil
	}
	if j == nil {
		j = s.newJob(view, job)
		s.jobs[job.ID] = j
	}
	j.job, j.description = job, nil
	j.informAll()
	return j
}

func (j *stepJob) informAll() {
	for _, m := range j.members {
		j.inform(m, nil)
	}
}

func (s *stepJobs) newJob(view *state.View, job *core.Job) *stepJob {
	j := &stepJob{job: job, nodes: &s.steps.nodes, unheard: map[string]bool{}, members: map[string]*member{}}
	j.account = s.steps.term.accountOf(view, job, view.Payload(job.ID))
	j.lost, j.dropped = s.steps.nodes.lost(view, job)
	for _, component := range wholeJob(view, job) {
		var id uint64
		if component.HetLeader() != 0 {
			id = uint64(component.ID)
		}
		for _, on := range component.Placements {
			if _, known := s.steps.nodes.find(on.Node); !known && view.Node(on.Node) != nil && !j.hasLost(on.Node) {
				j.unheard[on.Node] = true
			}
			j.peers = append(j.peers, s.peerOf(j, on.Node, id))
		}
	}
	for _, on := range job.Placements {
		if to := s.steps.term.session(on.Node); to != nil && to.joined.Load() {
			s.enrol(j, &member{session: to})
		}
	}
	j.updateDigest()
	return j
}

// enrol adds an agent to a job if it is a member. With direct links it may start a host unseen from then on.
func (s *stepJobs) enrol(j *stepJob, m *member) {
	node, _ := s.steps.nodes.find(m.session.node)
	m.relayed, m.lookups = node.peer.GetAddress() == "", node.lookups
	survives := j.job.Spec.On().NoKill || j.job.HetLeader() != 0
	if m.relayed && !(node.managed && m.session.node == j.job.BatchHost() && survives) {
		delete(j.members, m.session.node)
		return
	}
	j.members[m.session.node] = m
	if m.session.node != j.job.BatchHost() {
		s.steps.note(m.session, j.job)
	}
}

// join reconciles the jobs that a newly connected agent knows with those that have its node.
func (s *stepJobs) join(view *state.View, to *session, listed []*wire.StepJob) {
	s.mu.Lock()
	defer s.mu.Unlock()
	digests := map[core.JobID][]byte{}
	for _, known := range listed {
		run := attempt{core.JobID(known.GetJob()), known.GetAttempt()}
		job := view.Job(run.job)
		if job != nil && job.State.Allocated() && job.Attempt == run.number && holdsNode(job, to.node) {
			digests[run.job] = known.GetDigest()
			continue
		}
		to.push(finished(run))
		// A host may have started since the hello.
		to.push(terminate(run, "the controller has no record of this attempt running on this node"))
	}
	for job := range view.JobsOn(to.node) {
		digest, informed := digests[job.ID]
		if !informed && !s.follows(job) {
			continue
		}
		for _, j := range s.trackWhole(view, job) {
			if j.job.ID == job.ID {
				s.enrol(j, &member{session: to, informed: informed, digest: digest})
			}
			s.rejoin(view, j, to.node)
		}
	}
	to.joined.Store(true)
}

// rejoin informs a newly connected agent, and the job's other agents if its endpoint has changed.
func (s *stepJobs) rejoin(view *state.View, j *stepJob, name string) {
	changed := s.updateLosses(view, j)
	if at := slices.IndexFunc(j.peers, func(p *wire.StepPeer) bool { return p.GetNode() == name }); at >= 0 {
		if peer := s.peerOf(j, name, j.peers[at].GetJob()); at == 0 || j.unheard[name] || !proto.Equal(j.peers[at], peer) {
			delete(j.unheard, name)
			j.peers = slices.Clone(j.peers)
			j.peers[at] = peer
			j.updateDigest()
			changed = changed || j.digest != nil
		}
	}
	if changed {
		j.informAll()
	} else if m := j.members[name]; m != nil {
		j.inform(m, nil)
	}
}

// grant has the agents of a running attempt admit a caller's key, and returns their endpoints.
func (s *stepJobs) grant(run attempt, key []byte) (peers []*wire.StepPeer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	view := s.steps.term.view() // under the lock, so that the router has yet to see the job's end
	job := view.Job(run.job)
	if job == nil || job.Attempt != run.number {
		return nil
	}
	for _, j := range s.trackWhole(view, job) {
		for _, m := range j.members {
			j.inform(m, key)
		}
		if j.job.ID == job.ID {
			peers = j.peers
		}
	}
	return peers
}

func (s *stepJobs) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.jobs)
}

func (j *stepJob) updateDigest() {
	j.digest, j.description = nil, nil
	if len(j.unheard) > 0 {
		return
	}
	hash := sha256.New()
	_, _ = fmt.Fprintln(hash, j.job.Spec.UID, j.job.StartedAt.UnixNano()) // a restored cluster may reuse the job's ID
	for _, peer := range j.peers {
		_, _ = fmt.Fprintf(hash, "%s %q %x\n", peer.GetNode(), peer.GetAddress(), peer.GetKey())
		if peer.GetForwards() { // otherwise the digest is that of older controllers
			_, _ = fmt.Fprintln(hash, "forwards")
		}
	}
	if j.hasDirectory() { // without one, every agent needs all peers again
		_, _ = fmt.Fprintln(hash, "lookups")
	}
	j.digest = hash.Sum(nil)
}

// inform sends an agent what it lacks, and a caller's key unless that is nil. An incomplete list of peers replaces
// the agent's only to cut off a lost node, so a change of leader resends no list.
func (j *stepJob) inform(m *member, callerKey []byte) {
	news := &wire.StepJob{Job: uint64(j.job.ID), Attempt: j.job.Attempt, Phase: phaseOf(j.job), Lost: j.dropped}
	newLosses := !sameLosses(m.lost, j.lost)
	if !m.relayed && (!m.informed || newLosses || j.digest != nil && !bytes.Equal(m.digest, j.digest)) {
		j.describe(news, m)
		m.informed, m.digest = true, j.digest
	} else if callerKey == nil && !newLosses && m.phase == news.GetPhase() {
		return
	}
	m.phase, m.lost = news.GetPhase(), j.lost
	if callerKey != nil {
		news.CallerKeys = [][]byte{callerKey}
	}
	m.session.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_StepJob{StepJob: news}})
}

func finished(run attempt) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_StepJob{StepJob: &wire.StepJob{
		Job: uint64(run.job), Attempt: run.number, Phase: wire.StepJobPhase_STEP_JOB_PHASE_FINISHED,
	}}}
}
