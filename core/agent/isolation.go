package agent

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
)

func (m *machine) mustIsolate() bool { return m.IsolateGPUs != nil && *m.IsolateGPUs }

// isolate decides whether jobs are kept from each other's GPUs. If they are not, it returns a warning or, where the
// configuration requires that, an error. owner is as in cgroup.Open.
func (m *machine) isolate(owner string, hasGroups bool) (lack string, _ error) {
	offersGPUs := m.capacity.Gres.Count(core.GresGPU) > 0
	awaitsFiles := slices.ContainsFunc(m.awaited, func(card gpu.GPU) bool { return len(card.Files) > 0 })
	if !m.mustIsolate() && !offersGPUs && !awaitsFiles {
		return "", nil
	}
	var obstacle error
	switch {
	case m.IsolateGPUs != nil && !*m.IsolateGPUs:
		obstacle = errors.New("agent.isolate_gpus is false")
	case !hasGroups:
		obstacle = errors.New("it requires cgroups")
	case !m.devices.CanIsolate():
		obstacle = errors.New("the device files of some GPUs were not detected")
	default:
		obstacle = m.tryDeviceFilter(owner)
	}
	switch {
	case obstacle == nil:
		m.isolated = true
		return "", nil
	case m.mustIsolate():
		return "", core.Errorf(core.Invalid, "agent.isolate_gpus cannot be enforced: %w", obstacle)
	case !offersGPUs:
		return "", nil
	}
	return fmt.Sprintf("a job can open other jobs' GPUs, since isolation is off: %v", obstacle), nil
}

func (m *machine) tryDeviceFilter(owner string) error {
	host, err := cgroup.Open(owner)
	if err == nil {
		err = host.TryLimits(cgroup.Limits{DeniedDevices: strings.Join(m.devices.Denied(nil), ",")})
	}
	if err != nil {
		return fmt.Errorf("it requires the devices cgroup: %w", err)
	}
	return nil
}
