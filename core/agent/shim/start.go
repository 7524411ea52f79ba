package shim

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// prepare finds out all that the job's first process needs. The command's files are open,
// and the caller's to close, unless there is an error.
func (j *job) prepare(acc account, tmp string) (c command, err error) {
	at := place{
		node: j.node, record: j.spool.RecordPath(j.attempt), tmp: tmp, account: acc, share: j.order.GetShare(),
		peers: j.order.GetLaunch().GetAddresses(), hooks: j.taskHooks(), limits: j.order.GetSlurm().GetPropagateLimits(),
		threads: j.order.GetLaunch().GetThreadsPerCore(), slurm: j.order.GetLaunch().GetSlurm(),
		script: len(j.payload.Script) > 0, host: j.order.GetHost(), latest: j.order.GetSlurm(),
	}
	if at.components, err = launchedComponents(j.order.GetLaunch()); err != nil {
		return c, err
	}
	submitted, noLogin := j.submittedEnvironment(acc)
	if errors.Is(noLogin, errLoginTimeout) {
		return c, noLogin
	}
	c = command{
		directory: cmp.Or(j.info.Spec.WorkDir, "/"), environment: jobEnvironment(j.info, submitted, at),
		credential: acc.credential, cgroups: j.members.cgroups(), mounts: j.mounts,
	}
	if c.environment, err = j.steps.open(c, at); err != nil {
		return c, nodeError{err}
	}
	err = acc.do(func() error {
		if err := checkWay(j.spool.Dir(), filepath.Dir(tmp)); err != nil {
			return nodeError{fmt.Errorf("non-root users such as %s cannot run jobs on %s: %w", acc.name, j.node, err)}
		}
		return nil
	})
	if err != nil {
		return c, err
	}
	moved, err := j.checkWorkDir(&c, acc)
	if err != nil {
		return c, err
	}
	defer func() {
		if err != nil {
			_ = j.closeFiles(c) // the error says more
		}
	}()
	if err := j.openFiles(&c, acc); err != nil { // on the node, so that output outlasts a private directory
		return c, err
	}
	acc.mounts = j.mounts
	if noLogin != nil {
		j.tell(c, fmt.Sprintf("rowel: warning: %v\n", noLogin))
	}
	if moved != "" {
		j.tell(c, fmt.Sprintf("rowel: warning: %s\n", moved))
	}
	if err := j.runTaskProlog(&c); err != nil {
		return c, err
	}
	if err := j.prepareTmpDir(&c, acc); err != nil {
		return c, err
	}
	err = j.setProgram(&c, acc)
	return c, err
}

// tell writes a line to the standard error of a job that has not started. It can run without.
func (j *job) tell(c command, line string) { _ = writeText(j.untilStopped(), c.stderr, line) }

// prepareTmpDir makes sure that the first process can use its TMPDIR, which the task prolog may have set or created.
func (j *job) prepareTmpDir(c *command, acc account) error {
	if j.order.GetHost() || j.contained() || !tmpdir.IsInherited(c.environment) {
		return nil
	}
	type prepared struct {
		environment []string
		unusable    error
	}
	environment, directory := c.environment, c.directory
	result, err := userfs.Get(j.untilStopped(), environ.Get(environment, "TMPDIR"), func() (p prepared, _ error) {
		err := acc.do(func() error {
			p.environment, p.unusable = tmpdir.Prepare(environment, directory)
			return nil
		})
		return p, err
	})
	if err != nil {
		return err
	}
	c.environment = result.environment
	if result.unusable != nil {
		j.tell(*c, fmt.Sprintf("rowel: error: %s: %v\n", j.node, result.unusable)) // the job runs with /tmp
	}
	return nil
}

// start forks the job's first process. It returns nil and no error if the job was told to
// stop before there was one.
func (j *job) start(c command) (*process, error) {
	j.mu.Lock()
	starting := j.stopped == nil
	j.starting = starting
	j.mu.Unlock()
	if !starting {
		return nil, nil
	}
	if j.order.GetHost() {
		c = asHost(c)
	}
	path := c.pathAtStart()
	if len(j.payload.Script) == 0 && filepath.IsAbs(c.path) {
		path = c.path
	}
	all, first := j.members, c.asFirstProcess(j.order.GetHost())
	first.OOMScore = j.growingOOMScore()
	all.tree.takeUsage() // that of hooks is not the job's
	p, err := userfs.Get(j.untilStopped(), path, func() (*process, error) {
		started, err := all.tree.start(first)
		if err != nil {
			return nil, explainExec(err, c.path, j.payload.Script)
		}
		return newProcess(started, all), nil
	})
	var parked map[*os.File]*parkedFile
	if p != nil {
		parked = j.parkFiles(c)
	}
	j.takeProcess(p, c, parked)
	return p, err
}

