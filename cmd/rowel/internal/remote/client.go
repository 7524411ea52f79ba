package remote

import (
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// defaultAddress is the local controller's socket in the default data directory.
const defaultAddress = "unix:/var/lib/rowel/rowel.sock"

// AddressFlag returns the --address flag.
func AddressFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "address",
		Usage: "`LIST` controllers by commas, host:port or unix:/path, tried in turn; default: ROWEL_ADDR, the login, the local socket",
	}
}

// PatienceFlag returns the --patience flag, which sets the retry timeout.
func PatienceFlag() cli.Flag {
	return &cli.DurationFlag{
		Name:  "patience",
		Value: api.DefaultPatience,
		Usage: "`TIME` how long to go on looking for a controller that can answer",
	}
}

// StaleFlag returns the --stale flag, which allows reads from a non-leader.
func StaleFlag() cli.Flag {
	return &cli.BoolFlag{
		Name:  "stale",
		Usage: "take what the controller that answers has, even if it is behind or has no leader",
	}
}

// Flags returns a command's own flags followed by --address and --patience.
func Flags(own ...cli.Flag) []cli.Flag {
	return append(own, AddressFlag(), PatienceFlag())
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
// login or the local socket, in that order. The caller must close it.
func NewClient(c *cli.Context) (*api.Client, error) {
	patience := c.Duration("patience")
	if patience <= 0 {
		return nil, command.UsageErrorf("--patience must be longer than zero, such as 15s")
	}
	login, err := loadLogin()
	if err != nil {
		return nil, err
	}
	var options []api.Option
	defaults := []string{defaultAddress}
	if login != nil {
		if options, err = login.Options(); err != nil {
			return nil, err
		}
		defaults = login.Addresses
	}
	if c.IsSet("address") {
		client, err := api.NewClient(command.SplitList(c.String("address")), patience, options...)
		if core.KindOf(err) == core.Invalid {
			return nil, command.UsageErrorf("--address: %w", err)
		}
		return client, err
	}
	addresses := command.SplitList(os.Getenv("ROWEL_ADDR"))
	if len(addresses) == 0 {
		addresses = defaults
	}
	client, err := api.NewClient(addresses, patience, options...)
	if core.KindOf(err) == core.Invalid {
		return nil, command.UsageErrorf("ROWEL_ADDR: %w", err)
	}
	return client, err
}
