package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// settingsPatience is how long a new leader waits to learn whether it has the newest shared settings.
const settingsPatience = 5 * time.Second

// awaitSettings keeps a controller that was off from leading without the mail program or the database.
func (c *Controller) awaitSettings(ctx context.Context) {
	if c.Settled == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settingsPatience)
	defer cancel()
	chans.Await(ctx, c.Settled)
}

// pruneHistory applies the retention, which must not be the default in place of a shared one.
func (c *Controller) pruneHistory(ctx context.Context) error {
	if c.Settled != nil && !chans.Await(ctx, c.Settled) {
		return nil
	}
	return c.history.Prune(ctx, c.retention())
}

// collectMail begins once this controller has caught up, because the jobs of an old log have had their mail.
func (c *Controller) collectMail(ctx context.Context) error {
	if c.Settled != nil && !chans.Await(ctx, c.Settled) {
		return nil
	}
	return c.mail.Collect(ctx)
}

// settingsDifferences counts the daemons that differ from the shared settings, by kind.
func settingsDifferences(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for _, kind := range []string{
		core.SettingsPending, core.SettingsBlocked, core.SettingsFailed, core.SettingsSilent,
		core.SettingsUnfollowed, core.SettingsOverride, core.SettingsOwn, core.SettingsMissing, core.SettingsLost,
	} {
		values[kind] = 0
	}
	for _, finding := range c.api.SettingsFindings() {
		values[finding.GetKind()] += float64(core.CountHosts(finding.GetHosts()))
	}
	return values
}

// mayGetCommand reports whether this controller has yet to apply the newest shared settings. A reconfiguration publishes
// them a moment after it has activated the automation that needs their command.
func (c *Controller) mayGetCommand(call *core.CommandCall) bool {
	if c.SettingsVersion == nil {
		return false
	}
	isRecent := c.clocks.cluster.Now().Sub(call.At) < settingsPatience
	return isRecent || c.SettingsVersion() < c.store.View().SharedSettings().Version
}

func (c *Controller) lacksFiles(text string) string {
	if c.LacksFiles == nil {
		return ""
	}
	return c.LacksFiles(text)
}
