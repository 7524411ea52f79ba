package dispatch

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/widejob"
	"github.com/rowelhq/rowel/core/wire"
)

// wholeList is the most nodes of a job whose agents all get every peer.
const wholeList = 2 * widejob.FanOut

// description is what the agents of a job are told of it. All of it, for each of them, would grow with the square of
// the nodes.
type description struct {
	record *wire.Job
	folded *wire.StepJob  // with the peers that every agent gets; nil: agents cannot look the others up
	index  map[string]int // of the job's peers
}

func (j *stepJob) newDescription() *description {
	d := &description{record: recordForNodes(j.job), index: map[string]int{}}
	if !j.hasDirectory() {
		return d
	}
	d.folded = &wire.StepJob{Record: recordForNodes(j.job), Runs: widejob.Fold(d.record.GetPlacements())}
	for i, peer := range j.peers {
		d.index[peer.GetNode()] = i
		if i == 0 || !peer.GetForwards() {
			d.folded.Peers = append(d.folded.Peers, peer)
		}
	}
	d.folded.Record.Placements, d.folded.Nodes = nil, core.FoldHosts(slices.Collect(maps.Keys(d.index)))
	return d
}

// hasDirectory reports whether a job is wide, and its first node answers lookups.
func (j *stepJob) hasDirectory() bool {
	if len(j.peers) <= wholeList {
		return false
	}
	first, _ := j.nodes.find(j.peers[0].GetNode())
	return first.lookups && j.peers[0].GetForwards()
}

// describe adds the job's record and peers to the news for one agent.
func (j *stepJob) describe(news *wire.StepJob, to *member) {
	if j.description == nil {
		j.description = j.newDescription()
	}
	d := j.description
	news.Record, news.Peers, news.Digest = d.record, j.peers, j.digest
	news.Account = j.account
	if at := d.index[to.session.node]; to.lookups && at > 0 {
		news.Record, news.Runs, news.Nodes = d.folded.GetRecord(), d.folded.GetRuns(), d.folded.GetNodes()
		news.Peers = slices.Clone(d.folded.GetPeers())
		for _, i := range widejob.Neighbors(at, len(j.peers)) {
			news.Peers = append(news.Peers, j.peers[i])
		}
	}
}

// hostRecord returns a job for the order to start its host. An agent that has the record needs only its name.
func (s *stepJobs) hostRecord(job *core.Job, to *session) *wire.Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[job.ID]; j != nil && j.job.Attempt == job.Attempt && j.hasDirectory() {
		if m := j.members[to.node]; m != nil && m.session == to && m.informed && m.lookups {
			return &wire.Job{Id: uint64(job.ID), Attempt: job.Attempt}
		}
	}
	return recordForNodes(job)
}
