package clustercmd

import (
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// memberListOutput is the JSON output of member list.
type memberListOutput struct {
	Members []memberOutput `json:"members"` // all controllers: the leader first, then by name
	At      *time.Time     `json:"at"`      // server time, the reference for last_contact
}

// memberOutput describes one controller. Only the leader reports last contact and replication progress.
type memberOutput struct {
	ServerID    string     `json:"server_id"`    // Raft server ID
	Name        string     `json:"name"`         // controller name
	RaftAddress string     `json:"raft_address"` // host:port of Raft
	APIAddress  string     `json:"api_address"`  // host:port of the API; empty: not known yet
	Voter       bool       `json:"voter"`        // it counts for the quorum
	Leader      bool       `json:"leader"`       // it is the leader
	Role        string     `json:"role"`         // leader, voter, non-voter or standby
	Version     *string    `json:"version"`      // Rowel version; null: not known yet
	Health      string     `json:"health"`       // ok, catching-up, unreachable, unstable, low-disk or no-history; unknown unless the leader responded
	LastContact *time.Time `json:"last_contact"` // its last reply to the leader; null unless the leader responded
	MatchIndex  *uint64    `json:"match_index"`  // last log entry known to be on its disk; null unless the leader responded
	Lag         *uint64    `json:"lag"`          // number of log entries that it lacks; null unless the leader responded
}

// healthUnknown is the health of every member in a response from a non-leader.
const healthUnknown = "unknown"

func toMemberOutput(m *wire.MemberStatus) memberOutput {
	out := memberOutput{
		ServerID: m.GetServerId(), Name: m.GetName(), RaftAddress: m.GetRaftAddress(), APIAddress: m.GetApiAddress(),
		Voter: m.GetVoter(), Leader: m.GetLeader(), Role: m.GetRole(), Version: view.OrNull(m.GetVersion()),
		Health: m.GetHealth(), LastContact: view.ProtoTime(m.GetLastContact()),
	}
	if out.Health != healthUnknown {
		out.MatchIndex, out.Lag = new(m.GetMatchIndex()), new(m.GetLag())
	}
	return out
}

func memberListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list controllers with their role, health and replication lag",
		Description: command.Manual(`CONTACT is the time since a controller last replied to the leader, MATCH the last
log entry known to be on its disk, and LAG the number of entries that it lacks. A voter counts for the quorum. A
non-voter is promoted automatically once it has caught up and is stable. A demoted one is not, and has the role standby.
Without a leader, use --stale on a controller's machine.`,
			`rowel member list
			rowel member list --stale`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			members, at, err := client.Members(c.Context, c.Bool("stale"))
			if err != nil {
				return err
			}
			return writeMembers(c, members, at)
		}),
	}
}

func writeMembers(c *cli.Context, members []*wire.MemberStatus, at time.Time) error {
	t := view.NewTable(
		view.Left("NAME"), view.Left("ROLE"), view.Left("HEALTH"), view.Right("CONTACT"), view.Right("MATCH"),
		view.Right("LAG"),
		view.Left("VERSION"), view.Left("RAFT"), view.Left("API"), view.Left("SERVER-ID"),
	)
	for _, m := range members {
		contact, match, lag := "never", strconv.FormatUint(m.GetMatchIndex(), 10), strconv.FormatUint(m.GetLag(), 10)
		switch {
		case m.GetHealth() == healthUnknown:
			contact, match, lag = "-", "-", "-"
		case m.GetLastContact() != nil:
			contact = agoText(at.Sub(m.GetLastContact().AsTime()))
		}
		t.Add(m.GetName(), m.GetRole(), m.GetHealth(), contact, match, lag,
			m.GetVersion(), m.GetRaftAddress(), m.GetApiAddress(), m.GetServerId())
	}
	return command.PrintTable(c, memberListOutput{Members: view.List(members, toMemberOutput), At: view.TimeOrNull(at)}, t)
}

// agoText formats an age, rounded to milliseconds below one second and to seconds otherwise.
func agoText(d time.Duration) string {
	d = max(d, 0)
	if d < time.Second {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
