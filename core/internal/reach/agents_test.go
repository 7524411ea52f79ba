package reach

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// pair is a follower and its leader, which exchange a report every second.
type pair struct{ follower, leader Agents }

func (p *pair) wait(seconds int) Census {
	for range seconds {
		time.Sleep(time.Second)
		p.leader.Merge("b", p.follower.Redirects("a"))
		p.leader.Census(true)
	}
	return p.leader.Census(true)
}

func TestAgentIsStrandedOnlyAfterItComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pair
		p.follower.Redirected("n1", "a")
		p.follower.Redirected("n2", "an earlier leader")
		if c := p.wait(6); c.Missing != 1 || c.Stranded != 0 {
			t.Errorf("after one redirect: %+v", c)
		}
		p.follower.Redirected("n1", "a")
		if c := p.wait(1); c.Stranded != 1 || c.Example != "n1" || !c.Reached["b"] {
			t.Errorf("after two: %+v", c)
		}
		if c := p.wait(31); c.Missing != 0 || len(p.leader.agents) != 0 {
			t.Errorf("after the agent has stopped: %+v", c)
		}
	})
}

func TestAgentThatReachesTheLeaderIsNotMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pair
		p.leader.Connected("stays")
		for range 10 {
			p.follower.Redirected("stays", "a") // a second agent with its name
			p.follower.Redirected("refused", "a")
			p.leader.Connected("refused")()
			if c := p.wait(3); c.Missing != 0 {
				t.Fatalf("%+v", c)
			}
		}
	})
}

func TestBusyLeaderStrandsNoAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pair
		for i := range 20 {
			p.follower.Redirected("last", "a")
			p.leader.Connected(fmt.Sprint("n", i))
			if c := p.wait(1); c.Stranded != 0 {
				t.Fatalf("while agents arrive: %+v", c)
			}
		}
		if c := p.wait(2); c.Stranded != 1 {
			t.Errorf("when no more arrive: %+v", c)
		}
		if c := p.leader.Census(false); c.Missing != 0 {
			t.Errorf("as a follower: %+v", c)
		}
	})
}

func TestReportOfManyAgentsIsBounded(t *testing.T) {
	var a Agents
	for i := range 10_000 {
		a.Redirected(fmt.Sprintf("%0300d", i), "a")
	}
	if got := a.Redirects("a"); len(got) > maxRedirects || len(got) == 0 || len(got[0].Agent) > maxAgentLength {
		t.Errorf("%d redirects", len(got))
	}
}
