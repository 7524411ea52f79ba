package daemoncmd

import (
	"context"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
)

// agentSocket returns the configured socket for local users, without credentials.
func agentSocket(c *config.Config, logger hclog.Logger) api.AgentSocket {
	socket := api.AgentSocket{
		Node: c.Name, Controllers: c.Agent.Controllers, Logger: logger.Named("socket"),
		Path: c.Agent.Socket, JobsOnly: c.Agent.Socket == config.NoSocket,
		Supervised: os.Getenv("RUNTIME_DIRECTORY") != "", // set by systemd
	}
	if !c.Agent.LoginOnly {
		socket.Spool = c.Spool()
	}
	return socket
}

// startSocket returns socket.Start with an exit code for its error.
func startSocket(socket api.AgentSocket) func() (func(), error) {
	return func() (func(), error) {
		stop, err := socket.Start()
		if err != nil {
			return nil, agentError(err)
		}
		return stop, nil
	}
}

// serveLoginNode serves the socket until ctx is done. The node does not register, so it is never scheduled.
func serveLoginNode(ctx context.Context, socket api.AgentSocket, shared agent.SharedSettings) error {
	stop, err := startSocket(socket)()
	if err != nil {
		return err
	}
	defer stop()
	if shared != nil {
		shared.Started()
	}
	<-ctx.Done()
	return nil
}
