package setup

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

const logindUnit = "systemd-logind"

// UnitProperties are the properties of a unit, by the names that "systemctl show" prints.
type UnitProperties map[string]any

func (u UnitProperties) list(name string) []string {
	values, _ := u[name].([]string)
	return values
}

// checkNode warns of a compute node's settings that make jobs fail.
func (m *Machine) checkNode(ctx context.Context) {
	if !m.has(Node) {
		return
	}
	units, err := m.Services.Properties(ctx, agentUnit, logindUnit)
	if err != nil {
		m.Warn(fmt.Sprintf("cannot check RequiresMountsFor and RemoveIPC: %v; see \"Compute nodes\" in docs/deployment.md", err))
		return
	}
	for _, warning := range nodeWarnings(os.DirFS(m.Root), units) {
		m.Warn(warning)
	}
}

func nodeWarnings(root fs.FS, units map[string]UnitProperties) (warnings []string) {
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
