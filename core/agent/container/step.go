package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
)

// step is the tasks of a step in a keeper's container.
type step struct {
	instance *instance
	asRoot   bool
	driver   bool // see wantsDriver
	dir      string
	image    map[string]string // the variables of the image and its entry point
	scripts  []int             // the PIDs of those that set them
	err      error             // why the tasks cannot run

	missing, active int // tasks that have not asked yet; that hold a lease
	idleSince       time.Time
}

// errSlow refuses a quick request.
var errSlow = errors.New("the container is not ready")

// enter admits a task. If it returns a step, even with an error, the caller must call leave.
func (k *keeper) enter(ctx context.Context, t *task) (s *step, reply containerlink.Reply, namespaces []*os.File, err error) {
	if !t.Quick {
		k.mu.Lock()
	} else if t.options[containerenv.Save] != "" || !k.mu.TryLock() {
		return nil, reply, nil, errSlow
	}
	defer k.mu.Unlock()
	if t.Quick && !k.used {
		return nil, reply, nil, errSlow
	}
	if !k.used { // only the keeper's exit ends a request that a corrupt image has blocked in FUSE
		defer context.AfterFunc(ctx, k.exit)()
	}
	if s = k.steps[t.stepKey()]; s == nil {
		s = &step{missing: t.stepSize()}
		s.err = k.prepare(ctx, t, s)
	}
	if err = s.err; err == nil {
		reply, err = k.replyTo(t, s)
	}
	if err == nil {
		namespaces, err = k.namespacesOf(s)
	}
	if err != nil && (t.Quick || ctx.Err() != nil) {
		if k.steps[t.stepKey()] == nil {
			s.endScripts()
		}
		return nil, reply, nil, err
	}
	k.steps[t.stepKey()] = s
	s.missing--
	s.active++
	if s.err == nil {
		s.instance.active++
	}
	if err != nil {
		return s, reply, nil, err
	}
	k.used = true
	return s, reply, namespaces, nil
}

// leave notes the end of a lease. It reports whether all tasks of the step have now run in the container.
func (k *keeper) leave(t *task, s *step, orderly bool) (complete bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s.err == nil && s.active == 1 && k.root.overwritten() {
		fmt.Fprintf(t.notes, "rowel: container image %s: %v\n", k.ImageName, errOverwritten)
	}
	s.active--
	s.idleSince = time.Now()
	if s.err == nil {
		s.instance.active--
	}
	if s.active > 0 || s.missing > 0 && orderly {
		return false
	}
	delete(k.steps, t.stepKey())
	s.endScripts()
	return s.err == nil && s.missing <= 0 && orderly
}

// namespacesOf returns what a step's tasks enter, in order.
func (k *keeper) namespacesOf(s *step) ([]*os.File, error) {
	switch {
	case s.asRoot:
		return append([]*os.File{k.users[1]}, s.instance.namespaces...), nil
	case !k.root.hasFUSELayer():
		return append([]*os.File{k.users[0]}, s.instance.namespaces...), nil
	}
	nested, err := k.nestedUser() // fuse-overlayfs serves no process above its own user namespace
	return slices.Concat(k.users[1:], s.instance.namespaces, []*os.File{nested}), err
}

// nestedUser returns a user namespace below the keeper's in which the user has their own IDs.
func (k *keeper) nestedUser() (*os.File, error) {
	if k.nested != nil {
		return k.nested, nil
	}
	holder := exec.Command("/bin/sh", "-c", "read -r done")
	holder.SysProcAttr = userNamespace(k.Identity.UID, k.Identity.GID)
	input, err := holder.StdinPipe()
	if err == nil {
		err = holder.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("create a user namespace: %w", err)
	}
	defer func() { _, _ = input.Close(), holder.Wait() }()
	k.nested, err = os.Open(fmt.Sprintf("/proc/%d/ns/user", holder.Process.Pid))
	return k.nested, err
}

