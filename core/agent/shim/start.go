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

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// prepare finds out all that the job's first process needs. The command's files are open,
// and the caller's to close, unless there is an error.
func (j *job) prepare(acc account, tmp string, group *cgroup.Group) (c command, err error) {
	at := place{
		node: j.node, record: j.spool.RecordPath(j.attempt), tmp: tmp, account: acc, share: j.order.GetShare(),
		peers: j.order.GetLaunch().GetAddresses(), hooks: j.taskHooks(), limits: j.order.GetSlurm().GetPropagateLimits(),
		threads: j.order.GetLaunch().GetThreadsPerCore(), slurm: j.order.GetLaunch().GetSlurm(),
		script: len(j.payload.Script) > 0, host: j.order.GetHost(), latest: j.order.GetSlurm(),
	}
	if at.components, err = launchedComponents(j.order.GetLaunch()); err != nil {
		return c, err
	}
	submitted, noLogin := j.submittedEnvironment(acc, group)
	c = command{
		directory: cmp.Or(j.info.Spec.WorkDir, "/"), environment: jobEnvironment(j.info, submitted, at),
		credential: acc.credential, group: group, mounts: j.mounts,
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
	if err := j.openFiles(&c, acc); err != nil { // on the node, so that output outlasts a private directory
		return c, err
	}
	acc.mounts = j.mounts
	defer func() {
		if err != nil {
			c.closeFiles()
		}
	}()
	if noLogin != nil {
		_, _ = fmt.Fprintf(c.stderr, "rowel: warning: %v\n", noLogin) // the job can run without
	}
	if moved != "" {
		_, _ = fmt.Fprintf(c.stderr, "rowel: warning: %s\n", moved)
	}
	if err := j.runTaskProlog(&c); err != nil {
		return c, err
	}
	if err := j.prepareTmpDir(&c, acc); err != nil {
		return c, err
	}
	return c, j.setProgram(&c, acc)
}

// prepareTmpDir makes sure that the first process can use its TMPDIR, which the task prolog may have set or created.
func (j *job) prepareTmpDir(c *command, acc account) error {
	if j.order.GetHost() || j.contained() || !tmpdir.IsInherited(c.environment) {
		return nil
	}
	var unusable error
	err := acc.do(func() error {
		c.environment, unusable = tmpdir.Prepare(c.environment, c.directory)
		return nil
	})
	if unusable != nil {
		_, _ = fmt.Fprintf(c.stderr, "rowel: error: %s: %v\n", j.node, unusable) // the job runs with /tmp
	}
	return err
}

// start forks the job's first process. It returns nil and no error if the job was told to
// stop before there was one.
func (j *job) start(c command) (*process, error) {
	restore, err := applyProcessLimits(c.environment)
	defer restore()
	if err != nil {
		return nil, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stopped != nil {
		return nil, nil
	}
	if j.order.GetHost() {
		c = asHost(c)
	}
	j.processes.takeUsage() // that of hooks is not the job's
	p, err := startProcess(j.processes, wrapped(c, j.payload.Script))
	if err != nil {
		return nil, explainExec(err, c.path, j.payload.Script)
	}
	j.process, j.notices = p, j.noticeFile(c)
	j.launchHost()
	if j.suspended {
		j.halt()
	}
	return p, nil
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
	return acc.do(func() (err error) {
		c.path, err = findProgram(c.argv[0], c.environment, c.directory)
		return err
	})
}

// findProgram looks a command up in the job's PATH as a shell in the job's directory
// would. A name with a slash is taken as it is.
func findProgram(name string, environment []string, directory string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	path := environ.Get(environment, "PATH")
	for _, dir := range filepath.SplitList(path) {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(directory, dir)
		}
		candidate := filepath.Join(dir, name)
		if info, err := os.Stat(candidate); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return candidate, nil
		}
	}
	return "", fmt.Errorf("command %q not found in the job's PATH %q", name, path)
}

// openFiles opens the job's streams: input and output where it asks for them, no input if it
// does not. Both outputs share one file if they have one.
func (j *job) openFiles(c *command, acc account) (err error) {
	stdout, stderr := outputFiles(j.spool, j.info, j.node)
	defer func() {
		if err != nil {
			c.stdout, c.stderr = nil, nil
		}
		j.noteOpened(stdout, c.stdout)
		if stderr.path != stdout.path {
			j.noteOpened(stderr, c.stderr)
		}
	}()
	if c.stdin, err = openInput(j.info, j.node, acc); err != nil {
		return fmt.Errorf("standard input: %w", err)
	}
	if c.stdout, err = j.createOutput(stdout, acc); err != nil {
		return errors.Join(fmt.Errorf("output file: %w", err), c.stdin.Close())
	}
	c.stderr = c.stdout
	if stderr.path != stdout.path {
		if c.stderr, err = j.createOutput(stderr, acc); err != nil {
			return errors.Join(fmt.Errorf("error file: %w", err), c.stdin.Close(), c.stdout.Close())
		}
	}
	return nil
}

func (c *command) closeFiles() {
	_, _, _ = c.stdin.Close(), c.stdout.Close(), c.stderr.Close() // nothing of ours waits to be written
}

// explainExec says in words what the bare "no such file" of an exec cannot: that it is
// the script's interpreter that is missing.
func explainExec(err error, path string, script []byte) error {
	if len(script) > 0 && errors.Is(err, fs.ErrNotExist) {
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
