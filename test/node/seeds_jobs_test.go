//go:build node

package node

import (
	"fmt"
	"slices"
	"strings"
)

// bystanderScripts pause, and need no NFS.
var bystanderScripts = []string{
	"pause",
	"srun bash -c pause",
	"setsid workload leaderless & pause",
	"workload fork 5 777 3 & pause",
}

// plannedJob is a job of a seed, with the result that the seed's faults must give it.
type plannedJob struct {
	*job
	wantState  string
	isReleased bool // nothing keeps it from ending
	isLostOnce bool // its first attempt ends with the node
}

// tellExit makes a script tell its exit code.
func tellExit(script string) string {
	return script + "\ncode=$?; tell exit $code; exit $code"
}

func (s *sequence) pickUser() user { return pick(s.random, []user{ann, bob, eve}) }

func (s *sequence) plan(j *job, wantState string) *plannedJob {
	planned := &plannedJob{job: j, wantState: wantState}
	s.workload = append(s.workload, planned)
	return planned
}

func (s *sequence) startInHome(script, wantState string) *plannedJob {
	owner := s.pickUser()
	return s.plan(s.start(owner, tellExit(script), inHome(owner)), wantState)
}

// startBystanders starts a job for each user. One ends in each round, and some fail by themselves.
// A last one has its directory and output on NFS, and does not touch them until the faults are over.
func (s *sequence) startBystanders() {
	for _, owner := range []user{ann, bob, eve} {
		script, wantState := pick(s.random, bystanderScripts), "COMPLETED"
		if s.random.IntN(4) == 0 {
			script += "; (exit 3)"
			wantState = "FAILED"
		}
		s.bystanders = append(s.bystanders, s.plan(s.submit(owner, tellExit(script)), wantState))
	}
	s.startInHome("pause; "+writeToHome, "COMPLETED")
	for _, j := range s.bystanders {
		j.awaitMessage("paused")
	}
}

// endBystander returns when the script of one has ended.
func (s *sequence) endBystander() *plannedJob {
	i := s.random.IntN(len(s.bystanders))
	j := s.bystanders[i]
	s.bystanders = slices.Delete(s.bystanders, i, i+1)
	j.release()
	j.awaitMessage("exit")
	return j
}

func (j *plannedJob) release() {
	j.isReleased = true
	j.resume()
}

// verify compares the history with the plan, and with the job's own account.
func (j *plannedJob) verify() {
	t := j.n.t
	j.awaitEnd(j.wantState)
	wantAttempts := []string{j.wantState}
	if j.isLostOnce {
		wantAttempts = []string{"NODE_FAIL", j.wantState}
	}
	j.expectAttempts(wantAttempts...)

	var wantExits, exits []message
	if endsByItself := j.wantState == "COMPLETED" || j.wantState == "FAILED"; endsByItself {
		code, _, _ := strings.Cut(j.field("", "ExitCode"), ":")
		wantExits = []message{{attempt: len(wantAttempts) - 1, text: fmt.Sprint("exit ", code)}}
	}
	for _, m := range theWitness.heard(j.id) {
		// A script can notice the shutdown through its step, before its own signal arrives.
		isOfShutdown := j.isLostOnce && m.attempt == 0 && m.text != "exit 0"
		if strings.HasPrefix(m.text, "exit") && !isOfShutdown {
			exits = append(exits, m)
		}
	}
	if !slices.Equal(exits, wantExits) {
		t.Errorf("job %s has told %v, but the history says %v", j.id, exits, wantExits)
	}
}
