package shim

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// Processes that survive SIGKILL drain their node until they are gone. They outlast their shim, and maybe the agent, so each
// has a trace that the agent can follow: its cgroup, or else a note in the spool.

type survivorsNote struct {
	Boot      string
	Processes []procfs.Stat
}

func markSurvivors(report *core.JobReport, job string, count int) {
	report.Survivors = true
	noun := "processes"
	if count == 1 {
		noun = "process"
	}
	report.Drain = fmt.Sprintf("%d %s of job %s survived SIGKILL", count, noun, job)
}

// noteSurvivors makes a report drain the node, if there are any.
func (j *job) noteSurvivors(report *core.JobReport, survivors []procfs.Stat) {
	if len(survivors) == 0 || report.Drain != "" {
		return
	}
	markSurvivors(report, j.info.DisplayID(), len(survivors))
	if err := writeSurvivors(j.spool, j.attempt, survivors); err != nil {
		j.backlog.fail(err)
	}
}

func writeSurvivors(s *spool.Spool, attempt spool.Attempt, survivors []procfs.Stat) error {
	text, err := json.Marshal(survivorsNote{Boot: BootID(), Processes: survivors})
	if err != nil {
		return err
	}
	return s.WithRoom(func() error { return spool.Replace(filepath.Join(s.SurvivorsDir(), attempt.String()), text, 0o600) })
}

// ClearSurvivors kills the processes of finished jobs again, and removes the cgroups that no living shim holds. It returns
// an error while any is left. It reads /proc, which can block on such a process.
func ClearSurvivors(s *spool.Spool) error {
	err := sweepCgroups(s)
	notes, _ := os.ReadDir(s.SurvivorsDir())
	for _, entry := range notes {
		path := filepath.Join(s.SurvivorsDir(), entry.Name())
		if hasSurvivors(path) {
			err = errors.Join(err, fmt.Errorf("job %s still has processes", entry.Name()))
		} else if _, invalid := spool.ParseAttempt(entry.Name()); invalid == nil { // another file is being written
			_ = os.Remove(path) // otherwise it is read again
		}
	}
	return err
}

func hasSurvivors(path string) bool {
	var note survivorsNote
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &note) != nil || note.Boot != BootID() {
		return false
	}
	return slices.ContainsFunc(note.Processes, func(noted procfs.Stat) bool {
		if noted.Start == 0 { // it is known from its cgroup
			return false
		}
		now, err := procfs.Read(noted.PID)
		return err == nil && now.Start == noted.Start && now.Alive()
	})
}

func sweepCgroups(s *spool.Spool) error {
	host, err := cgroup.Open(s.Dir())
	if err != nil {
		return nil // jobs have none
	}
	listShims := sync.OnceValues(s.Shims) // after the cgroups, so that it has the shim of each
	return host.Sweep(func(name string) bool {
		living, err := listShims()
		return err != nil || slices.Contains(living, shimOfCgroup(name))
	})
}
