package scheduler_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

type agents func(*core.Node) bool

func (a agents) Connected(n *core.Node) bool { return a(n) }

func TestNoJobStartsOnANodeWithoutAnAgent(t *testing.T) {
	for _, away := range []time.Duration{time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.register("a", size(1, 0))
			c.register("b", size(1, 0))
			var back atomic.Bool
			honest := newPolicy("honest@1.0.0", firstFit)
			config := scheduler.Config{Agents: agents(func(n *core.Node) bool { return n.Name == "b" || back.Load() })}
			s, stop := run(t, c, config, honest, honest)
			defer stop()
			waiting := c.submit(1)
			time.Sleep(away)
			if away > 5*time.Second {
				if nodes := c.nodesOf(waiting); !slices.Equal(nodes, []string{"b"}) {
					t.Fatalf("after the grace the job is on %v, want b", nodes)
				}
				waiting = c.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "a"} })
				time.Sleep(time.Second)
				if e := s.Explain(c.job(waiting)); e.Free != 0 || !strings.Contains(e.Message, "agent is not connected") {
					t.Errorf("explained as %s: %s, with %d nodes free", e.Reason, e.Message, e.Free)
				}
			}
			if job := c.job(waiting); job.State != core.JobPending {
				t.Fatalf("the job is %s on %v", job.State, c.nodesOf(waiting))
			}
			back.Store(true)
			c.register("a", size(1, 0))
			synctest.Wait()
			if nodes := c.nodesOf(waiting); !slices.Equal(nodes, []string{"a"}) {
				t.Errorf("the agent is back after %s, and the job is on %v", away, nodes)
			}
		})
	}
}

func TestManyReturningNodesAreOfferedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, slices.Repeat([]core.Resources{size(1, 0)}, 300)...)
		var back atomic.Bool
		honest := newPolicy("honest@1.0.0", firstFit)
		config := scheduler.Config{Agents: agents(func(n *core.Node) bool { return n.Name == "n1" && back.Load() })}
		_, stop := run(t, c, config, honest, honest)
		defer stop()
		waiting := c.submit(1)
		time.Sleep(6 * time.Second)
		back.Store(true)
		c.register("n1", size(1, 0))
		time.Sleep(time.Second)
		if nodes := c.nodesOf(waiting); len(nodes) > 0 {
			t.Errorf("one returning node of many has caused a start on %v", nodes)
		}
		time.Sleep(4 * time.Second)
		if nodes := c.nodesOf(waiting); !slices.Equal(nodes, []string{"n1"}) {
			t.Errorf("5 s after its agent's return, the job is on %v", nodes)
		}
	})
}
