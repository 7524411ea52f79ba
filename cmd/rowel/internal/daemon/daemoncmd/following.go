package daemoncmd

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/discovery"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/wire"
)

// errRestart ends a daemon that must start again: to apply the shared settings, to return from them, with its enrolled name,
// or to detect GPUs.
var errRestart = errors.New("restarting with other settings")

// following is a daemon's configuration, with the follower of the shared settings if its file asks for one.
type following struct {
	*config.Config
	follower *sharedconf.Follower // nil: the file has all settings
	load     func() (*config.Config, error)
}

// follow completes the file that a daemon has loaded. check is that of loadConfig.
func follow(
	ctx context.Context, c *cli.Context, local *config.Config, daemon config.Daemon, check func(*config.Config) error, logger hclog.Logger,
) (*following, error) {
	f := &following{Config: local, load: func() (*config.Config, error) { return loadConfig(c, check) }}
	if !local.SharedSettings {
		return f, nil
	}
	follower, err := awaitUnlessStopped(ctx, logger, func() (*sharedconf.Follower, error) {
		return sharedconf.Open(local, daemon, f.load, logger.Named("settings")), nil
	})
	if err != nil {
		return nil, err
	}
	f.Config, f.follower = new(*follower.Config), follower // a copy, because the daemon may modify its own
	return f, nil
}

// reload returns the settings that the daemon's file gives now.
func (f *following) reload() (*config.Config, error) {
	local, err := f.load()
	if err != nil || f.follower == nil {
		return local, err
	}
	return f.follower.Resolve(local)
}

// serve runs a daemon beside its follower. It returns errRestart if the follower has stopped it.
func (f *following) serve(ctx context.Context, sync sharedconf.Sync, interval time.Duration, run func(context.Context) error) error {
	if f.follower == nil {
		return run(ctx)
	}
	serving, stop := context.WithCancel(ctx)
	defer stop()
	restart := make(chan bool, 1)
	go func() {
		restart <- f.follower.Run(serving, sync, interval)
		stop()
	}()
	err := run(serving)
	stop()
	if <-restart && ctx.Err() == nil {
		return errRestart
	}
	return err
}

// finish returns errRestart in place of the error of a start with a new version.
func (f *following) finish(ctx context.Context, err error, logger hclog.Logger) error {
	if f.follower == nil || errors.Is(err, errRestart) || (ctx.Err() != nil && err != nil) {
		return err
	}
	if f.follower.Finish(err) {
		logger.Error("start with new shared settings failed, returning to the previous ones", "error", err)
		return errRestart
	}
	return err
}

// syncOnSocket returns a controller's way to the leader, and closes it when ctx is done.
func syncOnSocket(ctx context.Context, c *config.Config) (sharedconf.Sync, error) {
	local, err := client.New([]string{config.SocketPrefix + filepath.Join(c.DataDir, controller.SocketName)}, client.WithRetryTimeout(time.Second))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { local.Close() })
	return local.SyncSettings, nil
}

// syncOverNetwork returns an agent's way to the leader. Each call uses the controllers that are known by then.
func syncOverNetwork(controllers *discovery.List, options []client.Option) sharedconf.Sync {
	return func(ctx context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
		cluster, err := client.New(controllers.Shuffled(), options...)
		if err != nil {
			return nil, err
		}
		defer cluster.Close()
		return cluster.SyncSettings(ctx, q)
	}
}

// loadEffective is loadConfig for a command beside an agent.
func loadEffective(c *cli.Context, check func(*config.Config) error) (*config.Config, error) {
	local, err := loadConfig(c, check)
	if err != nil {
		return nil, err
	}
	return withStoredSettings(local, config.AgentDaemon), nil
}

// withStoredSettings returns the settings that a daemon runs. Like the daemon, it does without a copy that is unusable.
func withStoredSettings(local *config.Config, daemon config.Daemon) *config.Config {
	if effective, err := sharedconf.Effective(local, daemon); err == nil {
		return effective
	}
	return local
}
