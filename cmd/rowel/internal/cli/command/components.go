package command

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// ComponentSeparator stands between the components of a heterogeneous job on a command line.
const ComponentSeparator = ":"

// Components returns a context for each component on the command line of submit or alloc, beginning with c. The last
// has the arguments.
func Components(c *cli.Context) ([]*cli.Context, error) {
	all := []*cli.Context{c}
	for last := c; last.Args().First() == ComponentSeparator; all = append(all, last) {
		var err error
		if last, err = ParseComponent(c, last.Args().Tail()); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// ParseComponent parses the words after a separator as another command line of c's command. Its arguments begin at the
// first word that is no option. Options of the whole command, such as --address and --wrap, are also set in c.
func ParseComponent(c *cli.Context, words []string) (*cli.Context, error) {
	leaf := findCommand(c.App.Commands, c.Command.Name)
	line := &Line{Path: []*cli.Command{leaf}, app: c.App, first: c}
	if err := line.parseLeaf(leaf, words); err != nil {
		return nil, err
	}
	if line.Help {
		return nil, UsageErrorf("%sgive --help before the first %q", line.errorPrefix(), ComponentSeparator)
	}
	component, err := line.context(c.App)
	if err != nil {
		return nil, err
	}
	component.Context = c.Context
	for _, flag := range line.flags {
		name, value, _ := strings.Cut(flag[len("--"):], "=")
		if name != "wrap" && slices.ContainsFunc(jobOptions(), func(o batch.Option) bool { return o.Name == name }) {
			continue
		}
		if err := c.Set(name, value); err != nil {
			return nil, UsageErrorf("%s%w", line.errorPrefix(), err)
		}
	}
	return component, nil
}
