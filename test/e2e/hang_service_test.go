package e2e

// The tests in hang_*_test.go judge a cluster from outside: by whether new jobs run and end, and by "rowel status".

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// hangBounds limits the waits of a test.
type hangBounds struct {
	service time.Duration // from the beginning or end of a hang until a new job has ended
	warning time.Duration // until every controller warns of a stuck loop
	stop    time.Duration // from SIGTERM to the exit
}

var (
	// promisedBounds are the manual's, with the default timeouts. They are for the timed tests.
	promisedBounds = hangBounds{service: serviceBound, warning: 15*time.Second + slack, stop: 15 * time.Second}
	// patientBounds assert no duration.
	patientBounds = hangBounds{service: hangTimeout, warning: hangTimeout, stop: hangTimeout}
)

// restTime without an election shows that leadership has come to rest.
const restTime = 20 * time.Second

// jobStream is a user who submits the same job again and again, through each controller in turn.
type jobStream struct {
	*cluster
	job     core.Submission
	clients []*api.Client // of each controller

	// before precedes each submission, and must succeed too. It may be nil.
	before func(context.Context, *api.Client) error

	mu           sync.Mutex
	acknowledged []core.JobID // guarded by mu
}

func (c *cluster) newJobStream(job core.Submission) *jobStream {
	c.t.Helper()
	s := &jobStream{cluster: c, job: job}
	for _, r := range c.replicas {
		client, err := api.New([]string{r.api}, api.WithRetryTimeout(hangTimeout))
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(client.Close)
		s.clients = append(s.clients, client)
	}
	return s
}

// runJob submits one job and waits until it has completed.
func (s *jobStream) runJob(ctx context.Context, client *api.Client) error {
	if s.before != nil {
		if err := s.before(ctx, client); err != nil {
			return err
		}
	}
	submitted, err := client.Submit(ctx, api.NewRequestKey(), []core.Submission{s.job})
	if err != nil {
		return fmt.Errorf("submit: %w", err)
	}
	id := submitted.Jobs[0]
	s.mu.Lock()
	s.acknowledged = append(s.acknowledged, id)
	s.mu.Unlock()
	jobs, err := client.Wait(ctx, core.JobRef{ID: id})
	if err != nil {
		return fmt.Errorf("wait for job %d: %w", id, err)
	}
	if jobs[0].State != core.JobCompleted {
		return fmt.Errorf("job %d is %s: %s", id, jobs[0].State, jobs[0].Message)
	}
	return nil
}

// wantJob requires that a new job completes within the limit. It begins another every two seconds, since a call that was
// made before a handover may never be answered.
func (s *jobStream) wantJob(limit time.Duration, when string) {
	s.t.Helper()
	s.wantJobOrWarning(limit, when, nil)
}

// wantJobOrWarning is wantJob, but also content if every running controller has a warning that matches.
func (s *jobStream) wantJobOrWarning(limit time.Duration, when string, warning *regexp.Regexp) {
	s.t.Helper()
	began := time.Now()
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := timeout(s.t, limit)
	defer cancel()
	outcomes := make([]error, int(limit/time.Second)) // each written by its attempt
	completed := make(chan struct{}, len(outcomes))
	n := 0
	for ; ctx.Err() == nil; n++ {
		client, outcome := s.clients[n%len(s.clients)], &outcomes[n]
		attempts.Go(func() {
			*outcome = s.runJob(ctx, client)
			if *outcome == nil {
				completed <- struct{}{}
			}
		})
		select {
		case <-completed:
			s.t.Logf("%s, a job completed after %s", when, brief(time.Since(began)))
			return
		case <-ctx.Done():
		case <-time.After(2 * time.Second):
		}
		if warning != nil && s.allWarn(warning) {
			s.t.Logf("%s, all controllers warn after %s: %q", when, brief(time.Since(began)), s.warnings())
			return
		}
	}
	attempts.Wait()
	s.t.Errorf("%s, no job completed within %v: first %v; last %v", when, limit, outcomes[0], outcomes[max(0, n-3):n])
	s.t.Fatalf("the warnings are %q", s.warnings())
}

