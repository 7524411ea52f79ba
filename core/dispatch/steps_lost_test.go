package dispatch_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// startWith starts a job of one task on each node, after edit has changed its submission.
func (r *room) startWith(edit func(*core.Submission), nodes ...string) core.JobID {
	r.t.Helper()
	id := r.submitWith(edit, len(nodes))
	r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: nodes}}}})
	return id
}

func noKill(s *core.Submission) { s.Spec.Terms = &core.Terms{NoKill: true} }

func (r *room) markDown(node string) {
	r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: true, Reason: "no heartbeat"}}})
}

func (r *room) revoke(node string) {
	r.apply(core.RecordCertificate{Certificate: core.Certificate{Role: core.TokenAgent, Name: node, Serial: "1", Key: "k"}})
	r.apply(core.RevokeCertificates{Revocations: []core.Revocation{{Key: "k"}}})
}

// wantLoss checks that news cuts off n2 and reports its loss.
func wantLoss(t *testing.T, news *wire.StepJob, reason string) {
	t.Helper()
	if peers := news.GetPeers(); len(peers) < 2 || len(peers[1].GetKey()) != 0 || len(peers[0].GetKey()) == 0 {
		t.Errorf("peers %v, want n2 without a key", peers)
	}
	if lost := news.GetLost(); len(lost) != 1 || lost[0].GetNode() != "n2" || !strings.Contains(lost[0].GetReason(), reason) {
		t.Errorf("lost nodes %v, want n2 with %q", lost, reason)
	}
}

func TestPeersAreToldOfALostNode(t *testing.T) {
	for reason, lose := range map[string]func(*room, string){"is down": (*room).markDown, "was revoked": (*room).revoke} {
		t.Run(reason, func(t *testing.T) {
			inRoom(t, func(t *testing.T, r *room) {
				n1, n2 := r.link("n1", "1"), r.link("n2", "2")
				r.node("n3") // it never connects, so the list of peers stays incomplete
				id := r.startWith(noKill, "n1", "n2", "n3")
				before := n1.stepJob(phaseRunning)
				n1.launched()
				_ = n2.hangUp()
				lose(r, "n2")
				wantLoss(t, n1.stepJob(phaseRunning), reason)

				n1.post(begin(id, "n2"), 0)
				if m := n1.passed().GetMessage(); !strings.Contains(m.GetUndelivered(), reason) || m.GetFinal() {
					t.Errorf("a step on n2 is answered with %v", m)
				}
				n1.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Caller: "c", CallerNode: "n2", ToCaller: true}, 0)
				if m := n1.passed().GetMessage(); !m.GetFinal() {
					t.Errorf("tasks of an srun on n2 are answered with %v", m)
				}

				r.stop()
				r.lead()
				synctest.Wait()
				n1 = r.link("n1", "1", before)
				wantLoss(t, n1.stepJob(phaseRunning), reason)
				n1.launched() // the hello lists no running job
				wantLoss(t, n1.stepJob(phaseRunning), reason)
			})
		})
	}
}

func TestLostNodeIsUsedAgainWhenItReturns(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.link("n1", "1"), r.link("n2", "2")
		r.startWith(noKill, "n1", "n2")
		n1.stepJob(phaseRunning)
		n1.launched()
		_ = n2.hangUp()
		r.markDown("n2")
		n1.stepJob(phaseRunning)
		r.link("n2", "2")
		if news := n1.stepJob(phaseRunning); len(news.GetLost()) != 0 || len(news.GetPeers()[1].GetKey()) == 0 {
			t.Errorf("after the return of n2: lost %v, peers %v", news.GetLost(), news.GetPeers())
		}
	})
}

func TestRevokedNodeIsCutOffWithoutNoKill(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.link("n1", "1"), r.link("n2", "2")
		id := r.start("n1", "n2")
		n1.stepJob(phaseRunning)
		n1.launched()
		r.revoke("n2")
		if news := n1.stepJob(phaseRunning); len(news.GetLost()) != 0 || len(news.GetPeers()[1].GetKey()) != 0 {
			t.Errorf("lost %v, peers %v; want n2 without a key, and steps that wait for the job's end", news.GetLost(), news.GetPeers())
		}
		n2.post(begin(id, "n1"), 0)
		n1.post(begin(id, "n2"), 0)
		n1.nothing()
	})
}

func TestStepManagerWithoutDirectLinksIsToldOfALostNode(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.link("n1", "invalid:port")
		r.node("n2")
		r.startWith(noKill, "n1", "n2")
		n1.stepJob(phaseRunning)
		n1.launched()
		r.markDown("n2")
		if news := n1.stepJob(phaseRunning); len(news.GetLost()) != 1 || news.GetRecord() != nil {
			t.Errorf("n1 was told %v", news)
		}
	})
}
