package importcmd

import (
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/reconfigure"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
)

// SlurmConf returns the import with which a controller serves "scontrol reconfigure". running is the configuration
// that it started with, and current returns that of its file.
func SlurmConf(running *config.Config, current func() *config.Config, logger hclog.Logger) api.SlurmConf {
	return &reconfigure.Source{Running: running, Current: current, Logger: logger}
}
