package raftcmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/consensus"
)

func raftInspectCommand() *cli.Command {
	return &cli.Command{
		Name:      "inspect",
		Usage:     "show the Raft state in a stopped controller's data directory",
		ArgsUsage: "DIR",
		Description: command.Manual(`Prints the server's identity, Raft term and vote, latest membership, snapshots and
last log entries, which may be uncommitted. DIR is the controller's data_dir. The command is read-only, and
locks out a controller while it runs.`,
			`rowel raft inspect /var/lib/rowel
			rowel raft inspect /var/lib/rowel --from 4711 --entries 20 --json`,
			exitIntact, command.ExitUsage, exitCorrupt, exitLocked),
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "entries", Value: 5, Usage: "`N` maximum number of log entries to show (default: 5)"},
			&cli.Uint64Flag{Name: "from", Usage: "`INDEX` first log entry to show (default: show the last entries)"},
			command.JSONFlag(),
		},
		Action: raftInspect,
	}
}

func raftInspect(c *cli.Context) error {
	offline, err := openOffline(c)
	if err != nil {
		return err
	}
	defer offline.Close()
	found, err := offline.Inspect(consensus.Selection{Count: c.Uint64("entries"), From: c.Uint64("from")})
	if err != nil {
		return err
	}
	err = command.Printf(c, toRaftInspectOutput(found), "%s", inspectionText(found))
	if err != nil {
		return err
	}
	return corruptionError(found.Dir, found.Damage)
}

// raftInspectOutput is the JSON output of raft inspect.
type raftInspectOutput struct {
	Dir            string               `json:"dir"`                  // directory of raft.db
	StoreBytes     int64                `json:"store_bytes"`          // size of raft.db
	ServerID       *string              `json:"server_id"`            // Raft server ID; null: unreadable
	Name           *string              `json:"name"`                 // controller name
	ClusterID      *string              `json:"cluster_id"`           // ID of its cluster; null: not in a cluster
	Quarantine     *string              `json:"quarantine"`           // reason for the quarantine; null: not quarantined
	PendingCluster *string              `json:"pending_cluster"`      // ID of a cluster that it is prepared for, but has not joined
	InvitedAt      *uint64              `json:"invited_at"`           // log index at which it joined; null for a founding member
	Term           uint64               `json:"term"`                 // current Raft term
	VoteTerm       *uint64              `json:"vote_term"`            // term of its last vote; null: never voted
	Vote           *string              `json:"vote"`                 // Raft address of the candidate that it voted for
	FirstIndex     uint64               `json:"first_index"`          // first entry in the log
	LastIndex      uint64               `json:"last_index"`           // last entry in the log
	Configuration  *configurationOutput `json:"configuration"`        // latest Raft configuration; null: none
	Snapshots      []raftSnapshotOutput `json:"snapshots"`            // Raft snapshots, newest first
	Unfinished     []string             `json:"unfinished_snapshots"` // names of incomplete snapshots
	Entries        []raftEntryOutput    `json:"entries"`              // selected log entries
	Damage         []damageOutput       `json:"damage"`               // corrupt locations
}

// configurationOutput is the Raft configuration at a log index.
type configurationOutput struct {
	Index   uint64                   `json:"index"`   // log index of the configuration
	Servers []configuredServerOutput `json:"servers"` // members of the cluster
}

type configuredServerOutput struct {
	ServerID    string `json:"server_id"`    // Raft server ID
	Name        string `json:"name"`         // controller name
	RaftAddress string `json:"raft_address"` // host:port of Raft
	Voter       bool   `json:"voter"`        // it counts for the quorum
	Standby     bool   `json:"standby"`      // an operator demoted it
}

type raftSnapshotOutput struct {
	ID            string              `json:"id"`            // name of the snapshot
	Index         uint64              `json:"index"`         // last entry in it
	Term          uint64              `json:"term"`          // term of that entry
	Bytes         int64               `json:"bytes"`         // size
	WrittenAt     *time.Time          `json:"written_at"`    // time at which it was written
	StateAt       *time.Time          `json:"state_at"`      // time of the last command in it
	ClusterID     *string             `json:"cluster_id"`    // ID of its cluster
	Configuration configurationOutput `json:"configuration"` // Raft configuration in it
}

type raftEntryOutput struct {
	Index    uint64                   `json:"index"`    // log index
	Term     uint64                   `json:"term"`     // Raft term
	Type     string                   `json:"type"`     // command, checkpoint, noop, barrier or configuration
	At       *time.Time               `json:"at"`       // timestamp of the entry
	File     string                   `json:"file"`     // location in dir: raft.db, raft.wal for the newest entries, or log
	Bytes    int                      `json:"bytes"`    // size
	Offset   int64                    `json:"offset"`   // byte offset in the file; -1: unknown
	Commands []string                 `json:"commands"` // kinds of its commands, such as submit_jobs
	Servers  []configuredServerOutput `json:"servers"`  // members, in a configuration entry
}

