package clustercmd

import (
	"context"
	"net"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	api "github.com/rowelhq/rowel/core/api/client"
)

// memberAddOutput is the JSON output of member add.
type memberAddOutput struct {
	Member memberOutput `json:"member"` // the added controller
}

// memberNameOutput is the JSON output of member promote, member demote and member remove.
type memberNameOutput struct {
	Server string `json:"server"` // the controller, as given on the command line
}

// memberTransferOutput is the JSON output of member transfer.
type memberTransferOutput struct {
	Leader string `json:"leader"` // name of the new leader
}

// Member returns the command "rowel member".
func Member() *cli.Command {
	return &cli.Command{
		Name:     "member",
		Category: command.CategoryCluster,
		Usage:    "list, add, promote, demote and remove controllers",
		Subcommands: []*cli.Command{
			memberListCommand(),
			memberAddCommand(),
			memberChangeCommand(memberChange{
				name: "promote", usage: "make a controller a voter", done: "Promoted",
				paragraph: `Promotes a new non-voter without waiting for automatic promotion, or a demoted one.
It must be reachable and lag by at most 250 log entries.`,
				call: (*api.Client).PromoteMember,
			}),
			memberChangeCommand(memberChange{
				name: "demote", usage: "make a controller a non-voter", done: "Demoted",
				paragraph: `The controller keeps replicating, but has no vote until you promote it. A leader first
transfers leadership. Refused if the remaining voters would have no quorum.`,
				call: (*api.Client).DemoteMember,
			}),
			memberChangeCommand(memberChange{
				name: "remove", usage: "remove a controller from the cluster", done: "Removed",
				paragraph: `The controller stops serving and keeps its data. A leader first transfers leadership.
Refused if the remaining voters would have no quorum.`,
				call: (*api.Client).RemoveMember,
			}),
			memberTransferCommand(),
		},
	}
}

func memberAddCommand() *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "add a controller by its Raft address",
		ArgsUsage: "HOST:PORT",
		Description: command.Manual(`Adds a running controller as a non-voter. It must have an empty data directory, or
have been removed from this cluster. It becomes a voter once it has caught up and has been reachable for
raft.stabilization_time. A controller that lists a member in raft.peers joins without this command.`,
			"rowel member add ctl-4.example.org:6821",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: memberAdd,
	}
}

func memberAdd(c *cli.Context) error {
	address := c.Args().First()
	if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" {
		return command.UsageErrorf("%s: invalid Raft address %.80q: use HOST:PORT", command.Name(c), address)
	}
	return remote.Do(c, func(client *api.Client) error {
		member, err := client.AddMember(c.Context, address)
		if err != nil {
			return err
		}
		return command.Printf(c, memberAddOutput{Member: toMemberOutput(member)},
			"Added %s at %s as a %s\n", member.GetServerId(), member.GetRaftAddress(), member.GetRole())
	})
}

// memberChange describes a subcommand that changes the membership of one controller.
type memberChange struct {
	name, usage, paragraph, done string

	call func(*api.Client, context.Context, string) error
}

func memberChangeCommand(m memberChange) *cli.Command {
	return &cli.Command{
		Name:      m.name,
		Usage:     m.usage,
		ArgsUsage: "SERVER",
		Description: command.Manual(m.paragraph+"\nSERVER is a name, server ID or Raft address from rowel member list.",
			"rowel member "+m.name+" ctl-3", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			server := c.Args().First()
			if err := m.call(client, c.Context, server); err != nil {
				return err
			}
			return command.Printf(c, memberNameOutput{Server: server}, "%s %s\n", m.done, server)
		}),
	}
}

func memberTransferCommand() *cli.Command {
	return &cli.Command{
		Name:      "transfer",
		Usage:     "transfer leadership to another controller",
		ArgsUsage: "[SERVER]",
		Description: command.Manual(`Transfers leadership to the voter SERVER (default: the most up-to-date one), and
returns when it leads. Requests wait during the transfer. SERVER is a name, server ID or Raft address.`,
			`rowel member transfer
			rowel member transfer ctl-2`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			leader, err := client.TransferLeadership(c.Context, c.Args().First())
			if err != nil {
				return err
			}
			return command.Printf(c, memberTransferOutput{Leader: leader}, "%s is now the leader\n", leader)
		}),
	}
}
