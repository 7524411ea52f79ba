package setup

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
)

const (
	logindUnit     = "systemd-logind"
	systemdTimeout = 10 * time.Second
)

// unitProperties are the properties of a unit, by the names that "systemctl show" prints.
type unitProperties map[string]any

func (u unitProperties) list(name string) []string {
	values, _ := u[name].([]string)
	return values
}

// checkNode warns of a compute node's settings that make jobs fail.
func (m *Machine) checkNode(ctx context.Context) {
	if !m.has(Node) {
		return
	}
	units, err := readUnits(ctx, agentUnit, logindUnit)
	if err != nil {
		m.Warn(fmt.Sprintf("cannot check RequiresMountsFor and RemoveIPC: %v; see \"Compute nodes\" in docs/deployment.md", err))
		return
	}
	for _, warning := range nodeWarnings(os.DirFS("/"), units) {
		m.Warn(warning)
	}
}

// readUnits asks systemd for the properties of services, with their drop-ins applied.
func readUnits(ctx context.Context, services ...string) (map[string]unitProperties, error) {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	bus, err := dbus.NewWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	defer bus.Close()
	units := map[string]unitProperties{}
	for _, name := range services {
		if units[name], err = bus.GetUnitPropertiesContext(ctx, name+".service"); err != nil {
			return nil, fmt.Errorf("read unit %s: %w", name, err)
		}
	}
	return units, nil
}

func nodeWarnings(root fs.FS, units map[string]unitProperties) (warnings []string) {
	fstab, _ := fs.ReadFile(root, "etc/fstab") // a diskless node may have none
	var missing []string
	for _, dir := range networkMounts(string(fstab)) {
		if !requiresMount(units[agentUnit], dir) {
			missing = append(missing, quoteForUnit(dir))
		}
	}
	if len(missing) > 0 {
		warnings = append(warnings, fmt.Sprintf(mountsWarning, strings.Join(missing, " ")))
	}
	hasLogind := units[logindUnit]["LoadState"] == "loaded"
	if hasLogind && logindRemovesIPC(root) {
		warnings = append(warnings, removeIPCWarning)
	}
	return warnings
}

const mountsWarning = `rowel-agent.service does not require the network file systems %[1]s: if one fails to mount at boot, jobs start and fail.
Write these lines to /etc/systemd/system/rowel-agent.service.d/mounts.conf, and run "systemctl daemon-reload":
  [Unit]
  RequiresMountsFor=%[1]s`

const removeIPCWarning = `logind's RemoveIPC is not turned off: when a user logs out of this node, it deletes the shared memory and semaphores of their jobs.
Write these lines to /etc/systemd/logind.conf.d/rowel.conf, and run "systemctl restart systemd-logind":
  [Login]
  RemoveIPC=no`
