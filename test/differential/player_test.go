package differential

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// outcome is the result of a step, once the scheduler has nothing more to do.
type outcome struct {
	Refusal string         `json:",omitempty"`
	Jobs    map[string]job // those of the round, by name
	Listed  []string       `json:",omitempty"` // the partitions that sinfo shows to the user of a "list"

	Shares map[string][]share `json:",omitempty"` // of the running jobs, by name; Rowel only
}

// share is a job's allocation on one node.
type share struct {
	Node      string
	CPUs      float64
	MemoryMiB float64 `json:"memory_mib"`
}

// job is a line of squeue.
type job struct {
	State, Reason, Nodes, TRES, TimeLimit, Partition, QOS, Account string
	Requeued                                                       bool `json:",omitempty"`
}

// transcript is what one system made of a scenario.
type transcript struct {
	Rounds [][]outcome
	Final  map[string]string // states in sacct, by job
}

// player runs inside a cluster's namespaces, and uses only Slurm's commands, except to read Rowel's shares.
type player struct {
	slurm bool
	ids   map[string]string   // of the round's jobs and components
	all   map[string]string   // the same of all rounds
	locks map[string]*os.File // a job runs until its lock is released
}

// playerVersion must change with what a player does on Slurm, because the transcripts are cached.
const playerVersion = 1

const patience = 2 * time.Minute

var uids = map[string]uint32{"root": 0, "ann": 2001, "bob": 2002, "cy": 2003} // as in testdata/common.sh

// play reads scenario.json and writes transcript.json.
func play(system string) error {
	var s scenario
	if err := readJSON("scenario.json", &s); err != nil {
		return err
	}
	p, result := player{slurm: system == "slurm", all: map[string]string{}, locks: map[string]*os.File{}}, transcript{}
	recorded := transcript{Rounds: make([][]outcome, len(s.Rounds))}
	if !p.slurm {
		if err := readJSON("slurm.json", &recorded); err != nil {
			return err
		}
	}
	for i, round := range s.Rounds {
		outcomes, err := p.round(round, recorded.Rounds[i])
		if err != nil {
			return err
		}
		result.Rounds = append(result.Rounds, outcomes)
	}
	var err error
	if result.Final, err = p.finalStates(); err != nil {
		return err
	}
	data, _ := json.Marshal(result)
	return os.WriteFile("transcript.json", data, 0o644)
}

// round plays the steps. On Rowel, recorded has Slurm's outcomes for as long as Rowel's are the same.
func (p *player) round(steps []step, recorded []outcome) (outcomes []outcome, err error) {
	p.ids = map[string]string{}
	for i, s := range steps {
		var o outcome
		if o.Refusal, err = p.perform(s); err != nil {
			return nil, err
		}
		if s.Verb == "list" {
			if o.Listed, err = partitionsOf(s.User); err != nil {
				return nil, err
			}
		}
		if o.Jobs, err = p.settle(); err != nil {
			return nil, fmt.Errorf("after %v: %w", s, err)
		}
		if recorded != nil {
			if o.Jobs, err = p.awaitBudgets(o.Jobs, recorded[i].Jobs); err != nil {
				return nil, err
			}
			if _, field := firstDifference(s, recorded[i], o); field != "" && (s.Verb != "probe" || uncounted(o.Jobs, recorded[i].Jobs)) {
				recorded = nil
			}
		}
		if o.Shares, err = p.shares(o.Jobs); err != nil {
			return nil, err
		}
		outcomes = append(outcomes, o)
		// Slurm keeps a requeued job from starting for two minutes, so it cannot be compared further.
		if err = p.remove(o.Jobs, func(name string) bool {
			return o.Jobs[name].Requeued || name == s.Job && s.Verb == "probe"
		}); err != nil {
			return nil, err
		}
	}
	if len(p.ids) > 0 {
		// The pending ones first, or they might start.
		_, _ = run("root", "scancel", append([]string{"--state=PENDING"}, wholeJobs(p.ids)...)...)
		_, _ = run("root", "scancel", wholeJobs(p.ids)...)
	}
	_, err = p.settle()
	p.undo(steps)
	return outcomes, err
}

// undo restores the site after a round. A command fails if its edit was refused, or is already undone.
func (p *player) undo(steps []step) {
	done := map[string]bool{}
	for _, s := range steps {
		if undone, ok := s.undo(); ok && !done[undone.String()] {
			done[undone.String()] = true
			p.edit(undone)
		}
	}
}

