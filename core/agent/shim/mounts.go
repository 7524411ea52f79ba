package shim

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

// TryMounts creates and removes a namespace like those of jobs.
func TryMounts(mounts *wire.Mounts) error {
	plan := planMounts(mounts, 1)
	namespace, err := mountns.New(plan)
	if err == nil {
		err = namespace.Close()
	}
	return errors.Join(err, removeTree(plan.Store))
}

// planMounts names the store at random, because other users may be able to create files beside it.
func planMounts(mounts *wire.Mounts, id core.JobID) mountns.Plan {
	plan := mountns.Plan{
		Dirs: mounts.GetDirs(), Keep: mounts.GetKeep(),
		Store: filepath.Join(mounts.GetBaseDir(), fmt.Sprintf("rowel-private-%d-%s", id, rand.Text()[:tmpNameBytes])),
	}
	if mounts.GetImexChannels() > 1 {
		plan.IMEXMajor, plan.IMEXChannel = mounts.GetImexMajor(), core.DefaultIMEXChannel(id, mounts.GetImexChannels())
	}
	return plan
}

// makeMounts gives the job its mount namespace. After an error too, the caller must call removeMounts.
func (j *job) makeMounts(tmp string, acc account) error {
	plan := planMounts(j.order.GetMounts(), j.leaderID())
	plan.IMEXChannel = cmp.Or(j.info.PlacedBy().IMEXChannel, plan.IMEXChannel)
	if parent, err := filepath.EvalSymlinks(filepath.Dir(tmp)); err == nil { // as where /var/tmp leads to /tmp
		plan.Keep = append([]string{tmp, filepath.Join(parent, filepath.Base(tmp))}, plan.Keep...)
	}
	private := tmpdir.Private{Store: plan.Store}
	for _, dir := range plan.Dirs {
		private.Dirs = append(private.Dirs, dir.GetPath())
	}
	note := tmpdir.PrivateNote(j.spool.RecordPath(j.attempt))
	text, err := json.Marshal(private)
	if err == nil {
		err = j.spool.WithRoom(func() error { return os.WriteFile(note, text, 0o600) })
	}
	if err == nil {
		j.mounts, err = mountns.New(plan)
	}
	if err == nil {
		err = os.Chmod(note, 0o644) // only now, or another user could take the store's name
	}
	if err == nil && len(plan.Dirs) > 0 {
		err = j.serveOutput(acc)
	}
	if err != nil {
		return fmt.Errorf("private mounts: %w", err)
	}
	return nil
}

// serveOutput opens the output files of the job's tasks on the node.
func (j *job) serveOutput(acc account) error {
	err := j.spool.WithRoom(func() (err error) {
		j.outputs, err = localsock.ListenPublic(tmpdir.OutputSocket(j.spool.RecordPath(j.attempt)))
		return err
	})
	if err != nil {
		return err
	}
	go tmpdir.ServeOutput(j.outputs, j.info.Spec.UID, func(path string, flags int, mode uint32) (*os.File, error) {
		return userfs.Get(j.untilStopped(), path, func() (*os.File, error) { return openOutputAs(acc, path, flags, mode) })
	})
	return nil
}

func (j *job) removeMounts() {
	if j.outputs != nil {
		_ = j.outputs.Close()
	}
	mounts := j.mounts
	j.cleanUp(j.order.GetMounts().GetBaseDir(), func() error {
		if mounts != nil {
			_ = mounts.Close() // this unmounts what the job has mounted
		}
		return removePrivateDirs(j.spool, j.attempt)
	})
}

// removePrivateDirs removes the files of an attempt's private directories. Outside the job's namespace, the paths that
// it kept are empty mount points.
func removePrivateDirs(s *spool.Spool, attempt spool.Attempt) error {
	record := s.RecordPath(attempt)
	if store := tmpdir.ReadPrivate(record).Store; store != "" {
		if err := removeTree(store); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(tmpdir.OutputSocket(record)), os.RemoveAll(tmpdir.PrivateNote(record)))
}

// leaderID returns the ID that all components of a heterogeneous job share, or else the job's own.
func (j *job) leaderID() core.JobID {
	return cmp.Or(core.JobID(j.order.GetHetLeader()), j.info.HetLeader(), j.info.ID)
}

// checkWorkDir returns why the job cannot start in its directory. If a private directory hides that, the job starts in
// the private one, as in Slurm, and gets a warning.
func (j *job) checkWorkDir(c *command, acc account) (warning string, _ error) {
	acc.mounts = j.mounts
	directory := c.directory
	err := j.untilStopped().Do(directory, func() error {
		return acc.do(func() error { return acc.checkDirectory(directory) })
	})
	if err == nil || j.mounts == nil || errors.As(err, new(*userfs.HangError)) {
		return "", err
	}
	private, hidden := j.mounts.Hides(c.directory)
	if !hidden {
		return "", err
	}
	warning = fmt.Sprintf("working directory %q is hidden by the job's private %s: starting in %[2]s, which is deleted with the job",
		c.directory, private)
	c.directory = private
	return warning, nil
}
