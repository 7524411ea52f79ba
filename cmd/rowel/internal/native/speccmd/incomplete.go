package speccmd

import (
	"bytes"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
)

// levelOfMarkedExports is the feature level from which an export has comments that show whether it is complete. It is
// compared with the level of the specification's last change, so that an upgrade alone does not change an export.
const levelOfMarkedExports = 6

func marksExports(c *cli.Context, client *api.Client) (bool, error) {
	level, err := client.SpecLevel(c.Context)
	return level >= levelOfMarkedExports, err
}

// refuseIncomplete refuses an empty or truncated file that would remove or change anything.
func refuseIncomplete(c *cli.Context, client *api.Client, src []byte, current *core.ClusterSpec, diff *config.SpecDiff) error {
	var problem string
	switch {
	case c.Bool("allow-incomplete") || diff.Removed+diff.Changed == 0:
		return nil
	case config.LacksEnd(src):
		problem = fmt.Sprintf("is truncated: it lacks the last line, %q", config.SpecEnd)
	case config.SetsNothing(src):
		problem = "is empty"
	case diff.Removed > 1 && beginsExport(src, current): // the loss of one block is more likely an edit
		if marked, err := marksExports(c, client); marked || err != nil {
			return err // it is no export of the current specification
		}
		problem = "seems to be truncated: it is only the beginning of the current one"
	default:
		return nil
	}
	return core.Errorf(core.Invalid, "%s: the specification %s; it would remove %d and change %d of the cluster's blocks: "+
		"use the complete file, or give --allow-incomplete to apply this one", inputName(c), problem, diff.Removed, diff.Changed)
}

// beginsExport reports whether a file is the beginning of a specification's export without comments.
func beginsExport(src []byte, spec *core.ClusterSpec) bool {
	src = bytes.ReplaceAll(inputfile.TrimBOM(src), []byte("\r\n"), []byte("\n"))
	return bytes.HasPrefix(config.FormatSpec(spec), bytes.TrimSpace(src))
}

func inputName(c *cli.Context) string {
	if path := c.Args().First(); path != "-" {
		return path
	}
	return "standard input"
}
