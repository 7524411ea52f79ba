package client

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// SharedSettings returns the settings that the daemons share, with the text that a rollback returns to, and the machines
// that differ from them. With stale, the controller that gets the call answers, and names no machine.
func (c *Client) SharedSettings(ctx context.Context, stale bool) (core.SharedSettings, []*wire.SettingsFinding, error) {
	response, err := callSettingsGet(ctx, c, &wire.GetSettingsRequest{Stale: stale})
	if err != nil {
		return core.SharedSettings{}, nil, err
	}
	settings, err := wire.ToSharedSettings(response.GetSettings())
	return settings, response.GetFindings(), err
}

// PublishSettings stores the version after seen. The cluster does not validate the text; config.ParseShared does.
// It requires root, or the controller's user, on a controller's socket.
func (c *Client) PublishSettings(ctx context.Context, seen uint64, text string) error {
	return c.publishSettings(ctx, &wire.PublishSettingsRequest{Seen: seen, Text: text})
}

// RollBackSettings is PublishSettings for the previous text.
func (c *Client) RollBackSettings(ctx context.Context, seen uint64) error {
	return c.publishSettings(ctx, &wire.PublishSettingsRequest{Seen: seen, Rollback: true})
}

func (c *Client) publishSettings(ctx context.Context, q *wire.PublishSettingsRequest) error {
	_, err := callSettingsPublish(ctx, c, q)
	return err
}

// TrySettings returns the running daemons that lack a file which a text newly names. It requires what PublishSettings does.
func (c *Client) TrySettings(ctx context.Context, text string) ([]*wire.SettingsFinding, error) {
	response, err := callSettingsTry(ctx, c, &wire.TrySettingsRequest{Text: text})
	return response.GetFindings(), err
}

// SyncSettings sends a daemon's report.
func (c *Client) SyncSettings(ctx context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
	response, err := callSettingsSync(ctx, c, q)
	return response, err
}
