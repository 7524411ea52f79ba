package dispatch_test

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/internal/widejob"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// wideNews starts a job on so many nodes, and returns what each is told of it. The agent of node old cannot look up peers.
func wideNews(r *room, nodes, old int) (news []*wire.StepJob, sent int) {
	var agents []*agent
	var names []string
	for i := range nodes {
		a := &agent{stream: newStream(), t: r.t, node: fmt.Sprintf("node%04d", i), ended: make(chan error, 1)}
		go func() {
			a.ended <- r.Serve(context.Background(), "192.0.2.7:40000", a.stream)
			a.Abort()
		}()
		a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{
			Node: wire.FromRegisterNode(registration(a.node, a.node)), HooksAtAllocation: true,
			Steps: &wire.StepSupport{ManagedSteps: true, Address: ":1", Key: bytes.Repeat([]byte(a.node), 4), Forwards: true, Lookups: i != old},
		}}})
		a.next()
		agents, names = append(agents, a), append(names, a.node)
	}
	synctest.Wait()
	r.start(names...)
	for i, a := range agents {
		news = append(news, a.stepJob(phaseRunning))
		sent += proto.Size(news[i]) + proto.Size(a.next()) // the launch, or the order to start a host
	}
	return news, sent
}

func TestLeadersBytesForALaunchGrowLinearly(t *testing.T) {
	testenv.Slow(t)
	perNode := map[int]int{}
	for _, nodes := range []int{256, 4096} {
		inRoom(t, func(t *testing.T, r *room) {
			news, sent := wideNews(r, nodes, -1)
			perNode[nodes] = sent / nodes
			if job, err := widejob.Unfold(news[nodes-1]); err != nil || !proto.Equal(wire.FromJob(job), news[0].GetRecord()) {
				t.Errorf("the last node knows another job than the first: %v", err)
			}
		})
	}
	t.Logf("bytes for each node: %v", perNode)
	if perNode[4096] > perNode[256]*11/10 {
		t.Error("they grow with the nodes")
	}
}

func TestOlderAgentsGetAllPeers(t *testing.T) {
	const nodes = 40
	for _, old := range []int{0, 7} {
		inRoom(t, func(t *testing.T, r *room) {
			all, _ := wideNews(r, nodes, old)
			for i, news := range all {
				whole := len(news.GetPeers()) == nodes && len(news.GetRecord().GetPlacements()) == nodes
				if whole != (i == 0 || i == old || old == 0) {
					t.Errorf("with an older agent on node %d, node %d got %d peers", old, i, len(news.GetPeers()))
				}
			}
		})
	}
}
