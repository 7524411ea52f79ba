package container

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// task is a request for a container, with its options parsed.
type task struct {
	containerlink.Request
	variables   map[string]string
	options     containerenv.Options
	tmp         string   // the job's temporary directory
	privateDirs []string // see agent.private_dirs
	name        string   // empty: the container ends with the step
	nameFlag    string
	mounts      []containerenv.Mount
	unshare     []string
	notes       io.Writer // the task's standard error; only the keeper sets it
}

func newTask(r containerlink.Request) (t *task, err error) {
	t = &task{Request: r, variables: variablesOf(r.Environment), options: containerenv.Read(r.Environment)}
	if t.tmp = t.variables["SLURM_TMPDIR"]; t.tmp == "" {
		return nil, errors.New("SLURM_TMPDIR is not set: containers run within jobs")
	}
	if record := t.variables[localsock.RecordVariable]; record != "" {
		t.privateDirs = tmpdir.ReadPrivate(record).Dirs
	}
	if name := t.options[containerenv.Name]; name != "" {
		if t.name, t.nameFlag, err = containerenv.ParseName(name); err != nil {
			return nil, err
		}
	}
	if t.mounts, err = containerenv.ParseMounts(t.options[Mounts]); err != nil {
		return nil, err
	}
	t.unshare, err = containerenv.ParseUnshare(t.options[containerenv.Unshare])
	return t, err
}

// tmpInside returns the path of the job's temporary directory in a container: /tmp, unless the job has a private one.
func (t *task) tmpInside() string {
	if slices.Contains(t.privateDirs, tmpdir.Shared) {
		return t.tmp
	}
	return tmpdir.Shared
}

// stepKey is the same for the tasks of a step on this node that have the same options.
func (t *task) stepKey() string {
	return containerlink.Hash(t.variables["SLURM_STEP_ID"], t.variables["SLURM_GTIDS"], fmt.Sprint(t.options))
}

// stepSize returns the number of those tasks.
func (t *task) stepSize() int { return 1 + strings.Count(t.variables["SLURM_GTIDS"], ",") }

// key names the container's socket.
func (t *task) key() string {
	if t.name != "" {
		return containerlink.NameKey(t.name)
	}
	return t.stepKey()
}

// enrootVariables are those with which a job overrides enroot.conf.
var enrootVariables = map[string]string{
	Home: "ENROOT_MOUNT_HOME", Root: "ENROOT_REMAP_ROOT", containerenv.Writable: "ENROOT_ROOTFS_WRITABLE",
}

// wants returns the value of a switch.
func (t *task) wants(option string, byDefault bool) bool {
	if on, given := containerenv.ParseSwitch(cmp.Or(t.options[option], t.variables[enrootVariables[option]])); given {
		return on
	}
	return byDefault
}

// onNode returns the absolute form of a path on the node.
func (t *task) onNode(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(t.Dir, path)
}