// prepare finds or creates the container of a step's first task, and runs the entry point.
func (k *keeper) prepare(ctx context.Context, t *task, s *step) error {
	if t.nameFlag == "create" && k.used {
		return exists(t.name)
	}
	root, err := k.root.open(ctx, t)
	if err != nil {
		return fmt.Errorf("container image %s: %w", k.ImageName, err)
	}
	s.image = k.root.config.variables(t.variables)
	s.driver = wantsDriver(t.variables, s.image)
	s.dir = path.Join("/", cmp.Or(t.options[Workdir], k.root.config.workdir))
	// The user was always root under runc, which could not do otherwise when it started the tasks itself.
	s.asRoot = t.wants(Root, *cmp.Or(k.Settings.RemapRoot, new(filepath.Base(k.Runtime) == "runc")))
	want, err := k.planOf(t, s, root)
	if err != nil {
		return err
	}
	if s.instance, err = k.instanceFor(ctx, t, s, want); err != nil {
		return err
	}
	if err := k.runImageScripts(ctx, t, s); err != nil {
		return err
	}
	if !s.instance.hasDir(s.dir) {
		return fmt.Errorf("working directory %s is not a directory in the container: check --container-workdir and --container-mounts", s.dir)
	}
	if s.instance.active == 0 {
		s.instance.asRoot, s.instance.options = s.asRoot, t.options
	}
	return nil
}

// maxInstances bounds the idle instances that a keeper holds for later steps.
const maxInstances = 8

// instanceFor returns the instance that is running, as Pyxis does, or else one with the given plan.
func (k *keeper) instanceFor(ctx context.Context, t *task, s *step, want *plan) (*instance, error) {
	key := want.key()
	same := k.find(func(i *instance) bool { return i.key == key && i.active == 0 })
	if t.nameFlag != "no_exec" {
		running := k.find(func(i *instance) bool { return i.key == key && i.active > 0 })
		if running == nil {
			running = k.find(func(i *instance) bool { return i.active > 0 })
		}
		if running == nil && (same == nil || t.nameFlag == "exec") {
			running = k.find((*instance).hasProcesses)
		}
		if running != nil {
			s.asRoot = t.wants(Root, running.asRoot)
			return running, checkJoin(t, running, want)
		}
	}
	switch {
	case t.nameFlag == "exec":
		return nil, notRunning(t.name)
	case same != nil:
		return same, nil
	case t.Quick:
		return nil, errSlow
	}
	if len(k.instances) >= maxInstances {
		if at := slices.IndexFunc(k.instances, k.isUnused); at >= 0 {
			k.instances[at].close()
			k.instances = slices.Delete(k.instances, at, at+1)
		}
	}
	created, err := k.createInstance(ctx, t, want)
	if err != nil {
		return nil, err
	}
	created.key = key
	k.instances = append(k.instances, created)
	return created, nil
}

func (k *keeper) find(match func(*instance) bool) *instance {
	for _, i := range slices.Backward(k.instances) {
		if match(i) {
			return i
		}
	}
	return nil
}

func (k *keeper) isUnused(i *instance) bool {
	for _, s := range k.steps {
		if s.instance == i {
			return false
		}
	}
	return !i.hasProcesses()
}

// checkJoin tells a task which of its options a running container does not follow.
func checkJoin(t *task, running *instance, want *plan) error {
	for _, name := range t.unshare {
		if !slices.Contains(running.plan.Unshare, name) {
			return fmt.Errorf("container %q is running without its own %s namespace: add :no_exec to its name", t.name, name)
		}
	}
	if running.key == want.key() {
		return nil
	}
	for _, o := range [][2]string{
		{Mounts, "--container-mounts"}, {Home, "--[no-]container-mount-home"}, {containerenv.Writable, "--container-writable/readonly"},
	} {
		given := t.options[o[0]]
		if given == "" || given == running.options[o[0]] || o[0] == Home && want.home == running.plan.home ||
			o[0] == containerenv.Writable && want.Writable == running.plan.Writable {
			continue
		}
		if t.Quick {
			return errSlow
		}
		fmt.Fprintf(t.notes, "rowel: ignoring %s: container %q is running; add :no_exec to its name to apply it\n", o[1], t.name)
	}
	return nil
}
