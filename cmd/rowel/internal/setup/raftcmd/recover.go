package raftcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
)

func raftRecoverCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "recover from a permanently lost quorum",
		ArgsUsage: "DIR",
		Description: command.Manual(`Makes the stopped controller the only member of a new cluster, with the state in
DIR, its data_dir. Writes that only the lost controllers stored are lost, even if they were acknowledged. The
old data is kept beside the new. Other controllers can rejoin only with empty directories.
Refused while another member answers on its Raft port. Read docs/backup.md first.`,
			`rowel raft recover /var/lib/rowel --dry-run
			rowel raft recover /var/lib/rowel --accept-data-loss`,
			"0 recovered; with --dry-run, recovery is possible", "1 refused; the message gives the reason",
			command.ExitUsage, "65 the data needed for recovery is unreadable", exitLocked),
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be kept and lost, and change nothing"},
			&cli.BoolFlag{
				Name:  "accept-data-loss",
				Usage: "run the recovery; jobs stored only on the lost controllers are lost permanently",
			},
			command.JSONFlag(),
		},
		Action: func(c *cli.Context) error { return raftRecover(c, now()) },
	}
}

// raftRecoverOutput is the JSON output of raft recover.
type raftRecoverOutput struct {
	Dir            string                   `json:"dir"`                     // the recovered directory
	Done           bool                     `json:"done"`                    // false for a dry run
	Name           string                   `json:"name"`                    // controller name
	ServerID       string                   `json:"server_id"`               // Raft server ID before the recovery
	ClusterID      string                   `json:"cluster_id"`              // cluster ID before the recovery
	NewServerID    *string                  `json:"new_server_id"`           // server ID after the recovery
	NewClusterID   *string                  `json:"new_cluster_id"`          // cluster ID after the recovery
	Backup         *string                  `json:"backup"`                  // path of the old data
	LeftBehind     []configuredServerOutput `json:"left_behind"`             // other members, which must rejoin with empty directories
	StateIndex     uint64                   `json:"state_index"`             // last entry that is kept
	StateTerm      uint64                   `json:"state_term"`              // term of that entry
	StateAt        *time.Time               `json:"state_at"`                // time of the last kept command
	LastIndex      uint64                   `json:"last_index"`              // last entry in the log
	UnconfirmedMax uint64                   `json:"unconfirmed_entries_max"` // number of kept entries that may never have been acknowledged
	Damage         []damageOutput           `json:"damage"`                  // corrupt locations, which are discarded
}

func raftRecover(c *cli.Context, now time.Time) error {
	offline, err := openOffline(c)
	if err != nil {
		return err
	}
	defer offline.Close()
	r, err := offline.PlanRecovery(c.Context)
	if err != nil {
		return recoverError(err)
	}
	done := c.Bool("accept-data-loss") && !c.Bool("dry-run")
	if done {
		if r, err = offline.Recover(r, now); err != nil {
			return recoverError(err)
		}
	}
	err = command.Printf(c, toRaftRecoverOutput(r, done), "%s", recoveryText(r, done))
	if err != nil {
		return err
	}
	for _, d := range r.Damage {
		command.Warn(c.App.ErrWriter, "not kept: "+view.Printable(d.String()))
	}
	if !done && !c.Bool("dry-run") {
		return core.Errorf(core.Conflict, "nothing was changed: give --accept-data-loss to run the recovery")
	}
	return nil
}

func recoverError(err error) error {
	if errors.Is(err, consensus.ErrCorrupt) {
		return &command.ExitError{Code: core.ExitBadInput, Err: err}
	}
	return err
}

func toRaftRecoverOutput(r consensus.Recovery, done bool) raftRecoverOutput {
	return raftRecoverOutput{
		Dir: r.Dir, Done: done, Name: r.Name, ServerID: r.OldServer, ClusterID: r.OldID,
		NewServerID: view.OrNull(r.NewServer), NewClusterID: view.OrNull(r.NewID), Backup: view.OrNull(r.Backup),
		LeftBehind: view.List(r.LeftBehind, toConfiguredServer), StateIndex: r.StateIndex, StateTerm: r.StateTerm,
		StateAt:   view.TimeOrNull(r.StateAt),
		LastIndex: r.LastIndex, UnconfirmedMax: r.Unconfirmed, Damage: view.List(r.Damage, toDamageOutput),
	}
}

func recoveryText(r consensus.Recovery, done bool) string {
	var b strings.Builder
	fact := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-11s %s\n", name, view.Printable(fmt.Sprintf(format, args...)))
	}
	fact("Server", "%s of cluster %s", r.OldServer, r.OldID)
	fact("Kept", "the state as of entry %d of term %d, last changed %s", r.StateIndex, r.StateTerm, notation.Time(r.StateAt))
	if r.LastIndex > r.StateIndex {
		fact("Unreadable", "log entries %d to %d are discarded because at least one of them is corrupt", r.StateIndex+1,
			r.LastIndex)
	}
	if r.Unconfirmed > 0 {
		fact("Unconfirmed", "the last %d entries are kept, but may never have been acknowledged", r.Unconfirmed)
	}
	for _, s := range r.LeftBehind {
		fact("Left behind", "%s (%s) at %s: must join with an empty directory; entries that only it holds are lost",
			s.Name, s.Role(), s.Address)
	}
	if done {
		fact("New", "%s of cluster %s", r.NewServer, r.NewID)
		fact("Old data", "%s", r.Backup)
	}
	return b.String()
}
