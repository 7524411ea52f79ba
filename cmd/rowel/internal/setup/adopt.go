package setup

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// Adoption is what Adopt has done, or would do.
type Adoption struct {
	Version  uint64
	Diff     string   // of the shared settings
	Moved    []string // the keys that have left the file
	Kept     []string // the keys that could be shared, and stay in it
	Proposal string   // the blocks that would share those of a machine that is no controller

	Restarted, NeedsRestart bool
}

// Adopt has a member of a cluster follow the shared settings. A controller first adds its own to them.
func (m *Machine) Adopt(ctx context.Context, dryRun bool) (done Adoption, _ error) {
	if err := m.open(); err != nil {
		return done, err
	}
	if !m.config.TLS.Enabled() {
		return done, core.Errorf(core.Conflict, `shared settings require TLS, and %s has no tls block: "rowel init" sets up both`, m.configFile())
	}
	m.shares, m.Holder.Name = true, m.config.Name
	document, err := m.adoptDocument(ctx, &done, dryRun)
	if err != nil {
		return done, err
	}
	if done.Moved, err = m.follow(document); err != nil {
		return done, err
	}
	file, err := m.localFile()
	if err != nil {
		return done, err
	}
	done.Kept = file.Config.Shareable(m.daemons())
	if shared, err := config.ParseShared(sharedconf.SourceName, []byte(document)); err == nil && !m.hasData {
		done.Proposal = file.Additions(shared)
	}
	if len(done.Moved) == 0 && m.config.SharedSettings && m.daemonsFollow() {
		return done, nil
	}
	m.Changed = true
	if dryRun {
		return done, nil
	}
	return done, m.restartFollowing(ctx, file.Config, &done)
}

// daemonsFollow is false if an earlier run has saved the file, and a daemon has not been restarted since.
func (m *Machine) daemonsFollow() bool {
	return !slices.ContainsFunc([]config.Daemon{config.ControllerDaemon, config.AgentDaemon}, func(daemon config.Daemon) bool {
		return m.daemons()&daemon != 0 && !exists(sharedconf.Path(m.config, daemon))
	})
}

// adoptDocument returns the text that the machine is going to follow. On a controller, it publishes that.
func (m *Machine) adoptDocument(ctx context.Context, done *Adoption, dryRun bool) (string, error) {
	if !m.hasData {
		m.cluster = Cluster{Addresses: m.config.Agent.Controllers, RetryTimeout: startTimeout / 4}
		setup, err := m.ask(ctx)
		if err == nil && setup.GetSharedSettings() == nil {
			err = core.Errorf(core.Conflict, `the cluster has no shared settings yet: run "rowel config adopt" on a controller first`)
		}
		done.Version = setup.GetSharedSettings().GetVersion()
		return setup.GetSharedSettings().GetText(), err
	}
	c, err := m.contribute(ctx, nil)
	if err == nil && c.present.Version == 0 && m.config.JoinDir != "" {
		c, err = m.contributeWithImport(ctx)
	}
	if err != nil {
		return "", err
	}
	done.Version, done.Diff = c.present.Version, sharedconf.Diff(c.present.Version, c.present.Text, c.text)
	m.Changed = c.isNew()
	if dryRun {
		return c.text, sharedconf.Check(sharedconf.SourceName, c.text)
	}
	published, err := m.publish(ctx, c)
	done.Version = published.Version
	return c.text, err
}

// contributeWithImport is contribute with the files that "rowel init --from" has stored.
func (m *Machine) contributeWithImport(ctx context.Context) (contribution, error) {
	if err := m.open(); err != nil { // for a fresh draft
		return contribution{}, err
	}
	imported, err := readSettings(m.joinDir())
	if err != nil {
		return contribution{}, err
	}
	return m.contribute(ctx, imported)
}

// restartFollowing saves the file, and restarts the units that run.
func (m *Machine) restartFollowing(ctx context.Context, next *config.Config, done *Adoption) error {
	units := slices.DeleteFunc([]string{controllerUnit, agentUnit}, func(unit string) bool {
		return m.Services == nil || m.Services.Control(ctx, "is-active", unit) != nil
	})
	if err := m.writeConfig(m.draft.Bytes()); err != nil {
		return err
	}
	m.config = next
	if len(units) == 0 {
		done.NeedsRestart = true
		return nil
	}
	if err := m.Services.Control(ctx, append([]string{"restart", "--no-block"}, units...)...); err != nil {
		return err
	}
	done.Restarted = true
	if slices.Contains(units, controllerUnit) {
		if err := m.awaitSettings(ctx, config.ControllerDaemon, done.Version); err != nil {
			return err
		}
		if err := m.awaitController(ctx, ""); err != nil {
			return err
		}
	}
	if slices.Contains(units, agentUnit) {
		return m.awaitSettings(ctx, config.AgentDaemon, done.Version)
	}
	return nil
}
