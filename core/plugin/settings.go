package plugin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// maxConfigError is the longest text that is taken from a guest which refuses its configuration.
const maxConfigError = 4 << 10

// Settings is what an operator gives a plugin when it is put to work.
type Settings struct {
	Config json.RawMessage // by the manifest's schema; empty: {}
	Grants []string        // by name; default none

	OnFailure string // replaces the manifest's; empty: it does not
}

// OnFailure returns what follows a failed call: the setting, or else the manifest's choice.
func (p *Plugin) OnFailure() string {
	if chosen := p.onFailure.Load(); chosen != nil && *chosen != "" {
		return *chosen
	}
	return p.manifest.OnFailure
}

// Configure puts the plugin to work with these settings, which every later instance gets as
// well. It judges the configuration by the schema, refuses unless the grants include those that the
// manifest asks for, then starts an instance and lets the guest take the configuration. After
// any error the plugin goes on as it was. A plugin that is never configured has the zero
// Settings.
func (p *Plugin) Configure(ctx context.Context, settings Settings) error {
	if err := p.configure(ctx, settings); err != nil {
		return fmt.Errorf("configure plugin %s %s: %w", p.manifest.Name, p.manifest.Version, err)
	}
	return nil
}

// Takes returns why Configure would refuse these settings as they are, or nil. The guest is
// not asked: what it is granted may be on another machine.
func (p *Plugin) Takes(settings Settings) error {
	if _, err := p.validateSettings(settings); err != nil {
		return fmt.Errorf("configure plugin %s %s: %w", p.manifest.Name, p.manifest.Version, err)
	}
	return nil
}

// validateSettings returns the settings with the configuration as the schema completes it.
func (p *Plugin) validateSettings(settings Settings) (Settings, error) {
	config, err := p.validateConfig(settings.Config)
	if err != nil {
		return Settings{}, err
	}
	if err := p.validateExtraGrants(settings.Grants); err != nil {
		return Settings{}, err
	}
	settings = Settings{Config: config, Grants: slices.Clone(settings.Grants), OnFailure: settings.OnFailure}
	return settings, checkRequestedGrants(p.manifest, settings)
}

func (p *Plugin) configure(ctx context.Context, settings Settings) error {
	settings, err := p.validateSettings(settings)
	if err != nil {
		return err
	}
	if err := p.acquire(ctx); err != nil {
		return err
	}
	defer p.release()
	if p.direct != nil {
		if err := p.direct.setUp(settings.Config); err != nil {
			return err
		}
	}
	before := p.settings
	p.discard(ctx) // what it may read is decided when an instance starts
	p.settings = settings
	if err := p.withInstance(ctx, func(context.Context, *instance) error { return nil }); err != nil {
		p.settings = before
		return err
	}
	p.onFailure.Store(&settings.OnFailure)
	return nil
}

// Settings returns what the plugin was put to work with. It waits for a call that runs, or
// for ctx.
func (p *Plugin) Settings(ctx context.Context) (Settings, error) {
	if err := p.acquire(ctx); err != nil {
		return Settings{}, err
	}
	defer p.release()
	return p.settings, nil
}

// checkRequestedGrants names the first grant that a plugin asks for and is not given.
func checkRequestedGrants(m abi.Manifest, s Settings) error {
	for _, asked := range m.Grants {
		if !slices.Contains(s.Grants, asked) {
			return fmt.Errorf("it requests the grant %q, which was not given", asked)
		}
	}
	return nil
}

// configureInstance gives an instance the plugin's configuration, once. A guest that takes none
// is not asked.
func (p *Plugin) configureInstance(ctx context.Context, i *instance) error {
	if err := checkRequestedGrants(p.manifest, p.settings); err != nil {
		return &Fault{FaultConfig, err}
	}
	if p.schema == nil || i.configured {
		return nil
	}
	config := p.settings.Config
	if config == nil {
		var err error
		if config, err = p.validateConfig(nil); err != nil {
			return &Fault{FaultConfig, err}
		}
	}
	if i.configure == nil {
		return &Fault{FaultStart, fmt.Errorf("it has a configuration schema and exports no function %s", abi.ExportConfigure)}
	}
	if err := i.writeBytes(ctx, config); err != nil {
		return err
	}
	response, err := i.call(ctx, i.configure, maxConfigError, uint64(len(config)))
	if err != nil {
		return err
	}
	if len(response) > 0 {
		return &Fault{FaultConfig, fmt.Errorf("it rejected its configuration: %s", printable(shorten(string(response))))}
	}
	i.configured = true
	return nil
}
