package raftcmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/consensus"
)

func raftVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check a stopped controller's data directory for corruption",
		ArgsUsage: "DIR",
		Description: command.Manual(`Verifies the checksums of every page, log entry and snapshot, and replays the log,
which needs as much memory as the controller. Reports each corruption on standard error with its file and
offset. DIR is the controller's data_dir. The command is read-only, and locks out a controller while it runs.`,
			`rowel raft verify /var/lib/rowel
			rowel raft verify --json /mnt/backup/rowel`,
			"0 the data is intact", command.ExitUsage, exitCorrupt, exitLocked),
		Flags:  []cli.Flag{command.JSONFlag()},
		Action: raftVerify,
	}
}

// raftVerifyOutput is the JSON output of raft verify.
type raftVerifyOutput struct {
	Dir        string         `json:"dir"`         // directory of raft.db
	Whole      bool           `json:"whole"`       // the data is intact
	StoreBytes int64          `json:"store_bytes"` // size of raft.db
	Pages      int            `json:"pages"`       // used pages of raft.db
	FirstIndex uint64         `json:"first_index"` // first entry in the log; 0: the log is empty
	LastIndex  uint64         `json:"last_index"`  // last entry in the log
	Snapshots  int            `json:"snapshots"`   // number of snapshots verified
	StateIndex uint64         `json:"state_index"` // last entry replayed
	Quarantine *string        `json:"quarantine"`  // reason for the quarantine; null: not quarantined
	Diagnosis  *string        `json:"diagnosis"`   // cause of the quarantine, according to the replay
	Damage     []damageOutput `json:"damage"`      // corrupt locations
}

func raftVerify(c *cli.Context) error {
	offline, err := openOffline(c)
	if err != nil {
		return err
	}
	defer offline.Close()
	v, err := offline.Verify()
	if err != nil {
		return err
	}
	err = command.Printf(c, raftVerifyOutput{
		Dir: v.Dir, Whole: len(v.Damage) == 0, StoreBytes: v.StoreBytes, Pages: v.Pages, FirstIndex: v.FirstIndex,
		LastIndex: v.LastIndex,
		Snapshots: v.Snapshots, StateIndex: v.StateIndex,
		Quarantine: view.OrNull(v.Quarantine), Diagnosis: view.OrNull(v.Diagnosis), Damage: view.List(v.Damage, toDamageOutput),
	}, "%s", verificationText(v))
	if err != nil {
		return err
	}
	return corruptionError(v.Dir, v.Damage)
}

func verificationText(v consensus.Verification) string {
	log := "no entries"
	if v.FirstIndex > 0 {
		log = fmt.Sprintf("entries %d to %d", v.FirstIndex, v.LastIndex)
	}
	text := fmt.Sprintf("Verified %s in %d pages, and %d snapshots; replayed the state up to entry %d.\n",
		log, v.Pages, v.Snapshots, v.StateIndex)
	if v.Quarantine != "" {
		text += fmt.Sprintf("The replica is quarantined: %s; %s.\n", v.Quarantine, v.Diagnosis)
	}
	if len(v.Damage) == 0 {
		text += v.Dir + " is intact.\n"
	}
	return text
}
