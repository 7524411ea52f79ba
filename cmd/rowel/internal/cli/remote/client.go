package remote

import (
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// AddressFlag returns the --address flag.
func AddressFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "address",
		Usage: "`LIST` comma-separated host:port or unix:/path to try in order " +
			"(default: ROWEL_ADDR, the saved login, a local socket)",
	}
}

// RetryTimeoutFlag returns the --retry-timeout flag.
func RetryTimeoutFlag() cli.Flag {
	return &cli.DurationFlag{
		Name:  "retry-timeout",
		Value: api.DefaultRetryTimeout,
		Usage: "`TIME` how long to retry while no controller can serve the request " +
			"(default: 15s, or 3s if none accepts a connection)",
	}
}

// StaleFlag returns the --stale flag, which allows reads from a non-leader.
func StaleFlag() cli.Flag {
	return &cli.BoolFlag{
		Name:  "stale",
		Usage: "read from the connected controller's replica, which may lag but needs no leader",
	}
}

// GlobalFlags returns the flags that may precede a command's name.
func GlobalFlags() []cli.Flag {
	return []cli.Flag{AddressFlag(), RetryTimeoutFlag(), command.JSONFlag()}
}

// Flags returns a command's own flags followed by --address and --retry-timeout.
func Flags(own ...cli.Flag) []cli.Flag {
	return append(own, AddressFlag(), RetryTimeoutFlag())
}

// Do calls use with a client for the command's controllers and closes the client afterwards.
func Do(c *cli.Context, use func(*api.Client) error) error {
	client, err := NewClient(c)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client)
}

// Action runs a whole command inside Do. A command that first validates local input calls Do itself.
func Action(run func(*cli.Context, *api.Client) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		return Do(c, func(client *api.Client) error { return run(c, client) })
	}
}

// NewClient returns a client with the saved login's credentials. The addresses come from --address, ROWEL_ADDR, the
// login or a local socket, in that order. The caller must close it.
func NewClient(c *cli.Context) (*api.Client, error) {
	timeout := c.Duration("retry-timeout")
	if timeout <= 0 && c.IsSet("retry-timeout") {
		return nil, command.UsageErrorf("--retry-timeout must be positive, such as 15s")
	}
	login, err := loadLogin()
	if err != nil {
		return nil, err
	}
	var options []api.Option
	if login != nil {
		if options, err = login.Options(); err != nil {
			return nil, err
		}
	}
	if c.IsSet("retry-timeout") {
		options = append(options, api.WithRetryTimeout(timeout))
	}
	if c.IsSet("address") {
		client, err := api.New(command.SplitList(c.String("address")), options...)
		if core.KindOf(err) == core.Invalid {
			return nil, command.UsageErrorf("--address: %w", err)
		}
		return client, err
	}
	addresses := command.SplitList(os.Getenv("ROWEL_ADDR"))
	switch {
	case len(addresses) > 0:
		options = append(options, api.WithAgentFallback())
	case login != nil:
		addresses = login.Addresses
	default:
		local, err := localAddress()
		if err != nil {
			return nil, err
		}
		addresses = []string{local}
	}
	client, err := api.New(addresses, options...)
	if core.KindOf(err) == core.Invalid {
		return nil, command.UsageErrorf("ROWEL_ADDR: %w", err)
	}
	return client, err
}

// SiteOptions is a command.SiteReader. A machine without any cluster has no options.
func SiteOptions(c *cli.Context) ([]core.SiteOption, error) {
	client, err := NewClient(c)
	if err != nil {
		return nil, nil
	}
	defer client.Close()
	return client.SiteOptions(c.Context)
}
