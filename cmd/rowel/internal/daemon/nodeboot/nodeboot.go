// Package nodeboot fits a compute node's agent into systemd's boot and shutdown, where its unit cannot. A unit can name only
// the mounts that are known in advance, and one that requires a mount is stopped by an unmount.
package nodeboot

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"github.com/hashicorp/go-hclog"
)

const (
	// bootedFile exists once an agent has got past the wait. Later agents may have jobs to adopt, and never wait.
	// The package writes it too, at an upgrade.
	bootedFile = "/run/rowel/booted"

	// optionalWait bounds the wait for mounts that the boot does not require, some of which are retried for days.
	optionalWait = 3 * time.Minute

	pollInterval = time.Second
	callTimeout  = 30 * time.Second
)

// Prepare returns when the node can take jobs, or with the error of ctx. If systemd does not answer, it warns and returns nil.
func Prepare(ctx context.Context, logger hclog.Logger) error {
	if _, err := os.Stat(bootedFile); err != nil {
		if err := awaitMounts(ctx, missingMounts, logger); err != nil {
			return err
		}
		if err := os.WriteFile(bootedFile, nil, 0o644); err != nil {
			logger.Warn("cannot record the boot, so the next start waits for mounts too", "error", err)
		}
	}
	go func() { // a busy systemd must not delay the first heartbeat
		if err := withSystemd(ctx, startShutdownUnit); err != nil && ctx.Err() == nil {
			logger.Warn("cannot start rowel-shutdown.service", "error", err)
		}
	}()
	return nil
}

// startShutdownUnit ignores the unit's ordering, which is meant for its stop. Otherwise one service or mount that hangs at
// boot would keep it from starting, and a shutdown would not end the jobs.
func startShutdownUnit(ctx context.Context, systemd *dbus.Conn) error {
	_, err := systemd.StartUnitContext(ctx, "rowel-shutdown.service", "ignore-dependencies", nil)
	return err
}

// mounts lists units that are not mounted.
type mounts struct {
	required []string // network file systems without nofail; a local one that fails ends the boot
	starting []string // any that systemd is still trying to mount
}

func awaitMounts(ctx context.Context, missing func(context.Context) (mounts, error), logger hclog.Logger) error {
	var logged []string
	for start := time.Now(); ; {
		m, err := missing(ctx)
		if err != nil && ctx.Err() == nil {
			logger.Warn("cannot wait for the mounts", "error", err)
		}
		if err != nil {
			return ctx.Err()
		}
		awaited := m.required
		if time.Since(start) < optionalWait {
			awaited = slices.Concat(m.required, m.starting)
		}
		awaited = slices.Compact(slices.Sorted(slices.Values(awaited)))
		if len(awaited) == 0 {
			if len(m.starting) > 0 {
				logger.Warn("taking jobs without mounts that are still starting", "units", m.starting)
			}
			return nil
		}
		if !slices.Equal(awaited, logged) {
			logger.Warn("waiting for mounts before taking jobs: mount a failed one, or give it nofail and run systemctl daemon-reload",
				"units", awaited)
			logged = awaited
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

func missingMounts(ctx context.Context) (m mounts, _ error) {
	err := withSystemd(ctx, func(ctx context.Context, systemd *dbus.Conn) error {
		requires, err := systemd.GetUnitPropertyContext(ctx, "remote-fs.target", "Requires")
		if err != nil {
			return fmt.Errorf("read remote-fs.target: %w", err)
		}
		required, _ := requires.Value.Value().([]string)
		units, err := systemd.ListUnitsByPatternsContext(ctx, nil, []string{"*.mount", "*.automount"})
		if err != nil {
			return fmt.Errorf("list the mounts: %w", err)
		}
		for _, unit := range units {
			isMounted := unit.ActiveState == "active" || unit.ActiveState == "reloading"
			if !isMounted && unit.LoadState == "loaded" && slices.Contains(required, unit.Name) { // not a masked one
				m.required = append(m.required, unit.Name)
			}
			if !isMounted && unit.JobType == "start" {
				m.starting = append(m.starting, unit.Name)
			}
		}
		return nil
	})
	return m, err
}

// withSystemd uses systemd's own socket, which works without a D-Bus daemon.
func withSystemd(ctx context.Context, call func(context.Context, *dbus.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	systemd, err := dbus.NewSystemdConnectionContext(ctx)
	if err != nil {
		return fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()
	return call(ctx, systemd)
}
