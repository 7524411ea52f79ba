package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
)

const leaveTimeout = 15 * time.Second

// Reset undoes Init and Join on a machine of any role. It deletes nothing, and returns the directories to which it has
// moved the cluster's files.
func (m *Machine) Reset(ctx context.Context, killJobs bool) (kept []string, _ error) {
	if err := m.open(); err != nil {
		return nil, err
	}
	if err := m.resetAgent(ctx, killJobs); err != nil {
		return nil, err
	}
	m.leave(ctx)
	units := []string{controllerUnit, agentUnit, "rowel-backup.timer"}
	if err := m.Services.Control(ctx, append([]string{"disable", "--now"}, units...)...); err != nil {
		return nil, err
	}
	_ = m.Services.Control(ctx, append([]string{"reset-failed"}, units...)...) // it fails for a unit that is not loaded
	name := "reset-" + time.Now().UTC().Format("2006-01-02T150405Z")
	own := []string{tlsName, joinName, mergedName, checksDueName, namingDueName, configName} // last: it names the others
	for _, place := range []struct {
		dir   string
		names []string // nil: all
	}{{dir: m.config.Spool()}, {dir: m.config.DataDir}, {dir: m.etc(), names: own}} {
		former, err := m.moveAway(place.dir, name, place.names)
		if err != nil {
			return kept, &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("%w; repair that, and repeat", err)}
		}
		if former != "" {
			kept = append(kept, former)
		}
	}
	return slices.DeleteFunc(kept, func(dir string) bool { return !exists(dir) }), nil // the spool may be in data_dir
}

// resetAgent stops the agent and ends what is left of its jobs. If it refuses, the agent runs on.
func (m *Machine) resetAgent(ctx context.Context, killJobs bool) error {
	if !exists(filepath.Join(m.config.Spool(), "jobs")) {
		return nil
	}
	ran := m.Services.Control(ctx, "is-active", agentUnit) == nil
	if err := m.Services.Control(ctx, "stop", agentUnit); err != nil {
		return err
	}
	_, err := agent.Reset(m.config.Spool(), m.config.Agent.TmpDir, killJobs)
	if err != nil && ran {
		return errors.Join(err, m.Services.Control(ctx, "start", agentUnit))
	}
	return err
}

// leave removes a running controller from its cluster, so that it no longer counts for the quorum of the others.
func (m *Machine) leave(ctx context.Context) {
	if !m.hasData || len(m.config.Raft.Peers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	local, err := m.local()
	if err != nil {
		return
	}
	defer local.Close()
	members, _, err := local.Members(ctx, false)
	if err == nil && len(members) > 1 {
		err = local.RemoveMember(ctx, m.config.Name)
	}
	if err != nil {
		m.Warn(fmt.Sprintf("this controller may still be a member: %v; unless it joins again, run \"rowel member remove %s\" on another",
			err, m.config.Name))
	}
}

// moveAway moves entries of a directory, which may be a mount point, to former/NAME in it. It returns "" if there are none.
func (m *Machine) moveAway(dir, name string, names []string) (former string, _ error) {
	if names == nil {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for _, entry := range entries {
			if entry.Name() != recovery.FormerName && entry.Name() != "lost+found" {
				names = append(names, entry.Name())
			}
		}
	}
	for _, entry := range names {
		if _, err := os.Lstat(filepath.Join(dir, entry)); err != nil {
			continue
		}
		former = filepath.Join(dir, recovery.FormerName, name)
		if err := os.MkdirAll(former, 0o700); err != nil {
			return "", err
		}
		if err := m.Disk.Rename(filepath.Join(dir, entry), filepath.Join(former, entry)); err != nil {
			return "", err
		}
	}
	return former, nil
}