func toRaftInspectOutput(i consensus.Inspection) raftInspectOutput {
	out := raftInspectOutput{
		Dir: i.Dir, StoreBytes: i.StoreBytes, ServerID: view.OrNull(i.ServerID), Name: view.OrNull(i.Name),
		ClusterID:  view.OrNull(i.ClusterID),
		Quarantine: view.OrNull(i.Quarantine), PendingCluster: view.OrNull(i.PendingCluster),
		InvitedAt: view.OrNull(i.InvitedAt),
		Term:      i.Term, VoteTerm: view.OrNull(i.VoteTerm), Vote: view.OrNull(i.Vote), FirstIndex: i.FirstIndex,
		LastIndex: i.LastIndex,
		Snapshots: []raftSnapshotOutput{}, Unfinished: append([]string{}, i.Unfinished...), Entries: []raftEntryOutput{},
		Damage: view.List(i.Damage, toDamageOutput),
	}
	if i.Configuration != nil {
		c := toConfigurationOutput(*i.Configuration)
		out.Configuration = &c
	}
	for _, s := range i.Snapshots {
		out.Snapshots = append(out.Snapshots, raftSnapshotOutput{
			ID: s.ID, Index: s.Index, Term: s.Term, Bytes: s.Bytes, WrittenAt: view.TimeOrNull(s.WrittenAt),
			StateAt:   view.TimeOrNull(s.StateAt),
			ClusterID: view.OrNull(s.ClusterID), Configuration: toConfigurationOutput(s.Configuration),
		})
	}
	for _, e := range i.Entries {
		out.Entries = append(out.Entries, raftEntryOutput{
			Index: e.Index, Term: e.Term, Type: e.Type, At: view.TimeOrNull(e.At), File: e.File, Bytes: e.Bytes,
			Offset:   e.Offset,
			Commands: append([]string{}, e.Commands...), Servers: view.List(e.Servers, toConfiguredServer),
		})
	}
	return out
}

func toConfigurationOutput(c consensus.Configuration) configurationOutput {
	return configurationOutput{Index: c.Index, Servers: view.List(c.Servers, toConfiguredServer)}
}

func toConfiguredServer(s consensus.Server) configuredServerOutput {
	return configuredServerOutput{ServerID: s.ID, Name: s.Name, RaftAddress: s.Address, Voter: s.Voter, Standby: s.Standby}
}

func inspectionText(i consensus.Inspection) string {
	var b strings.Builder
	fact := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-14s %s\n", name, view.Printable(fmt.Sprintf(format, args...)))
	}
	fact("Directory", "%s, raft.db has %d bytes", i.Dir, i.StoreBytes)
	fact("Server", "%s", i.ServerID)
	fact("Cluster", "%s", clusterText(i))
	if i.Quarantine != "" {
		fact("Quarantined", "%s", i.Quarantine)
	}
	fact("Term", "%d", i.Term)
	if i.VoteTerm > 0 {
		fact("Vote", "for %s in term %d", i.Vote, i.VoteTerm)
	}
	if i.FirstIndex > 0 {
		fact("Log", "entries %d to %d", i.FirstIndex, i.LastIndex)
	} else {
		fact("Log", "empty")
	}
	for _, s := range i.Snapshots {
		fact("Snapshot", "up to entry %d of term %d, %d bytes, written %s, members as of entry %d",
			s.Index, s.Term, s.Bytes, notation.Time(s.WrittenAt), s.Configuration.Index)
	}
	for _, name := range i.Unfinished {
		fact("Unfinished", "snapshot %s is unusable: a process ended while writing or removing it", name)
	}
	if i.Configuration != nil {
		fact("Members", "as of entry %d", i.Configuration.Index)
	}
	if i.Configuration != nil {
		b.WriteString(configuredText(i.Configuration.Servers))
	}
	return b.String() + entriesText(i.Entries)
}

func clusterText(i consensus.Inspection) string {
	switch {
	case i.ClusterID == "" && i.PendingCluster != "":
		return "none; prepared for " + i.PendingCluster
	case i.ClusterID == "":
		return "none"
	case i.InvitedAt > 0:
		return fmt.Sprintf("%s, joined as of entry %d", i.ClusterID, i.InvitedAt)
	}
	return i.ClusterID + ", founding member"
}

func configuredText(servers []consensus.Server) string {
	t := view.NewTable(view.Left("MEMBER"), view.Left("ROLE"), view.Left("RAFT"), view.Left("SERVER-ID"))
	for _, s := range servers {
		t.Add(s.Name, s.Role(), s.Address, s.ID)
	}
	return "\n" + t.Text(true)
}

func entriesText(entries []consensus.Entry) string {
	if len(entries) == 0 {
		return ""
	}
	t := view.NewTable(
		view.Right("INDEX"), view.Right("TERM"), view.Left("TYPE"), view.Left("TIME"), view.Right("BYTES"),
		view.Left("HOLDS"),
	)
	for _, e := range entries {
		t.Add(strconv.FormatUint(e.Index, 10), strconv.FormatUint(e.Term, 10), e.Type, notation.Time(e.At),
			strconv.Itoa(e.Bytes), entrySummary(e))
	}
	return "\n" + t.Text(true)
}

// entrySummary summarizes a log entry as its commands ("submit_jobs x12, cancel_jobs") or its members.
func entrySummary(e consensus.Entry) string {
	parts := view.List(e.Servers, func(s consensus.Server) string { return s.Name + " (" + s.Role() + ")" })
	count := map[string]int{}
	for _, cmd := range e.Commands {
		count[cmd]++
	}
	for _, cmd := range slices.Compact(slices.Sorted(slices.Values(e.Commands))) {
		if n := count[cmd]; n > 1 {
			cmd += " x" + strconv.Itoa(n)
		}
		parts = append(parts, cmd)
	}
	return strings.Join(parts, ", ")
}
