package speccmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// refuseIncomplete refuses an empty or truncated file that would remove or change anything.
func refuseIncomplete(c *cli.Context, src []byte, diff *config.SpecDiff) error {
	var problem string
	switch {
	case c.Bool("allow-incomplete") || diff.Removed+diff.Changed == 0:
		return nil
	case config.LacksEnd(src):
		problem = fmt.Sprintf("is truncated: it lacks the last line, %q", config.SpecEnd)
	case config.SetsNothing(src):
		problem = "is empty"
	default:
		return nil
	}
	return core.Errorf(core.Invalid, "%s: the specification %s; it would remove %d and change %d of the cluster's blocks: "+
		"use the complete file, or give --allow-incomplete to apply this one", inputName(c), problem, diff.Removed, diff.Changed)
}

func inputName(c *cli.Context) string {
	if path := c.Args().First(); path != "-" {
		return path
	}
	return "standard input"
}
