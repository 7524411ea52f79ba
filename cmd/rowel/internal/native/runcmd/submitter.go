package runcmd

import (
	"os"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/core"
)

// Submitter returns the user, host, directory, environment and limits of this process.
func Submitter() (batch.Submitter, error) {
	directory, err := os.Getwd()
	if err != nil {
		return batch.Submitter{}, core.Errorf(core.Invalid, "find the current directory: %w", err)
	}
	host, err := os.Hostname()
	if err != nil {
		return batch.Submitter{}, core.Errorf(core.Invalid, "find this machine's name: %w", err)
	}
	return batch.Submitter{
		User: jobflag.UserName(), UID: uint32(os.Getuid()), GID: uint32(os.Getgid()),
		Directory: directory, Host: host, Environment: os.Environ(), Limits: shellLimits(),
	}, nil
}
