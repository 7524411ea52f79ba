package web

import (
	"cmp"
	"context"
	"net"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/daemoncmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/pki"
)

// Command returns the command "rowel web".
func Command() *cli.Command {
	return &cli.Command{
		Name:     "web",
		Category: command.CategoryDaemons,
		Usage:    "serve the web console and Slurm's REST API",
		Description: command.Manual(`Serves both on one port, as a client of the controllers. Every request needs a token, and runs
with its user's permissions. An address other than loopback requires a certificate. Stays in the foreground and logs to
standard error. See docs/web.md.`,
			`rowel web --listen 127.0.0.1:0`,
			"0 stopped by a signal", command.ExitUsage, "69 the port is in use, or no controller is known", "78 invalid configuration"),
		Flags: []cli.Flag{
			daemoncmd.ConfigFlag(),
			&cli.StringFlag{Name: "listen", Usage: "`HOST:PORT` address to serve (default: web.listen, or " + config.DefaultWebListen + ")"},
			remote.AddressFlag(),
		},
		Before: command.Args(0, 0),
		Action: run,
	}
}

func run(c *cli.Context) error {
	addresses, trust, err := remote.Cluster(c)
	if err != nil {
		return err
	}
	ctx, stop := command.SignalContext(c.Context)
	defer stop()
	loaded, logger, err := daemoncmd.Configure(ctx, c, func(loaded *config.Config) error {
		loaded.Web.Listen = cmp.Or(c.String("listen"), loaded.Web.Listen, config.DefaultWebListen)
		return loaded.Check()
	})
	if err != nil {
		return err
	}
	if c.IsSet("address") || len(loaded.Web.Controllers) == 0 {
		loaded.Web.Controllers = addresses
	}
	return daemoncmd.ServeUntilStopped(ctx, logger, func() error { return serve(ctx, loaded, trust, logger) })
}

func serve(ctx context.Context, loaded *config.Config, trust *pki.Trust, logger hclog.Logger) error {
	if len(loaded.Web.Controllers) == 0 {
		local, err := client.LocalAddress()
		if err != nil {
			return err
		}
		loaded.Web.Controllers = []string{local}
	}
	server, err := New(ctx, loaded, trust, logger)
	if err != nil {
		return &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	listener, err := net.Listen("tcp", loaded.Web.Listen)
	if err != nil {
		return core.Errorf(core.Unavailable, "%w; give another address with --listen", err)
	}
	logger.Info("serving the console and the REST API", "addr", listener.Addr().String(), "tls", loaded.Web.Cert != "")
	return server.Serve(ctx, listener)
}

// CheckFiles reads the configured files as the server does at its start.
func CheckFiles(c *config.Config) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	c.Web.Controllers = append(c.Web.Controllers, "127.0.0.1:6817") // the list may be empty; nothing connects
	_, err := New(ctx, c, nil, hclog.NewNullLogger())
	return err
}

// StartDev is the daemoncmd.Console of "rowel dev". If its port is taken, it uses another.
func StartDev(ctx context.Context, c *config.Config, owner *client.Client, logger hclog.Logger) (link string, wait func(), err error) {
	server, err := New(ctx, c, nil, logger)
	if err != nil {
		return "", nil, &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	server.accessLevel = hclog.Debug // an open page would fill the terminal
	secret, err := devToken(ctx, owner)
	if err != nil {
		return "", nil, err
	}
	listener, err := net.Listen("tcp", c.Web.Listen)
	if err != nil {
		if listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return "", nil, err
		}
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(ctx, listener); err != nil {
			logger.Error("console failed", "error", err)
		}
	})
	return "http://" + listener.Addr().String() + "/login?token=" + secret, serving.Wait, nil
}

// devToken replaces the token of an earlier run.
func devToken(ctx context.Context, owner *client.Client) (string, error) {
	const comment = "console of rowel dev"
	tokens, err := owner.Tokens(ctx)
	for _, token := range tokens {
		if token.Comment == comment {
			err = cmp.Or(err, owner.RevokeToken(ctx, token.ID))
		}
	}
	if err != nil {
		return "", err
	}
	_, secret, err := owner.CreateToken(ctx, client.TokenRequest{Comment: comment})
	return secret, err
}
