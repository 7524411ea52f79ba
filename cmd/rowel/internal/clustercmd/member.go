package clustercmd

import (
	"context"
	"net"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core/api"
)

// memberAddOutput is the JSON output of member add.
type memberAddOutput struct {
	Member memberOutput `json:"member"`
}

// memberNameOutput is the JSON output of member promote, demote and remove.
type memberNameOutput struct {
	Server string `json:"server"` // as given on the command line
}

// memberTransferOutput is the JSON output of member transfer.
type memberTransferOutput struct {
	Leader string `json:"leader"` // new leader
}

// Member returns the command "rowel member".
func Member() *cli.Command {
	return &cli.Command{
		Name:     "member",
		Category: command.CategoryCluster,
		Usage:    "list the controllers, take them in, promote, demote and remove them",
		Subcommands: []*cli.Command{
			memberListCommand(),
			memberAddCommand(),
			memberChangeCommand(memberChange{
				name: "promote", usage: "give a controller a vote", done: "Promoted",
				paragraph: `A controller that was added gets a vote by itself once it is caught up and stable; this does it at once, and
is the only way for one that was demoted. It must answer and lack at most 250 entries of the log.`,
				call: (*api.Client).PromoteMember,
			}),
			memberChangeCommand(memberChange{
				name: "demote", usage: "take a controller's vote", done: "Demoted",
				paragraph: `The controller stays a member and holds what the others hold, and gets no vote again until it is promoted.
The leader hands leadership over first. Refused if too few of the other voters answer.`,
				call: (*api.Client).DemoteMember,
			}),
			memberChangeCommand(memberChange{
				name: "remove", usage: "take a controller out of the cluster", done: "Removed",
				paragraph: `The controller is told, if it can be reached, and takes no part any more; its data stays where it is. The
leader hands leadership over first. Refused if too few of the other voters answer.`,
				call: (*api.Client).RemoveMember,
			}),
			memberTransferCommand(),
		},
	}
}

func memberAddCommand() *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "take in the controller that waits at a Raft address",
		ArgsUsage: "HOST:PORT",
		Description: command.Manual(`Makes a running controller with an empty data directory, or one that was removed from this cluster, a
member without a vote; it gets one once it is caught up and has answered for raft.stabilization_time. A controller whose
raft.peers name a member needs no command: it joins by itself.`,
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
		return command.UsageErrorf("%s: %.80q is no Raft address: write HOST:PORT", command.Name(c), address)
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
		Description: command.Manual(m.paragraph+" SERVER is a name, an ID or a Raft address, as rowel member list shows them.",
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
		Usage:     "hand leadership to another controller",
		ArgsUsage: "[SERVER]",
		Description: command.Manual(`Hands leadership to a voter, to the one that holds most of the log if none is named, and ends when it leads.
Requests that come meanwhile wait a moment and are answered. SERVER is a name, an ID or a Raft address.`,
			`rowel member transfer
			rowel member transfer ctl-2`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			leader, err := client.TransferLeadership(c.Context, c.Args().First())
			if err != nil {
				return err
			}
			return command.Printf(c, memberTransferOutput{Leader: leader}, "%s leads now\n", leader)
		}),
	}
}
