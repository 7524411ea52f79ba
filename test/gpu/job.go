package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// account is an existing user without privileges.
type account struct {
	name     string
	uid, gid uint32
}

func lookUp(name string) (account, error) {
	found, err := user.Lookup(name)
	if err != nil {
		return account{}, fmt.Errorf("find a user for the jobs: %w", err)
	}
	a := account{name: name}
	_, err = fmt.Sscan(found.Uid+" "+found.Gid, &a.uid, &a.gid)
	return a, err
}

// own makes a command run as the account.
func (a account) own(command *exec.Cmd) *exec.Cmd {
	command.Env = append(slices.Clip(command.Env), "USER="+a.name, "LOGNAME="+a.name)
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: a.uid, Gid: a.gid}}
	return command
}

// job is a batch job. Its script can wait for the file $STOP, which release creates.
type job struct {
	c     *cluster
	id    string
	files string // the path of its files, without the extension
}

// submit queues a script. The jobs' users alternate.
func (c *cluster) submit(ctx context.Context, script string, options ...string) (j *job, err error) {
	c.jobs++
	j = &job{c: c, files: c.path("jobs", fmt.Sprintf("%02d-%s", c.jobs, c.current))}
	args := append([]string{"--parsable", "--job-name=" + c.current, "--output=" + j.files + ".out", "--wrap=" + script}, options...)
	command := c.users[c.jobs%len(c.users)].own(c.command(ctx, "sbatch", args...))
	command.Env = append(command.Env, "STOP="+j.files+".stop")
	j.id, err = output(command)
	return j, err
}

// complete runs a script as a job that must succeed.
func (c *cluster) complete(ctx context.Context, script string, options ...string) (*job, error) {
	j, err := c.submit(ctx, script, options...)
	if err != nil {
		return nil, err
	}
	return j, j.awaitEnd(ctx, "COMPLETED")
}

// begin submits a script, and returns when its workload has begun an action.
func (c *cluster) begin(ctx context.Context, action, script string, options ...string) (*job, error) {
	j, err := c.submit(ctx, script, options...)
	if err != nil {
		return nil, err
	}
	return j, j.awaitWhileRunning(ctx, "the action "+action, func() (string, bool, error) {
		return j.output(), strings.Contains(j.output(), "begin "+action+"\n"), nil
	})
}

func (j *job) release() error { return os.WriteFile(j.files+".stop", nil, 0o644) }

func (j *job) output() string {
	text, _ := os.ReadFile(j.files + ".out") // missing until the job starts
	return string(text)
}

// values returns the rest of each line of the output that begins with a word.
func (j *job) values(word string) (values []string) {
	for line := range strings.Lines(j.output()) {
		if rest, found := strings.CutPrefix(line, word+" "); found {
			values = append(values, strings.TrimSpace(rest))
		}
	}
	return values
}

// errorf describes a fault of the job, and quotes its output.
func (j *job) errorf(format string, args ...any) error {
	return fmt.Errorf("job %s %s; its output:\n%.2000s", j.id, fmt.Sprintf(format, args...), j.output())
}

// state returns the job's state, such as "RUNNING", and whether that is final.
func (j *job) state(ctx context.Context) (state string, final bool, err error) {
	state, err = j.c.run(ctx, "squeue", "--noheader", "--states=all", "--format=%T", "--jobs="+j.id)
	return state, !slices.Contains([]string{"PENDING", "CONFIGURING", "RUNNING", "COMPLETING"}, state), err
}

// awaitWhileRunning is await, but fails at once if the job ends.
func (j *job) awaitWhileRunning(ctx context.Context, what string, poll func() (string, bool, error)) error {
	return j.c.await(ctx, what+" of job "+j.id, func() (string, bool, error) {
		state, final, err := j.state(ctx)
		if err != nil {
			return "", false, err
		}
		if final {
			return "", false, j.errorf("is %s while the test waits for %s", state, what)
		}
		seen, done, err := poll()
		return state + "\n" + seen, done, err
	})
}

// awaitEnd fails unless the job ends in this state.
func (j *job) awaitEnd(ctx context.Context, want string) error {
	return j.c.await(ctx, "job "+j.id+" to be "+want, func() (string, bool, error) {
		state, final, err := j.state(ctx)
		if err == nil && final && state != want {
			err = j.errorf("is %s, want %s", state, want)
		}
		return state + "\n" + j.output(), final, err
	})
}

// usage has the peaks of a job's GPUs.
type usage struct{ percent, mib float64 }

func (u usage) String() string {
	return fmt.Sprintf("utilization %g%%, memory %g MiB", u.percent, u.mib)
}

// usage asks sstat about a running job, or sacct about a finished one.
func (j *job) usage(ctx context.Context, program string) (usage, error) {
	args := []string{"--noheader", "--parsable2", "--format=TRESUsageInMax", "--jobs=" + j.id}
	if program == "sstat" {
		args = append(args, "--allsteps")
	}
	text, err := j.c.run(ctx, program, args...)
	return parseUsage(text), err
}

// parseUsage returns the highest figures in lines such as "cpu=00:00:01,gres/gpumem=1.50G,gres/gpuutil=99".
func parseUsage(text string) (u usage) {
	mibPerUnit := map[string]float64{"K": 1.0 / 1024, "M": 1, "G": 1024, "T": 1024 * 1024}
	for field := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		name, value, _ := strings.Cut(field, "=")
		digits := strings.TrimRight(value, "KMGT")
		number, _ := strconv.ParseFloat(digits, 64) // other resources have other formats
		switch name {
		case "gres/gpuutil":
			u.percent = max(u.percent, number)
		case "gres/gpumem":
			u.mib = max(u.mib, number*mibPerUnit[value[len(digits):]])
		}
	}
	return u
}

// awaitUsage returns the figures of a running job, once they have reached those of least.
func (j *job) awaitUsage(ctx context.Context, least usage) (got usage, _ error) {
	err := j.awaitWhileRunning(ctx, "at least "+least.String(), func() (_ string, _ bool, err error) {
		got, err = j.usage(ctx, "sstat")
		return got.String(), got.reaches(least), err
	})
	return got, err
}

func (u usage) reaches(least usage) bool { return u.percent >= least.percent && u.mib >= least.mib }
