package shim

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/owner"
)

// nodeError marks a launch error that no request can cause and that other jobs would meet too.
type nodeError struct{ error }

func (e nodeError) Unwrap() error { return e.error }

// lookupError is a nodeError of the name service. The leader can tell whether it reaches beyond the node.
type lookupError struct{ error }

func (e lookupError) Unwrap() error { return nodeError(e) }

// NodeFault returns the report of an attempt that a node could not launch. The node is drained and
// the job requeued.
func NodeFault(node string, err error) core.JobReport {
	report := prologFailure(err)
	report.FaultyNode = node
	return report
}

// launchFailure returns the report of an attempt that did not start. An error that is not marked as the
// node's is the job's, so that a user's mistake cannot drain nodes.
func (j *job) launchFailure(err error) core.JobReport {
	if hang, hangs := errors.AsType[*userfs.HangError](err); hangs && chans.Closed(j.stopping) {
		report := *j.stopped // nothing changes it any more
		report.Message = strings.TrimPrefix(report.Message+"; ", "; ") + "its launch was still waiting for " + hang.Path
		return report
	}
	if changed, hasChanged := errors.AsType[*owner.ChangedError](err); hasChanged {
		changed.Node = j.node
		return core.JobReport{State: core.JobBootFail, Reason: owner.ReasonChanged, Message: changed.Error(), Unstarted: true}
	}
	if errors.As(err, new(nodeError)) {
		report := NodeFault(j.node, err)
		report.UnknownUser = errors.As(err, new(lookupError))
		return report
	}
	return core.JobReport{
		State: core.JobFailed, Reason: core.ReasonJobLaunchFailure, Message: err.Error(),
		UnknownUser: errors.As(err, new(user.UnknownUserIdError)),
	}
}

// blameStart finds out whether the node is why a command did not start. The error alone does not tell:
// the job's own limits or interpreter cause the same ones. The job's limits must be undone by now.
func (j *job) blameStart(c command, err error) error {
	if errors.As(err, new(*userfs.HangError)) {
		return err
	}
	var mount unix.Statfs_t
	if len(j.payload.Script) > 0 && unix.Statfs(filepath.Dir(c.path), &mount) == nil && mount.Flags&unix.ST_NOEXEC != 0 {
		return nodeError{fmt.Errorf("%w: the spool is mounted noexec", err)}
	}
	// This start gets as far as exec, and fails there, if the node can fork into the cgroup.
	c.path, c.argv, c.environment, c.directory, c.credential = os.DevNull+"/probe", []string{"probe"}, nil, "/", nil
	probe := c.toSpawn()
	probe.Files = nil
	if _, probed := j.members.tree.start(probe); probed != nil && !errors.Is(probed, unix.ENOTDIR) {
		return nodeError{fmt.Errorf("cannot start processes: %w", bareError(probed))}
	}
	return err
}
