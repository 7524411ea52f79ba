package daemoncmd

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/config"
)

func TestJobsAndConfigurationHaveTheSameContainerDefaults(t *testing.T) {
	if diff := cmp.Diff(containerenv.DefaultSettings(), containerSettings(config.Default().Containers)); diff != "" {
		t.Error(diff)
	}
}