func (p *player) edit(s step) (refusal string) {
	if _, err := run(s.User, s.Words[0], s.Words[1:]...); err != nil {
		return err.Error()
	}
	if p.slurm && s.Words[0] == "sacctmgr" {
		time.Sleep(500 * time.Millisecond) // slurmdbd tells slurmctld afterwards
	}
	return ""
}

func partitionsOf(user string) ([]string, error) {
	out, err := run(user, "sinfo", "-h", "-o", "%R")
	return slices.Compact(slices.Sorted(strings.FieldsSeq(out))), err
}

// wholeJobs returns the IDs without those of later components.
func wholeJobs(ids map[string]string) []string {
	return slices.DeleteFunc(slices.Collect(maps.Values(ids)), func(id string) bool { return id != leaderOf(id) })
}

func (p *player) remove(jobs map[string]job, selected func(name string) bool) (err error) {
	var ids []string
	for name, j := range jobs {
		if name == leaderOf(name) && selected(name) && (j.State == "PENDING" || j.State == "RUNNING") {
			ids = append(ids, p.ids[name])
		}
	}
	if ids != nil {
		if _, err = run("root", "scancel", ids...); err == nil {
			_, err = p.settle()
		}
	}
	return err
}

// perform runs a step's command and returns its error message, if any.
func (p *player) perform(s step) (refusal string, err error) {
	if s.submits() {
		return p.submit(s)
	} else if s.Verb == "edit" {
		return p.edit(s), nil
	}
	jobs, err := p.queue()
	if err != nil {
		return "", err
	}
	var refused error
	switch id, state := p.ids[s.Job], jobs[s.Job].State; {
	case s.Verb == "exit" && state == "RUNNING":
		_, err = p.locks[s.Job].WriteString(s.Words[0])
		err = errors.Join(err, p.locks[s.Job].Close(), await("the exit of "+s.Job, func() bool {
			jobs, _ := p.queue()
			return jobs[s.Job].State != "RUNNING"
		}))
	case state != "PENDING" && state != "RUNNING":
	case s.Verb == "cancel":
		_, refused = run(s.User, "scancel", id)
	case s.Verb == "update":
		_, refused = run(s.User, "scontrol", append([]string{"update", "JobId=" + id}, s.Words...)...)
	case s.Verb != "exit" && state == "PENDING":
		_, refused = run(s.User, "scontrol", s.Verb, id)
	}
	if refused != nil {
		refusal = refused.Error()
	}
	return refusal, err
}

func (p *player) submit(s step) (refusal string, err error) {
	path, _ := filepath.Abs(s.Job + ".lock")
	lock, err := os.Create(path)
	if err != nil {
		return "", err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	var words []string
	for _, part := range s.components() {
		words = slices.Concat(words, []string{separator, "--parsable", "--output=/dev/null", "--job-name=" + part.Job}, part.Words)
	}
	id, refused := run(s.User, "sbatch", append(words[1:], fmt.Sprintf("--wrap=exit $(flock %s cat %[1]s)", path))...)
	if refused != nil {
		return refused.Error(), lock.Close()
	}
	for _, part := range s.components() {
		p.ids[part.Job] = id + strings.TrimPrefix(part.Job, s.Job)
	}
	maps.Copy(p.all, p.ids)
	p.locks[s.Job] = lock
	return "", nil
}

// settle waits until the scheduler has seen the queue and left it unchanged.
func (p *player) settle() (jobs map[string]job, err error) {
	late := await("a settled queue", func() bool {
		before, waits := jobs, false
		if jobs, err = p.queue(); err != nil {
			return true
		}
		for _, j := range jobs {
			if j.State == "COMPLETING" || j.State == "CONFIGURING" {
				jobs = nil
				return false
			}
			waits = waits || j.State == "PENDING" && !j.Requeued && !strings.HasPrefix(j.Reason, "JobHeld")
		}
		if !waits || maps.Equal(before, jobs) {
			return true
		}
		err = p.awaitCycle(jobs)
		return err != nil
	})
	return jobs, errors.Join(err, late)
}

// awaitBudgets gives Rowel's automation time to count a new budget or a refund, and returns the jobs afterwards.
func (p *player) awaitBudgets(jobs, slurm map[string]job) (_ map[string]job, err error) {
	for late := time.Now().Add(patience / 2); err == nil && uncounted(jobs, slurm) && time.Now().Before(late); {
		time.Sleep(time.Second)
		jobs, err = p.settle()
	}
	return jobs, err
}

var budgetReason = regexp.MustCompile(`Grp((CPU|Mem|Memory|Node|GRES|License|Billing)Minutes|Wall)`)

// uncounted reports whether a job waits for a budget in Rowel, and runs in Slurm.
func uncounted(rowel, slurm map[string]job) bool {
	for name, j := range rowel {
		if j.State == "PENDING" && budgetReason.MatchString(j.Reason) && slurm[name].State == "RUNNING" {
			return true
		}
	}
	return false
}

// awaitCycle returns once the scheduler has considered the queue, or has changed it.
func (p *player) awaitCycle(jobs map[string]job) error {
	if p.slurm { // both of its schedulers run every second
		for _, pause := range []time.Duration{300 * time.Millisecond, 2100 * time.Millisecond} {
			time.Sleep(pause)
			if now, err := p.queue(); err != nil || !maps.Equal(now, jobs) {
				return err
			}
		}
		return nil
	}
	// A job for a partition that is down gets its reason from the next cycle.
	id, err := run("root", "sbatch", "--parsable", "--partition=down", "--qos=free", "--wrap=true")
	if err != nil {
		return err
	}
	late := await("a scheduling cycle", func() bool {
		reason, _ := run("root", "squeue", "-h", "-j", id, "-o", "%r")
		return reason == "PartitionDown"
	})
	_, err = run("root", "scancel", id)
	return errors.Join(late, err)
}

func (p *player) queue() (map[string]job, error) {
	out, err := run("root", "squeue", "-h", "-t", "all", "-O",
		"Name:|,State:|,Reason:|,NodeList:|,tres-alloc:|,TimeLimit:|,Partition:|,QOS:|,Account:|,RestartCnt:|")
	jobs := map[string]job{}
	for line := range strings.Lines(out) {
		if f := strings.Split(line, "|"); p.ids[f[0]] != "" {
			jobs[f[0]] = job{f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9] != "0"}
		}
	}
	return jobs, err
}

