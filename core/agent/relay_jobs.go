package agent

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/widejob"
	"github.com/rowelhq/rowel/core/wire"
)

// finishedLinger is how long a finished job's links stay open, for the last acknowledgements and refusals.
const finishedLinger = 5 * time.Second

// linkedJob is an attempt that has this node, as the leader has announced it. The relay's mu guards it.
type linkedJob struct {
	attempt spool.Attempt
	job     *core.Job
	news    *wire.StepJob // the last one with a record
	phase   wire.StepJobPhase
	peers   map[string]*wire.StepPeer // by node
	found   map[string]*wire.StepPeer // unlisted peers that were looked up, by node
	routes  map[string]*direct.Route  // by node; made on first use
	returns map[string]returnPath     // by caller, for those whose messages are forwarded to this node
	outsideCallers

	ctx    context.Context // the lifetime of its links
	cancel context.CancelFunc
}

func (j *linkedJob) finished() bool { return j.phase == wire.StepJobPhase_STEP_JOB_PHASE_FINISHED }

func (j *linkedJob) hosted() *hostedJob { return &hostedJob{Job: j.job, account: j.news.GetAccount()} }

func (j *linkedJob) peer(node string) *wire.StepPeer { return j.peers[node] }

// destination returns the node that a message is for, or "" for a caller outside the job's nodes.
func (j *linkedJob) destination(m *wire.StepMessage) string {
	switch {
	case m.GetToCaller():
		return m.GetCallerNode()
	case m.GetManager() && j.job.HetLeader() != 0 && len(j.news.GetPeers()) > 0:
		return j.news.GetPeers()[0].GetNode()
	case m.GetManager():
		return j.job.Placements[0].Node
	}
	return m.GetNode()
}

// refusal returns why the job's phase rules a packet out for good, or "".
func (j *linkedJob) refusal(p *frame.Packet) string {
	switch {
	case j.finished():
		return "job " + j.job.ID.String() + " is no longer running"
	case j.phase == wire.StepJobPhase_STEP_JOB_PHASE_ENDING && p.Starts():
		return "job " + j.job.DisplayID() + " is ending"
	}
	return ""
}

// setPeers takes a new record and peers, and closes the links to agents that have been replaced.
func (j *linkedJob) setPeers(job *core.Job, news *wire.StepJob) {
	before := j.peers
	j.found = map[string]*wire.StepPeer{}
	j.job, j.news, j.peers = job, news, map[string]*wire.StepPeer{}
	names, _ := core.ExpandHosts(news.GetNodes()) // none if all peers are listed
	for _, name := range names {
		j.peers[name] = unlisted
	}
	for _, peer := range news.GetPeers() {
		j.peers[peer.GetNode()] = peer
	}
	for name, route := range j.routes {
		if j.peers[name] == unlisted || before[name] == unlisted || !bytes.Equal(before[name].GetKey(), j.peers[name].GetKey()) {
			route.Close()
			delete(j.routes, name)
		}
	}
}

func (j *linkedJob) close() {
	j.cancel()
	for _, route := range j.routes {
		route.Close()
	}
}

// updateJob applies the leader's news of a job.
func (r *relay) updateJob(news *wire.StepJob) {
	if r.links == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	j, err := r.findOrAddJob(news)
	if err != nil {
		r.logger.Error("invalid job for direct links ignored", "job", news.GetJob(), "error", err)
	}
	if j == nil || j.finished() {
		return
	}
	if news.GetRecord() != nil || j.phase != news.GetPhase() {
		r.links.store.changed(j.attempt)
	}
	j.phase = news.GetPhase()
	for _, key := range news.GetCallerKeys() {
		j.grant(key, time.Now())
	}
	if j.finished() {
		time.AfterFunc(finishedLinger, func() { r.forgetJob(j) })
	}
	r.notifyJobs()
}

// notifyJobs wakes those that wait for a job or a peer. It requires mu.
func (r *relay) notifyJobs() {
	close(r.jobsChanged)
	r.jobsChanged = make(chan struct{})
}

// findOrAddJob returns nil for an unknown job without a record. It requires mu.
func (r *relay) findOrAddJob(news *wire.StepJob) (*linkedJob, error) {
	attempt := spool.Attempt{Job: core.JobID(news.GetJob()), Number: news.GetAttempt()}
	j := r.jobs[attempt]
	if news.GetRecord() == nil {
		return j, nil
	}
	job, err := widejob.Unfold(news)
	if err != nil {
		return nil, err
	}
	if len(job.Placements) == 0 || job.ID != attempt.Job || job.Attempt != attempt.Number {
		return nil, fmt.Errorf("the record does not describe a running attempt %s", attempt)
	}
	// A cluster that was restored from a backup may reuse the ID for another job.
	if j != nil && (j.finished() || j.job.Spec.UID != job.Spec.UID) {
		j.close()
		j = nil
	}
	if j == nil {
		j = &linkedJob{attempt: attempt, routes: map[string]*direct.Route{}, returns: map[string]returnPath{}}
		j.ctx, j.cancel = context.WithCancel(context.Background())
		r.jobs[attempt] = j
	}
	j.setPeers(job, news)
	return j, nil
}

func (r *relay) forgetJob(j *linkedJob) {
	r.mu.Lock()
	defer r.mu.Unlock()
	j.close()
	if r.jobs[j.attempt] == j {
		delete(r.jobs, j.attempt)
	}
}

// forgetJobs hands all step traffic back to the leader, for a controller that would never announce a job's end.
func (r *relay) forgetJobs() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for attempt, j := range r.jobs {
		j.close()
		r.links.store.changed(attempt)
	}
	clear(r.jobs)
}

// support returns what the agent's hello says about steps.
func (r *relay) support() *wire.StepSupport {
	support := &wire.StepSupport{ManagedSteps: true, Components: true}
	if r.links == nil {
		return support
	}
	support.Address, support.Key, support.Forwards = r.links.address, r.links.identity.Key(), true
	support.Lookups = true
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range r.jobs {
		if !j.finished() {
			support.Jobs = append(support.Jobs,
				&wire.StepJob{Job: j.news.GetJob(), Attempt: j.news.GetAttempt(), Digest: j.news.GetDigest()})
		}
	}
	return support
}

// storedJob returns what the next agent needs to know of an attempt, or nil.
func (r *relay) storedJob(attempt spool.Attempt) *wire.StepJob {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.jobs[attempt]
	if j == nil || j.finished() {
		return nil
	}
	return &wire.StepJob{
		Job: j.news.GetJob(), Attempt: j.news.GetAttempt(), Phase: j.phase, Record: j.news.GetRecord(),
		Peers: j.news.GetPeers(), Digest: j.news.GetDigest(), CallerKeys: j.usedKeys(time.Now()),
		Runs: j.news.GetRuns(), Nodes: j.news.GetNodes(), Account: j.news.GetAccount(),
	}
}