// wantJobThroughEach requires that each controller takes a job, which completes.
func (s *jobStream) wantJobThroughEach(when string) {
	s.t.Helper()
	for i, client := range s.clients {
		ctx, cancel := timeout(s.t, hangTimeout)
		err := s.runJob(ctx, client)
		for err != nil && waitFor(ctx, time.Second) {
			err = s.runJob(ctx, client)
		}
		cancel()
		if err != nil {
			s.t.Fatalf("%s, no job completes through %s: %v", when, s.replicas[i].name, err)
		}
	}
}

// wantFullService requires what must hold after a fault: each controller takes a job, and no job that was
// acknowledged meanwhile is left over.
func (s *jobStream) wantFullService(limit time.Duration) {
	s.t.Helper()
	s.wantJob(limit, "after the fault")
	s.wantJobThroughEach("after the fault")
	for _, id := range s.acknowledged {
		if job := s.finish(id, hangTimeout); job.State != core.JobCompleted {
			s.t.Errorf("job %d is %s: %s", id, job.State, job.Message)
		}
	}
}

// warnings returns those of "rowel status" on each running controller, which must answer.
func (c *cluster) warnings() map[string][]string {
	c.t.Helper()
	all := map[string][]string{}
	for _, r := range c.replicas {
		if r.exited() {
			continue
		}
		ctx, cancel := timeout(c.t, serviceBound)
		socket := "unix:" + filepath.Join(r.data, "rowel.sock")
		out, err := exec.CommandContext(ctx, rowel, "--address", socket, "status", "--json").Output()
		cancel()
		var status struct{ Warnings []string }
		if json.Unmarshal(out, &status) != nil { // the exit code also says whether the controller is ready
			c.t.Fatalf("rowel status on %s gives no answer: %v: %s", r.name, err, out)
		}
		all[r.name] = status.Warnings
	}
	return all
}

// allWarn reports whether every running controller has a warning that matches all patterns.
func (c *cluster) allWarn(patterns ...*regexp.Regexp) bool {
	c.t.Helper()
	matches := func(warning string) bool {
		return !slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return !p.MatchString(warning) })
	}
	for _, warnings := range c.warnings() {
		if !slices.ContainsFunc(warnings, matches) {
			return false
		}
	}
	return true
}

// wantRest requires a period of restTime with one leader and one term.
func (c *cluster) wantRest() {
	c.t.Helper()
	var term uint64
	since := time.Now()
	for deadline := since.Add(hangTimeout); time.Since(since) < restTime; waitFor(c.t.Context(), time.Second) {
		ctx, cancel := timeout(c.t, serviceBound)
		status, err := c.client.Status(ctx)
		cancel()
		if err != nil {
			c.t.Fatalf("status: %v", err)
		}
		if status.GetLeader() == "" || status.GetTerm() != term {
			term, since = status.GetTerm(), time.Now()
		}
		if since.After(deadline) {
			c.t.Fatalf("leadership still moves after %v, in term %d: %q", hangTimeout, term, c.warnings())
		}
	}
}

// wantNoExit requires that all daemons still run.
func (c *cluster) wantNoExit() {
	c.t.Helper()
	daemons := slices.Clone(c.agents)
	for _, r := range c.replicas {
		daemons = append(daemons, r.process)
	}
	for _, p := range daemons {
		if p.exited() {
			c.t.Fatalf("rowel %v has exited %d", p.args, p.cmd.ProcessState.ExitCode())
		}
	}
}

// wantCleanStop requires exit code 0 after SIGTERM. The returned function waits until the kernel has let go of the
// daemon, which can take until a hang has ended.
func (p *process) wantCleanStop(limit time.Duration) (awaitGone func()) {
	p.t.Helper()
	daemon, began := p.daemon(), time.Now()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	if code := p.wait(limit); code != 0 {
		p.t.Errorf("after SIGTERM, rowel %v exited %d", p.args, code)
	}
	p.t.Logf("the %s stopped after %s", p.args[0], brief(time.Since(began)))
	return func() {
		p.t.Helper()
		eventually(p.t, hangTimeout, "the stopped daemon is gone", func() bool { return !alive(daemon) })
	}
}
