package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	controllerUnit = "rowel-controller"
	agentUnit      = "rowel-agent"
	startTimeout   = time.Minute
)

// runsAgent is false for a controller that is also a login node: its own socket serves the users.
func (m *Machine) runsAgent() bool {
	return m.has(Node) || m.has(Login) && m.Holder.Role != pki.Controller
}

// start saves the draft and starts the units. It stops them before a change, so that none can keep an outdated configuration
// after an interruption. Jobs keep running.
func (m *Machine) start(ctx context.Context) error {
	text := m.draft.Bytes()
	next, err := m.parseDrafted()
	if err != nil {
		return err
	}
	var units []string
	if m.has(Controller) {
		if err := m.checkPortsFree(ctx, next); err != nil {
			return err
		}
		units = append(units, controllerUnit)
	}
	if m.runsAgent() && !m.holdsAgent {
		units = append(units, agentUnit)
	}
	if len(units) == 0 {
		return nil
	}
	losesKeys := len(next.Shareable(m.daemons())) < len(m.config.Shareable(m.daemons())) // even one that had its default
	if m.unread || losesKeys || len(m.config.Changes(next)) > 0 {
		if err := m.Services.Control(ctx, append([]string{"stop"}, units...)...); err != nil {
			return err
		}
		err = m.writeConfig(text)
	}
	if err == nil {
		err = m.rememberMerged(text)
	}
	m.config, m.unread = next, false
	m.hasData = m.hasData || m.has(Controller)
	started := m.Services.Control(ctx, append([]string{"enable", "--now", "--no-block"}, units...)...) // after an error too
	return cmp.Or(err, started)
}

// checkPortsFree tries the ports that a controller on this machine does not have yet.
func (m *Machine) checkPortsFree(ctx context.Context, next *config.Config) error {
	// An interrupted command may have started the controller, which has not created its data yet.
	hasPorts := m.hasData || m.Services.Control(ctx, "is-active", controllerUnit) == nil
	for address, before := range map[string]string{next.ListenAPI(): m.config.ListenAPI(), next.ListenRaft(): m.config.ListenRaft()} {
		if hasPorts && portOf(address) == portOf(before) {
			continue
		}
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return core.Errorf(core.Unavailable, `port %s is not free: %v; stop its program. Beside slurmctld, use "rowel init --port 7817"`,
				portOf(address), err)
		}
		_ = listener.Close()
	}
	return nil
}

// await repeats a check until it passes. Its error ends with the unit's log.
func (m *Machine) await(ctx context.Context, unit string, check func() error) error {
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(250 * time.Millisecond) {
		err := check()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || ctx.Err() != nil || m.Services.Control(ctx, "is-failed", unit) == nil {
			log := m.Services.Log(ctx, unit)
			return core.Errorf(core.Unavailable, "%s is not ready: %v\nRepair the cause, and repeat this command. The unit's log ends:\n%s", unit, err, log)
		}
	}
}

// local returns a client of this machine's controller.
func (m *Machine) local() (*client.Client, error) {
	return client.New([]string{"unix:" + filepath.Join(m.config.DataDir, controller.SocketName)})
}

// awaitController waits until the controller is ready and promoted. By then the others have probed its ports.
func (m *Machine) awaitController(ctx context.Context, remedy string) error {
	local, err := m.local()
	if err != nil {
		return err
	}
	defer local.Close()
	return m.await(ctx, controllerUnit, func() error {
		status, err := local.Status(ctx)
		promoted := slices.ContainsFunc(status.GetMembers(), func(s *wire.MemberStatus) bool {
			return s.GetName() == m.Holder.Name && (s.GetVoter() || s.GetRole() == "standby")
		})
		if err != nil || status.GetReady() == "ok" && promoted {
			return err
		}
		return fmt.Errorf("readiness %s, voter %t\n%s", status.GetReady(), promoted, strings.Join(append(status.GetWarnings(), remedy), "\n"))
	})
}

// awaitAgent waits until the agent runs a version of the shared settings and serves local users, and a node is registered.
func (m *Machine) awaitAgent(ctx context.Context, version uint64) error {
	if !m.runsAgent() {
		return nil
	}
	if err := m.awaitSettings(ctx, config.AgentDaemon, version); err != nil {
		return err
	}
	return m.await(ctx, agentUnit, func() error {
		if _, err := client.LocalAddress(); err != nil && m.config.Agent.Socket == "" {
			return err
		}
		setup, err := m.ask(ctx)
		if err != nil {
			return err
		}
		if m.has(Node) && !setup.GetConnected() {
			return fmt.Errorf("node %s has no connection to the leader", m.Holder.Name)
		}
		return m.Services.Control(ctx, "is-active", agentUnit)
	})
}
