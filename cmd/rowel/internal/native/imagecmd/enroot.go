package imagecmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// Enroot returns the command "rowel enroot", which has those of enroot's commands that job scripts use beside pyxis.
func Enroot(load Settings) *cli.Command {
	output := &cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "`FILE` to create (default: the name, with .sqsh)"}
	commands := []*cli.Command{{
		Name: "import", Usage: "download an image into a new squashfs file", ArgsUsage: "IMAGE",
		Description: command.Manual(`Acts as "rowel image pull --output", but replaces no file.`,
			"rowel enroot import docker://registry.example.org#team/app:1", command.ExitDone, "1 the file exists, or the pull failed",
			command.ExitUsage, "65 invalid name or image", "69 the registry is unreachable or rate-limited", exitBadConfig),
		Flags:  []cli.Flag{output, &cli.StringFlag{Name: "arch", Aliases: []string{"a"}, Usage: archUsage}},
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error { return importImage(c, load) },
	}, {
		Name: "list", Usage: "list your named containers on a job's node",
		Description: command.Manual(`Prints pyxis_NAME, or pyxis_JOB_NAME if names end with the job. It omits containers that other jobs use.`,
			"rowel run rowel enroot list", command.ExitDone, command.ExitUsage),
		Before: command.Args(0, 0),
		Action: eachContainer(nil),
	}, {
		Name: "remove", Usage: "delete named containers on a job's node", ArgsUsage: "NAME...",
		Description: command.Manual(`Permanently deletes containers that "rowel enroot list" prints, and their files.`,
			`rowel run sh -c 'rowel enroot list | grep _scratch | xargs -r rowel enroot remove -f'`,
			command.ExitDone, "1 not found or running", command.ExitUsage),
		Flags:  []cli.Flag{&cli.BoolFlag{Name: "force", Aliases: []string{"f"}, Usage: "do not ask for confirmation"}},
		Before: command.Args(1, -1),
		Action: eachContainer(removeContainer),
	}, {
		Name: "export", Usage: "save a named container on a job's node as a squashfs file", ArgsUsage: "NAME",
		Description: command.Manual(`Acts as --container-save for a container that "rowel enroot list" prints.`,
			`rowel run sh -c 'rowel enroot list | xargs -rn1 rowel enroot export'`,
			command.ExitDone, "1 not found, or the file exists", command.ExitUsage),
		Flags:  []cli.Flag{output, &cli.BoolFlag{Name: "force", Aliases: []string{"f"}, Usage: "replace an existing file"}},
		Before: command.Args(1, 1),
		Action: eachContainer(exportContainer),
	}}
	return &cli.Command{
		Name: "enroot", Category: command.CategorySlurm, Usage: "import images and manage named containers as enroot does", Subcommands: commands,
	}
}

func importImage(c *cli.Context, load Settings) error {
	path, err := container.ImageFileName(c.Args().First())
	if err != nil {
		return err
	}
	if path, err = outputPath(c, path, false); err != nil {
		return err
	}
	c.App.Writer = c.App.ErrWriter // scripts expect no output
	return pull(c, load, path)
}

func outputPath(c *cli.Context, byDefault string, replace bool) (string, error) {
	path := cmp.Or(c.String("output"), byDefault)
	if _, err := os.Lstat(path); err == nil && !replace {
		return "", core.Errorf(core.Conflict, "file %s already exists: remove it, or give another --output", path)
	}
	return filepath.Abs(path)
}

// eachContainer returns an action that calls act for each argument, without pyxis's prefix. Without act, it prints the
// valid arguments.
func eachContainer(act func(*cli.Context, containerenv.Settings, string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if !containerenv.InJob() {
			return command.UsageErrorf("%s: requires a job on the containers' node: start it with srun -w NODE", command.Name(c))
		}
		settings, err := containerenv.NodeSettings()
		if err != nil {
			return err
		}
		prefix, names := "pyxis_", container.ListNamed(settings)
		if settings.Scope != "global" {
			prefix += os.Getenv("SLURM_JOB_ID") + "_"
		}
		if act == nil {
			for _, name := range names {
				_, err = fmt.Fprintln(c.App.Writer, prefix+name)
			}
		}
		for _, given := range c.Args().Slice() {
			if name, found := strings.CutPrefix(given, prefix); found && slices.Contains(names, name) {
				err = errors.Join(err, act(c, settings, name))
			} else {
				err = errors.Join(err, core.Errorf(core.NotFound, "container %q not found on this node, or another job uses it: see enroot list", given))
			}
		}
		return err
	}
}

func forced(c *cli.Context) bool {
	on, _ := containerenv.ParseSwitch(os.Getenv("ENROOT_FORCE_OVERRIDE"))
	return on || c.Bool("force")
}

func removeContainer(c *cli.Context, settings containerenv.Settings, name string) error {
	if !forced(c) {
		if yes, err := command.Confirm(c, fmt.Sprintf("Delete container %q and its files?", name)); !yes {
			return err
		}
	}
	return container.RemoveNamed(settings, name)
}

func exportContainer(c *cli.Context, _ containerenv.Settings, name string) error {
	path, err := outputPath(c, c.Args().First()+".sqsh", forced(c))
	if err != nil {
		return err
	}
	return container.SaveNamed(c.Context, []string{"rowel", "contain"}, name, path)
}
