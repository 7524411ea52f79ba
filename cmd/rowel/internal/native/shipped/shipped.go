// Package shipped gives commands the modules of the shipped plugins.
package shipped

import (
	"fmt"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
)

// Module returns the module of a shipped plugin, and tells the user if a build takes noticeable time. An error of
// kind Unavailable means that the module cannot be built here.
func Module(c *cli.Context, name string) ([]byte, error) {
	ctx, stop := command.SignalContext(c.Context) // the compiler has its own process group, which Ctrl-C does not reach
	defer stop()
	printed := make(chan struct{})
	notice := time.AfterFunc(time.Second, func() {
		defer close(printed)
		if view.IsTerminal(c.App.ErrWriter) {
			fmt.Fprintf(c.App.ErrWriter, "Building the plugin %s with Go; the result is cached\n", name)
		}
	})
	module, err := plugin.Shipped{}.Module(ctx, name)
	if !notice.Stop() {
		<-printed
	}
	if ctx.Err() != nil {
		return nil, command.ExitWith(128 + int(syscall.SIGINT))
	}
	return module, err
}

// Install installs a shipped plugin in the cluster, and tells the user.
func Install(c *cli.Context, client *api.Client, name string) (*core.Plugin, error) {
	installed, err := install(c, client, name)
	if err == nil {
		fmt.Fprintf(c.App.ErrWriter, "Installed the shipped plugin %s\n", installed.Ref())
	}
	return installed, err
}

func install(c *cli.Context, client *api.Client, name string) (*core.Plugin, error) {
	module, err := Module(c, name)
	if err != nil {
		return nil, err
	}
	installed, _, err := client.InstallPlugin(c.Context, module, "", "", func(int) {})
	return installed, err
}
