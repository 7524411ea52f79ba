package authcmd

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
)

// readSecret reads one line of standard input, without echo on a terminal. Secrets are never passed as arguments,
// which other users can see.
func readSecret(c *cli.Context, what string) (string, error) {
	if terminal, ok := c.App.Reader.(*os.File); ok {
		if before, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS); err == nil {
			silent := *before
			silent.Lflag &^= unix.ECHO
			fmt.Fprintf(c.App.ErrWriter, "%s: ", what)
			defer fmt.Fprintln(c.App.ErrWriter)
			if err := unix.IoctlSetTermios(int(terminal.Fd()), unix.TCSETS, &silent); err == nil {
				defer func() { _ = unix.IoctlSetTermios(int(terminal.Fd()), unix.TCSETS, before) }()
			}
		}
	}
	line, err := bufio.NewReader(io.LimitReader(c.App.Reader, 16<<10)).ReadString('\n')
	if line = strings.TrimSpace(line); line == "" {
		return "",
			core.Errorf(core.Invalid, "%s: no %s came on standard input: %v", command.Name(c), strings.ToLower(what), err)
	}
	return line, nil
}
