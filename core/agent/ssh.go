package agent

import (
	"context"
	"os"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// sshEnvFile is the path at which deploy/pam/rowel-ssh expects a session's variables.
const sshEnvFile = "/run/rowel-ssh/environment"

// SSHLogin is a user's attempt to log in to this node. Its methods require root, and their errors are for that user.
type SSHLogin struct {
	SpoolDir      string
	UID           uint32
	User          string
	Connection    string // as in SSH_CONNECTION; may be empty
	RequireSource bool   // refuse a user with several jobs, unless one of them opened the connection

	// RunningJobs lists the user's running jobs through the API at an address.
	RunningJobs func(ctx context.Context, address string) ([]*core.Job, error)
}

// Check returns nil if the user has a job that the session can join.
func (l SSHLogin) Check(ctx context.Context) error {
	_, err := l.login().Choose(ctx)
	return err
}

// Adopt makes the parent of this process part of the user's job, and leaves the job's variables for pam_env.
func (l SSHLogin) Adopt(ctx context.Context) error {
	parent, err := procfs.Read(os.Getppid())
	if err != nil {
		return err
	}
	variables, err := l.login().Adopt(ctx, parent)
	if err != nil {
		return err
	}
	return adopt.WriteEnvFile(ctx, sshEnvFile, parent, variables)
}

func (l SSHLogin) login() *adopt.Login {
	return &adopt.Login{
		Spool: spool.At(l.SpoolDir), UID: l.UID, User: l.User, Connection: l.Connection, RequireSource: l.RequireSource,
		ClusterJobs: func(ctx context.Context) ([]*core.Job, error) {
			return l.RunningJobs(ctx, "unix:"+localsock.InSpool(l.SpoolDir))
		},
	}
}