// takeProcess does to the first process, unless that is nil, what was asked for during its start.
func (j *job) takeProcess(p *process, c command, parked map[*os.File]*parkedFile) {
	j.mu.Lock()
	defer j.mu.Unlock()
	early := j.early
	j.starting = false
	j.early = nil
	if p == nil {
		return
	}
	j.process, j.notices, j.parked = p, j.noticeFile(c), parked
	for _, signal := range early {
		signal()
	}
	if j.stopped != nil {
		j.noteKill()
		j.terminate(*j.stopped)
	}
	j.launchHost()
	if j.suspended {
		j.halt()
	}
}

// checkDirectory returns why the account cannot work in a directory. The caller is within do.
func (a account) checkDirectory(path string) error {
	fd, err := a.openPath(path+"/.", unix.O_PATH, 0) // the dot needs search permission
	switch {
	case errors.Is(err, unix.ENOTDIR):
		return fmt.Errorf("working directory %q is not a directory", path)
	case err != nil:
		return fmt.Errorf("working directory %q: %w", path, err)
	}
	return unix.Close(fd)
}

// contained reports whether the job's first process is "rowel contain".
func (j *job) contained() bool {
	return !j.order.GetHost() && containerenv.Read(j.payload.Environment).Asked()
}

// setProgram says what is run: the script by its own first line, or the command. In a container that
// is for the program to find out that stands for it.
func (j *job) setProgram(c *command, acc account) (err error) {
	contained := j.contained()
	if contained && len(j.payload.Script) == 0 {
		c.argv = slices.Concat(j.order.GetContainer(), []string{"--"}, j.payload.Argv)
		c.path = c.argv[0]
		return nil
	}
	if len(j.payload.Script) > 0 {
		if c.path, err = j.spool.WriteScript(j.attempt, j.payload.Script, acc.credential); err != nil {
			return nodeError{err}
		}
		c.argv = append([]string{c.path}, j.payload.Argv...)
		if contained {
			c.argv = slices.Concat(j.order.GetContainer(), []string{"--script", "--"}, c.argv)
			c.path = c.argv[0]
		}
		return nil
	}
	c.argv = j.payload.Argv
	c.path, err = j.findProgram(acc, *c)
	return err
}

// findProgram looks a command up in the job's PATH as a shell in the job's directory
// would. A name with a slash is taken as it is.
func (j *job) findProgram(acc account, c command) (string, error) {
	name := c.argv[0]
	if strings.Contains(name, "/") {
		return name, nil
	}
	path := environ.Get(c.environment, "PATH")
	for _, dir := range filepath.SplitList(path) {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(c.directory, dir)
		}
		candidate := filepath.Join(dir, name)
		found, err := userfs.Get(j.untilStopped(), candidate, func() (bool, error) { return acc.isProgram(candidate) })
		if found || err != nil {
			return candidate, err
		}
	}
	return "", fmt.Errorf("command %q not found in the job's PATH %q", name, path)
}

func (a account) isProgram(path string) (is bool, _ error) {
	err := a.do(func() error {
		info, err := os.Stat(path)
		is = err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
		return nil
	})
	return is, err
}

// openFiles opens the job's streams: input and output where it asks for them, no input if it
// does not. Both outputs share one file if they have one. The caller closes them, also after an error.
func (j *job) openFiles(c *command, acc account) (err error) {
	stdout, stderr := outputFiles(j.spool, j.info, j.node)
	defer func() {
		j.noteOpened(stdout, c.stdout)
		if stderr.path != stdout.path {
			j.noteOpened(stderr, c.stderr)
		}
	}()
	if c.stdin, err = j.openInput(acc); err != nil {
		return fmt.Errorf("standard input: %w", err)
	}
	var notKept []error
	for _, f := range slices.Compact([]outputFile{stdout, stderr}) {
		if f.spool {
			continue
		}
		err := j.untilStopped().Do(f.path, func() error { return j.moveEarlierOutput(acc, f.path) })
		if errors.As(err, new(notKeptError)) {
			notKept = append(notKept, err)
		} else if err != nil {
			return fmt.Errorf("output file: %w", err)
		}
	}
	if c.stdout, err = j.createOutput(stdout, acc); err != nil {
		return fmt.Errorf("output file: %w", err)
	}
	c.stderr = c.stdout
	if stderr.path != stdout.path {
		if c.stderr, err = j.createOutput(stderr, acc); err != nil {
			return fmt.Errorf("error file: %w", err)
		}
	}
	for _, err := range notKept {
		j.tell(*c, fmt.Sprintf("rowel: warning: %v\n", err))
	}
	return nil
}

// explainExec says in words what the bare "no such file" of an exec cannot: that it is
// the script's interpreter that is missing.
func explainExec(err error, path string, script []byte) error {
	if len(script) > 0 && errors.Is(err, fs.ErrNotExist) && errors.As(err, new(*fs.PathError)) {
		line, _, _ := strings.Cut(string(script[:min(len(script), 200)]), "\n")
		return fmt.Errorf("the interpreter in the script's first line %q does not exist on this node", line)
	}
	return fmt.Errorf("start %s: %w", path, bareError(err))
}

// bareError leaves out the operation and path that the caller tells in its own words.
func bareError(err error) error {
	if located, ok := errors.AsType[*fs.PathError](err); ok {
		return located.Err
	}
	return err
}