// shares returns the allocations of Rowel's running jobs, if a job waits for them.
func (p *player) shares(jobs map[string]job) (map[string][]share, error) {
	if p.slurm || !slices.ContainsFunc(slices.Collect(maps.Values(jobs)), func(j job) bool { return j.Reason == "Resources" }) {
		return nil, nil
	}
	out, err := run("root", "rowel", "queue", "--json")
	if err != nil {
		return nil, err
	}
	var queue struct {
		Jobs []struct {
			Name  string
			Nodes []share
		}
	}
	err = json.Unmarshal([]byte(out), &queue)
	shares := map[string][]share{}
	for _, j := range queue.Jobs {
		shares[j.Name] = j.Nodes
	}
	return shares, err
}

func (p *player) finalStates() (states map[string]string, err error) {
	if len(p.all) == 0 {
		return nil, nil
	}
	var out string
	ids := wholeJobs(p.all)
	for _, id := range p.all {
		var leader, offset int
		if n, _ := fmt.Sscanf(id, "%d+%d", &leader, &offset); n == 2 && p.slurm { // it stores those that never started as plain jobs
			ids = append(ids, fmt.Sprint(leader+offset))
		}
	}
	err = await("the accounting records", func() bool {
		out, _ = run("root", "sacct", "-anPX", "-j", strings.Join(ids, ","), "-o", "JobName,State")
		states = map[string]string{}
		for line := range strings.Lines(out) {
			name, state, _ := strings.Cut(strings.Fields(line)[0], "|")
			if p.all[name] != "" && state != "PENDING" && state != "RUNNING" && state != "REQUEUED" {
				states[name] = state
			}
		}
		for name := range p.all { // Slurm loses the records of some components that never started
			if states[name] == "" && (!p.slurm || name == leaderOf(name)) {
				return false
			}
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("%w; sacct prints:\n%s", err, out)
	}
	return states, nil
}

func await(what string, done func() bool) error {
	for late, pause := time.Now().Add(patience), 10*time.Millisecond; !done(); pause = min(2*pause, time.Second) {
		if time.Now().After(late) {
			return fmt.Errorf("timed out waiting for %s", what)
		}
		time.Sleep(pause)
	}
	return nil
}

func run(user, program string, arguments ...string) (string, error) {
	command := exec.Command(program, arguments...)
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uids[user], Gid: uids[user]}}
	command.Env = append(os.Environ(), "USER="+user, "LOGNAME="+user)
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %s", program, strings.Join(strings.Fields(stderr.String()), " "))
	}
	return strings.TrimSpace(string(out)), nil
}

func readJSON(path string, value any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, value)
}
