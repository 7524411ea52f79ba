package plugin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// maxConfigError is the longest message that is accepted from a guest which refuses its configuration.
const maxConfigError = 4 << 10

// Settings are the configuration and permissions of an activation.
type Settings struct {
	Config json.RawMessage // must satisfy the manifest's schema; empty means {}
	Grants []string        // by name; default none

	OnFailure string // replaces the manifest's, unless it is empty
}

// OnFailure returns the fallback for a failed call: the setting, or else the manifest's.
func (p *Plugin) OnFailure() string {
	if chosen := p.onFailure.Load(); chosen != nil && *chosen != "" {
		return *chosen
	}
	return p.manifest.OnFailure
}

// Configure applies these settings to the current instance and every later one. It validates the configuration against
// the schema, requires the grants that the manifest requests, and passes the configuration to a fresh instance. After
// an error the previous settings stay. A plugin that is never configured has the zero Settings.
func (p *Plugin) Configure(ctx context.Context, settings Settings) error {
	if err := p.configure(ctx, settings); err != nil {
		return fmt.Errorf("configure plugin %s %s: %w", p.manifest.Name, p.manifest.Version, err)
	}
	return nil
}

// Takes validates settings as Configure does, but without calling the guest, whose granted paths may be on another
// machine.
func (p *Plugin) Takes(settings Settings) error {
	if _, err := p.validateSettings(settings); err != nil {
		return fmt.Errorf("configure plugin %s %s: %w", p.manifest.Name, p.manifest.Version, err)
	}
	return nil
}

// validateSettings returns the settings with the schema's defaults filled in.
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
	p.discard(ctx) // its grants are opened when an instance starts
	p.settings = settings
	if err := p.withInstance(ctx, func(context.Context, *instance) error { return nil }); err != nil {
		p.settings = before
		return err
	}
	p.onFailure.Store(&settings.OnFailure)
	return nil
}

// Settings returns the settings of the last successful Configure. It waits for a running call, or for ctx.
func (p *Plugin) Settings(ctx context.Context) (Settings, error) {
	if err := p.acquire(ctx); err != nil {
		return Settings{}, err
	}
	defer p.release()
	return p.settings, nil
}

// checkRequestedGrants returns an error for the first grant that a plugin requests and is not given.
func checkRequestedGrants(m abi.Manifest, s Settings) error {
	for _, asked := range m.Grants {
		if !slices.Contains(s.Grants, asked) {
			return fmt.Errorf("it requests the grant %q, which was not given", asked)
		}
	}
	return nil
}

// configureInstance passes the plugin's configuration to an instance, once. A guest without a schema is not called.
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
		return faultf(FaultStart, "it has a configuration schema and exports no function %s", abi.ExportConfigure)
	}
	if err := i.writeBytes(ctx, config); err != nil {
		return err
	}
	response, err := i.call(ctx, i.configure, maxConfigError, uint64(len(config)))
	if err != nil {
		return err
	}
	if len(response) > 0 {
		return faultf(FaultConfig, "it rejected its configuration: %s", printable(shorten(string(response))))
	}
	i.configured = true
	return nil
}
