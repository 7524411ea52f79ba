package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/stepgroup"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// keeperVariable makes Exec a keeper. Its value is the keeper's directory.
const keeperVariable = "ROWEL_CONTAINER_KEEPER"

// keeperConfig is what a keeper learns from the task that starts it.
type keeperConfig struct {
	Key, Tmp  string
	Name      string // empty: the container ends with its step
	StepName  string // JOB.STEP, by which other steps join a container without a name
	ImageName string
	Image     *imagestore.Image
	Layer     string // the directory of a layer that outlives the job; empty: none
	NewLayer  bool   // no job has used that yet
	KeepFile  string // keeps its image in the cache; empty: none
	Runtime   string
	Identity  identity
	Settings  containerenv.Settings
}

// keeper holds a container for the tasks of a job on one node.
type keeper struct {
	keeperConfig
	dir         string
	users       [2]*os.File // the user namespaces in which the user is themselves, and root
	exit        context.CancelFunc
	connections atomic.Int32
	changed     chan struct{}

	mu        sync.Mutex // guards all below; it is held while a container is being created
	root      *rootfs
	instances []*instance // the newest last
	steps     map[string]*step
	gpus      gpuCache
	nested    *os.File // see nestedUser; nil: not made yet
	used      bool     // a task has entered it
	draining  bool     // the job is ending
}

// pollInterval is how often a keeper without tasks looks whether their background processes have ended.
const pollInterval = 100 * time.Millisecond

// keep serves the container until it is no longer needed. At the end of a job that was not terminated, the shim kills it.
func keep(dir string) error {
	terminate := make(chan os.Signal, 1)
	signal.Notify(terminate, unix.SIGTERM) // the shim sends that to a keeper only when the job ends
	ctx, exit := context.WithCancel(context.Background())
	defer exit()
	k, listener, err := newKeeper(dir)
	if err != nil {
		return err
	}
	k.exit, k.root = exit, newRootfs(ctx, &k.keeperConfig, dir)
	alias := filepath.Join(containerlink.Dir(k.Tmp), containerlink.NameKey(k.StepName))
	aliased := k.Name == "" && os.Symlink(k.Key, alias) == nil // a container with that very name keeps it
	k.connections.Add(1)                                       // the first is already waiting
	go k.accept(ctx, listener)
	go k.watch(ctx, terminate)
	go k.Image.Renew(ctx)
	<-ctx.Done()
	if aliased {
		_ = os.Remove(alias) // a dangling one does no harm
	}
	_ = os.Remove(filepath.Join(containerlink.Dir(k.Tmp), k.Key)) // before another keeper can take its place
	_ = listener.Close()
	k.mu.Lock()
	for _, i := range k.instances {
		i.close()
	}
	if err := k.root.unmount(); err != nil {
		return err
	}
	if k.NewLayer && !k.used {
		err = errors.Join(os.RemoveAll(k.Layer), os.RemoveAll(k.KeepFile))
	}
	return errors.Join(err, os.RemoveAll(dir))
}

func newKeeper(dir string) (*keeper, *net.UnixListener, error) {
	procfs.CloseOnExec()
	stepgroup.LeaveStep() // a container can outlast the step that has started it
	unix.Umask(0o022)
	_, err := unix.Setsid()
	if err = errors.Join(err, os.WriteFile("/proc/self/comm", []byte(containerlink.KeeperName), 0)); err != nil {
		return nil, nil, err
	}
	k := &keeper{dir: dir, changed: make(chan struct{}, 1), steps: map[string]*step{}, gpus: gpuCache{}}
	text, err := os.ReadFile("keeper.json")
	if err == nil {
		err = json.Unmarshal(text, &k.keeperConfig)
	}
	if err != nil {
		return nil, nil, err
	}
	if k.Image.Root == "" {
		k.Image.File = os.NewFile(imageFD, k.ImageName)
	}
	k.users[0] = os.NewFile(userNamespaceFD, "user namespace")
	if k.users[1], err = os.Open("/proc/self/ns/user"); err != nil {
		return nil, nil, err
	}
	socket := os.NewFile(listenerFD, "socket")
	defer socket.Close()
	listener, err := net.FileListener(socket)
	if err != nil {
		return nil, nil, err
	}
	return k, listener.(*net.UnixListener), nil
}

