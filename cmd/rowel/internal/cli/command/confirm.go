package command

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"
)

// Confirm asks a yes/no question. The default is no.
func Confirm(c *cli.Context, question string) (bool, error) {
	if _, err := fmt.Fprint(c.App.Writer, question+" [y/N] "); err != nil {
		return false, err
	}
	answer, err := bufio.NewReader(io.LimitReader(c.App.Reader, bufio.MaxScanTokenSize)).ReadString('\n')
	if err != nil && err != io.EOF {
		return false, err
	}
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes", nil
}
