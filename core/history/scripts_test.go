package history_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/test/testenv"
)

// submitScript queues a job that cannot be requeued, so that only the history needs its payload after its end.
func (c *cluster) submitScript(script []byte) core.JobID {
	spec := core.JobSpec{Name: "j", User: "ada", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, NoRequeue: true}
	job := core.Submission{Spec: spec, Payload: core.Payload{Script: script, Environment: []string{"A=b"}}}
	return c.apply(core.SubmitJobs{RequestKey: fmt.Sprint(c.View().Index()), Jobs: []core.Submission{job}}).(core.Submitted).Jobs[0]
}

func (c *cluster) cancel(id core.JobID) *core.Job {
	c.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ada"})
	return c.View().Job(id)
}

// randomScript returns a script that compresses to about a number of bytes.
func randomScript(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return fmt.Appendf(nil, "#!/bin/sh\n%x", data)
}

func TestScriptsAreStoredOnRequest(t *testing.T) {
	for want, rules := range map[string]core.JobRules{
		"":                 {},
		"#!/bin/sh\n":      {StoreScripts: true},
		"#!/bin/sh\nA=b\n": {StoreScripts: true, StoreEnvironments: true},
	} {
		c, h := newCluster(t), openNew(t)
		c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: rules}})
		job := c.cancel(c.submitScript([]byte("#!/bin/sh\n")))
		followTo(t, h, c)
		c.forget()
		if got := scriptOf(t, h, job); got != want {
			t.Errorf("%+v stores %q", rules, got)
		}
	}
}

func TestEqualScriptsAreStoredOnceAndPrunedWithTheLastJob(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{StoreScripts: true}}})
	script := randomScript(1 << 20)
	var jobs []*core.Job
	for range 4 {
		jobs = append(jobs, c.cancel(c.submitScript(script)))
	}
	followTo(t, h, c)
	if size, _ := h.Size(); size > 2<<20 {
		t.Errorf("four equal scripts take %d bytes", size)
	}
	for i, job := range jobs {
		if scriptOf(t, h, job) != string(script) {
			t.Errorf("job %d lost its script with the earlier ones", job.ID)
		}
		if _, err := h.PruneOnce(t.Context(), history.Retention{MaxAge: time.Nanosecond}, job.EndedAt.Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		if size, _ := h.Size(); scriptOf(t, h, job) != "" || (size < 1<<20) != (i == 3) {
			t.Errorf("after job %d is pruned, the history has %d bytes", job.ID, size)
		}
	}
}

// The state keeps only 32 MiB of finished jobs' payloads.
func TestScriptsOutlastAMassCancellation(t *testing.T) {
	testenv.Slow(t)
	c, current, late := newCluster(t), openNew(t), openNew(t)
	c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{StoreScripts: true}}})
	var all core.JobSelection
	for i := range byte(5) {
		all.Refs = append(all.Refs, core.JobRef{ID: c.submitScript(append([]byte("#!"), bytes.Repeat([]byte{'a' + i}, 7<<20)...))})
	}
	stop := follow(t, current, c.View)
	waitFor(t, current, c.View().Index())
	c.apply(core.CancelJobs{JobSelection: all, By: "ada"})
	waitFor(t, current, c.View().Index())
	stop()
	followTo(t, late, c)
	first := c.View().Job(all.Refs[0].ID)
	if c.View().Payload(first.ID) != nil || scriptOf(t, late, first) != "" {
		t.Fatal("the state still had the first script")
	}
	ctx, cancel := context.WithCancel(t.Context())
	_ = late.Mend(ctx, func() []history.Other {
		cancel() // after this round
		return []history.Other{localPeer{current}}
	})
	for _, h := range []*history.History{current, late} {
		if got := len(scriptOf(t, h, first)); got != 2+7<<20 {
			t.Errorf("the first script has %d bytes", got)
		}
	}
}

func TestScriptsOfFailedJobsAreStoredByDefault(t *testing.T) {
	const small, forRerun = "#!/bin/sh\n", "#omitted:\nA=b\n"
	largest := small + strings.Repeat("#", 64<<10-len(small))
	for _, test := range []struct {
		name         string
		rules        core.JobRules
		state        core.JobState
		script, want string
	}{
		{"failed", core.JobRules{}, core.JobFailed, small, small + forRerun},
		{"out of time", core.JobRules{}, core.JobTimeout, largest, largest + forRerun},
		{"too large", core.JobRules{}, core.JobFailed, largest + "#", forRerun},
		{"without environments", core.JobRules{StoreFailedEnvironments: new(false)}, core.JobFailed, small, small},
		{"completed", core.JobRules{}, core.JobCompleted, small, ""},
		{"turned off", core.JobRules{StoreFailedScripts: new(false)}, core.JobFailed, small, ""},
		{"with environments", core.JobRules{StoreEnvironments: true}, core.JobFailed, small, small + "A=b\n"},
	} {
		c, h := newCluster(t), openNew(t)
		c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: test.rules}})
		id := c.submitScript([]byte(test.script))
		c.start(id)
		c.end(id, test.state)
		job := c.View().Job(id)
		followTo(t, h, c)
		c.forget()
		if got := scriptOf(t, h, job); got != test.want {
			t.Errorf("%s: the history has %.40q", test.name, got)
		}
	}
}