func (k *keeper) accept(ctx context.Context, listener *net.UnixListener) {
	for first := true; ctx.Err() == nil; {
		conn, err := listener.AcceptUnix()
		if err != nil {
			time.Sleep(pollInterval) // such as without a free descriptor
			continue
		}
		if !first {
			k.connections.Add(1)
		}
		first = false
		go func() {
			waiting := k.serve(ctx, conn)
			k.connections.Add(-1)
			if !waiting {
				_ = conn.Close()
			}
			if k.settle() {
				chans.Notify(k.changed)
			}
			if waiting && ctx.Err() != nil {
				select {} // the exit closes it, so that the step ends after its container
			}
			_ = conn.Close()
		}()
	}
}

func (k *keeper) watch(ctx context.Context, terminate <-chan os.Signal) {
	for ctx.Err() == nil {
		var later <-chan time.Time
		if k.settle() {
			later = time.After(pollInterval)
		}
		select {
		case <-terminate:
			k.mu.Lock()
			k.draining = true
			k.mu.Unlock()
		case <-k.changed:
		case <-later:
		}
	}
}

// lateTaskTimeout is how long a step's container waits for tasks that have not asked for it, after the others have
// ended. Their task prolog may be slow, or may have failed.
const lateTaskTimeout = 5 * time.Minute

// settle ends the keeper if nothing needs it. It reports whether that can happen without further messages.
func (k *keeper) settle() (poll bool) {
	if k.connections.Load() > 0 {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.steps, func(_ string, s *step) bool {
		over := s.active == 0 && (k.draining || time.Since(s.idleSince) > lateTaskTimeout)
		if over {
			s.endScripts()
		}
		return over
	})
	switch {
	case k.connections.Load() > 0 || k.Name != "" && k.used && !k.draining:
		return false
	case len(k.steps) > 0 || slices.ContainsFunc(k.instances, (*instance).hasProcesses):
		return true
	}
	k.exit()
	return false
}

// serve answers a task, and returns when its lease has ended. waiting says that it waits for the connection to close.
func (k *keeper) serve(ctx context.Context, conn *net.UnixConn) (waiting bool) {
	var request containerlink.Request
	if _, err := containerlink.Receive(conn, &request); err != nil {
		return false
	}
	if request.Exit {
		return k.exitIfIdle() || containerlink.Send(conn, containerlink.Reply{Error: "it is running: end its steps first"}) == nil
	}
	connected, disconnect := context.WithCancel(ctx)
	left := make(chan bool, 1) // false: the task was killed
	go func() {
		defer disconnect()
		_, err := containerlink.Receive(conn, new(containerlink.Request))
		if left <- err == nil; err == nil {
			_, _ = conn.Read(make([]byte, 1))
		}
	}()
	t, err := newTask(request)
	var s *step
	var reply containerlink.Reply
	var namespaces []*os.File
	if err == nil {
		t.notes = noteWriter{conn}
		s, reply, namespaces, err = k.enter(connected, t)
	}
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		reply = containerlink.Reply{Error: err.Error()}
	}
	_ = containerlink.Send(conn, reply, namespaces...) // left tells of a task that is gone
	orderly := <-left
	if s == nil {
		return false
	}
	reply = containerlink.Reply{}
	if complete := k.leave(t, s, orderly); complete && t.options[containerenv.Save] != "" {
		if err := k.save(connected, t, s); err != nil {
			reply.Error = err.Error()
		}
	}
	return containerlink.Send(conn, reply) == nil
}

func (k *keeper) exitIfIdle() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	idle := k.find(func(i *instance) bool { return i.active > 0 || i.hasProcesses() }) == nil
	if idle {
		k.exit()
	}
	return idle
}

// noteWriter writes to a task's standard error.
type noteWriter struct{ conn *net.UnixConn }

func (w noteWriter) Write(text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}
	return len(text), containerlink.Send(w.conn, containerlink.Reply{Note: string(text)})
}

// save writes the container's root file system to the task's file.
func (k *keeper) save(ctx context.Context, t *task, s *step) error {
	k.mu.Lock()
	root := s.instance.plan.Path
	exclude := k.root.emptyMountPoints(root)
	k.mu.Unlock()
	for _, file := range k.Image.EnrootFiles() {
		if err := writeImageFile(root, file[0], []byte(file[1])); err != nil {
			return err
		}
	}
	path := t.onNode(t.options[containerenv.Save])
	if err := imagestore.Save(ctx, root, path, exclude...); err != nil {
		return err
	}
	fmt.Fprintf(t.notes, "rowel: saved the container to %s\n", path)
	return nil
}
