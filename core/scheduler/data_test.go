package scheduler_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestFeedsTriggerACycleAndStateDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		writer := &reader{inputs: []string{"state", "feed:mode"}, policy: newPolicy("site@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
			plan := &abi.Plan{Cycle: p.Cycle, State: []abi.Entry{{Key: "calls", Value: append(p.Data.Get("calls"), 'x')}}}
			if string(p.Data.ReadFeed("mode")) == "illegal" {
				plan.Add(abi.Proposal{Kind: abi.Start}, 0, 0)
			}
			return plan, nil
		})}
		_, stop := run(t, c, scheduler.Config{SafetyInterval: time.Hour}, writer, newPolicy("fallback@1.0.0", firstFit))
		defer stop()
		calls := func() int {
			time.Sleep(time.Second)
			synctest.Wait()
			return len(slices.Collect(c.store.View().StateEntries("site"))[0].Value)
		}
		put := func(name, content string) int {
			before := calls()
			c.must(core.PutFeed{Name: name, Content: []byte(content), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))})
			return calls() - before
		}
		c.submit(1)
		wantValues(t, "0 1 0", put("other", "a"), put("mode", "a"), put("mode", "illegal"))
	})
}
