package containerlink

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// ErrGone means that the keeper exited before it answered.
var ErrGone = errors.New("the container's keeper process has exited, perhaps because the job is out of memory")

// Lease is a task's use of a container. The keeper holds the container until all leases have ended.
type Lease struct {
	Reply
	conn       *net.UnixConn
	namespaces []*os.File
}

// Join sends a request and waits for the container. It takes over the connection.
func Join(conn *net.UnixConn, request Request, notes io.Writer) (*Lease, error) {
	l := &Lease{conn: conn}
	err := Send(conn, request)
	if err == nil {
		l.namespaces, err = l.await(notes)
	}
	if err != nil {
		_ = conn.Close()
		return nil, ErrGone
	}
	if l.Error != "" {
		err = errors.New(l.Error)
		l.Leave()
		return nil, err
	}
	return l, nil
}

func (l *Lease) await(notes io.Writer) ([]*os.File, error) {
	for {
		l.Reply = Reply{}
		files, err := Receive(l.conn, &l.Reply)
		if err != nil || l.Note == "" {
			return files, err
		}
		_, _ = io.WriteString(notes, l.Note) // the task can run without
	}
}

// NameKey returns the key of a named container's keeper.
func NameKey(name string) string { return Hash("name", name) }

// quickTimeout is how long a keeper that is stopped or stuck can delay the start of a step's other tasks.
const quickTimeout = time.Second

// StartQuickly starts a command in the named container that its environment asks for, if that is ready. Otherwise it
// returns no lease, and "rowel contain" must do it, which can wait, and print messages.
func StartQuickly(c spawn.Command) (pid int, l *Lease) {
	name, _, err := containerenv.ParseName(containerenv.Read(c.Env)[containerenv.Name])
	if err != nil {
		return 0, nil
	}
	conn, err := Dial(environ.Get(c.Env, "SLURM_TMPDIR"), NameKey(name))
	if err != nil {
		return 0, nil
	}
	_ = conn.SetDeadline(time.Now().Add(quickTimeout))
	if l, err = Join(conn, Request{Environment: c.Env, Dir: c.Dir, Quick: true}, io.Discard); err != nil {
		return 0, nil
	}
	_ = conn.SetDeadline(time.Time{})
	if pid, err = l.Start(c); err != nil {
		_ = conn.Close()
		return 0, nil
	}
	return pid, l
}

// Start starts a command in the container, once. It ignores the command's Path and Dir.
func (l *Lease) Start(c spawn.Command) (pid int, err error) {
	defer CloseAll(l.namespaces)
	replaced := map[string]bool{}
	for _, variable := range slices.Concat(l.Set, l.Unset, c.PIDVariables) {
		name, _, _ := strings.Cut(variable, "=")
		replaced[name] = true
	}
	c.Env = append(slices.DeleteFunc(slices.Clone(c.Env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return replaced[name]
	}), l.Set...)
	c.Namespaces, c.Filter, c.Dir = l.namespaces, l.Filter, l.Dir
	Locate(&c)
	return spawn.Start(&c)
}

// Locate makes a command look for its program in its PATH and then, as Slurm does, in its working directory.
func Locate(c *spawn.Command) {
	if c.Path = c.Args[0]; !strings.Contains(c.Path, "/") {
		for _, dir := range filepath.SplitList(environ.Get(c.Env, "PATH")) {
			c.Try = append(c.Try, filepath.Join(dir, c.Path))
		}
	}
}

// Leave ends the lease. A nil lease is none. It waits briefly, so that the next step finds the container not running.
func (l *Lease) Leave() {
	if l != nil {
		_ = l.conn.SetDeadline(time.Now().Add(quickTimeout))
		_ = l.Finish(context.Background(), io.Discard) // a keeper that is gone holds nothing
	}
}

// Finish ends the lease, and waits while the keeper saves or removes the container.
func (l *Lease) Finish(ctx context.Context, notes io.Writer) error {
	defer l.conn.Close()
	defer context.AfterFunc(ctx, func() { _ = l.conn.Close() })()
	err := Send(l.conn, Request{})
	if err == nil {
		_, err = l.await(notes)
	}
	if err != nil {
		return ErrGone
	}
	_, _ = io.Copy(io.Discard, l.conn) // a keeper with nothing left to hold closes it by exiting
	if l.Error != "" {
		return errors.New(l.Error)
	}
	return nil
}
