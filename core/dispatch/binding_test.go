package dispatch_test

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/wire"
)

type recoveredCluster struct{}

func (recoveredCluster) ClusterID() string       { return "own" }
func (recoveredCluster) RecoveredFrom() []string { return []string{"lost"} }

func TestOnlyAgentsOfTheClusterAndItsPredecessorsRegister(t *testing.T) {
	type bound = wire.ClusterBinding
	for name, test := range map[string]struct {
		cluster                  *bound
		node, spool              string
		restored, idle, accepted bool
	}{
		"new node":                    {node: "n2", idle: true, accepted: true},
		"old agent":                   {node: "n1", spool: "known", accepted: true},
		"old agent with foreign jobs": {node: "n2"},
		"own":                         {cluster: &bound{Id: "own"}, node: "n2", accepted: true},
		"foreign":                     {cluster: &bound{Id: "other"}, node: "n1", idle: true},
		"moved on to a successor":     {cluster: &bound{Id: "other"}, node: "n1", spool: "known"},
		"recovered":                   {cluster: &bound{Id: "lost"}, node: "n2", accepted: true},
		"upgraded and renamed":        {cluster: &bound{}, node: "n2", spool: "known", accepted: true},
		"upgraded and foreign":        {cluster: &bound{}, node: "n1", idle: true},
		"restored":                    {cluster: &bound{Id: "other"}, node: "n1", spool: "known", restored: true, accepted: true},
		"restored from a third":       {cluster: &bound{Id: "other"}, node: "n1", restored: true},
		"same attempt numbers":        {cluster: &bound{Id: "other", Restores: 1}, node: "n1", spool: "known", restored: true},
	} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, r *room) {
				r.stop()
				node := registration("n1", "a")
				node.BootID = "boot1/known"
				r.apply(node)
				if test.restored {
					r.restore(r.save())
				}
				r.Dispatch = dispatch.New(dispatch.Config{Cluster: recoveredCluster{}}, r.View, r, &r.heart, hclog.NewNullLogger())
				r.lead()
				synctest.Wait()

				node.Name, node.BootID = test.node, "boot2/"+test.spool
				hello := &wire.AgentHello{Node: wire.FromRegisterNode(node), Cluster: test.cluster}
				if !test.idle {
					hello.Running = running(7)
				}
				s, ended, index := newStream(), make(chan error, 1), r.View().Index()
				defer s.Abort()
				go func() { ended <- r.Serve(t.Context(), "local", s) }()
				s.up <- &wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}}
				select {
				case m := <-s.down:
					if !test.accepted || m.GetWelcome().GetCluster().GetId() != "own" {
						t.Errorf("the agent was told %v", m)
					}
				case err := <-ended:
					if test.accepted || core.KindOf(err) != core.Denied || r.View().Index() != index {
						t.Errorf("refused after %d log entries: %v", r.View().Index()-index, err)
					}
				}
			})
		})
	}
}
