package plugincmd

import (
	"cmp"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scaffold"
	"github.com/rowelhq/rowel/core/trial"
)

func pluginTestCommand() *cli.Command {
	return &cli.Command{
		Name:      "test",
		Usage:     "run a plugin's tests against its compiled module",
		ArgsUsage: "[DIR|FILE.lua]",
		Description: command.Manual(`Builds the Go module in DIR (default: the current directory), loads it as a
controller would, and runs its tests with every sdktest call going to the compiled plugin. go test runs the same
tests natively.
For a Rust crate, the same applies to rowel::testing and cargo test.
For Lua, it runs each NAME_test.lua against NAME.lua, and needs no compiler.`,
			`rowel plugin test
			rowel plugin test patience`,
			"0 the tests passed", command.ExitUsage, "65 the build or a test failed", "69 no toolchain found"),
		Before: command.Args(0, 1),
		Action: pluginTest,
	}
}

func pluginTest(c *cli.Context) error {
	dir := cmp.Or(c.Args().First(), ".")
	tests, err := scriptTests(dir)
	if err != nil {
		return err
	}
	if len(tests) > 0 {
		return testScripts(c.App.Writer, tests)
	}
	module, err := buildDirectory(c, dir)
	if err != nil {
		return err
	}
	host, err := OpenHost(c.Context, "", nil)
	if err != nil {
		return err
	}
	subject, err := trial.NewSubject(c.Context, dir, module, trial.Config{Host: host})
	if err != nil {
		return err
	}
	defer subject.Close(c.Context)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return core.Errorf(core.Unavailable, "listen for the tests: %w", err)
	}
	server := &http.Server{Handler: subject, ReadHeaderTimeout: time.Minute}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	err = scaffold.Test(c.Context, dir, []string{trial.HostVariable + "=http://" + listener.Addr().String()}, c.App.Writer)
	return errors.Join(err, server.Close(), ignoreServerClosed(<-served))
}

// ignoreServerClosed returns nil for http.ErrServerClosed.
func ignoreServerClosed(err error) error {
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}
