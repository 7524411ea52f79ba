// Package imagecmd implements "rowel image", which manages the user's cache of container images. It needs no controller.
package imagecmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/agent/container"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// imagesOutput is the JSON output of image list, image pull, image remove.
type imagesOutput struct {
	Images []imageOutput `json:"images"` // the images that were listed, pulled or removed

	RemovedContainers []string `json:"removed_containers,omitempty"` // only with image remove --container
}

type imageOutput struct {
	Names        []string   `json:"names"`        // names that had this digest when they were last pulled
	Digest       string     `json:"digest"`       // of the manifest, or of the index of a multi-architecture image
	Architecture string     `json:"architecture"` // such as amd64 or arm64
	Path         string     `json:"path"`         // of the squashfs file
	SizeBytes    int64      `json:"size_bytes"`   // of that file
	LastUsed     *time.Time `json:"last_used"`    // when it was last pulled or started; null for image pull
	InUse        bool       `json:"in_use"`       // a job has it mounted; false for image pull
	Containers   []string   `json:"containers"`   // the named containers that keep it in the cache, as NODE/NAME
}

func toImageOutput(i container.CachedImage) imageOutput {
	return imageOutput{
		Names: append([]string{}, i.Names...), Digest: i.Digest, Architecture: i.Architecture, Path: i.Path, SizeBytes: i.Size,
		LastUsed: view.TimeOrNull(i.LastUsed), InUse: i.InUse, Containers: append([]string{}, i.Containers...),
	}
}

// Settings returns this machine's container settings, or those in a configuration file if path is not empty.
type Settings func(path string) (containerenv.Settings, error)

const exitBadConfig = "78 invalid configuration"

// Image returns the command "rowel image".
func Image(load Settings) *cli.Command {
	commands := []*cli.Command{pullCommand(load), listCommand(load), removeCommand(load)}
	for _, c := range commands {
		c.Flags = append(c.Flags, command.JSONFlag(), &cli.StringFlag{
			Name:  "config",
			Usage: "`FILE` whose containers block applies (default: the agent's within a job, otherwise /etc/rowel/config.hcl)",
		})
	}
	return &cli.Command{
		Name: "image", Category: command.CategoryJobs, Usage: "pull, list and remove container images", Subcommands: commands,
	}
}

const archUsage = "`NAME` of the architecture, such as amd64 or arm64 (default: this machine's)"

// architectures are those of Go, and by their names in uname.
var architectures = map[string]string{
	"amd64": "amd64", "x86_64": "amd64", "arm64": "arm64", "aarch64": "arm64", "arm": "arm", "386": "386",
	"ppc64le": "ppc64le", "riscv64": "riscv64", "s390x": "s390x",
}

func pullCommand(load Settings) *cli.Command {
	return &cli.Command{
		Name:      "pull",
		Usage:     "download an image into your cache or a squashfs file",
		ArgsUsage: "IMAGE...",
		Description: command.Manual(`Downloads images and converts them to squashfs, as a job with --container-image would. IMAGE is
[docker://][USER@][REGISTRY#]NAME[:TAG][@DIGEST], REGISTRY/NAME[:TAG], dockerd://NAME or podman://NAME.
With --output it replaces "enroot import". Requires mksquashfs.`,
			`rowel image pull registry.example.org/team/app:1
			rowel image pull -o app.sqsh docker://registry.example.org#team/app:1`,
			command.ExitDone, "1 not found, access denied, or no space", command.ExitUsage, "65 invalid name or image",
			"69 the registry is unreachable or rate-limited", exitBadConfig),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "`FILE` to write or replace (default: add the image to the cache)"},
			&cli.StringFlag{Name: "arch", Usage: archUsage},
		},
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error { return pull(c, load, c.String("output")) },
	}
}

func pull(c *cli.Context, load Settings, output string) error {
	if c.IsSet("output") && (c.NArg() > 1 || c.String("output") == "") {
		return command.UsageErrorf("%s: --output takes a file name and one image", command.Name(c))
	}
	architecture, known := architectures[c.String("arch")]
	if !known && c.IsSet("arch") {
		return command.UsageErrorf("%s: invalid --arch %.80q: use a name such as amd64 or arm64", command.Name(c), c.String("arch"))
	}
	settings, err := load(c.String("config"))
	if err != nil {
		return err
	}
	var pulled []container.CachedImage
	for _, name := range c.Args().Slice() {
		image, err := container.PullImage(c.Context, container.ImageRequest{
			Name: name, Architecture: architecture, Environment: os.Environ(), Settings: settings, Progress: c.App.ErrWriter,
		}, output)
		if err != nil && len(image.Names) > 0 { // the argument itself may contain a password
			return fmt.Errorf("pull %s: %w", image.Names[0], err)
		}
		if err != nil {
			return err
		}
		pulled = append(pulled, image)
	}
	return report(c, "Pulled", pulled)
}

func report(c *cli.Context, verb string, images []container.CachedImage) error {
	var text strings.Builder
	for _, image := range images {
		fmt.Fprintln(&text, strings.Join(slices.Concat([]string{verb}, image.Names, []string{image.Digest}), " "))
	}
	return command.Printf(c, imagesOutput{Images: view.List(images, toImageOutput)}, "%s", &text)
}

func listCommand(load Settings) *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the images in your cache",
		Description: command.Manual("Lists your pulled images as this machine sees them, the most recently used first.",
			"rowel image list", command.ExitDone, "1 the cache is unusable", command.ExitUsage, exitBadConfig),
		Flags:  []cli.Flag{command.NoHeaderFlag()},
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error {
			settings, err := load(c.String("config"))
			if err != nil {
				return err
			}
			images, err := container.ListImages(c.Context, settings)
			if err != nil {
				return err
			}
			t := view.NewTable(view.Left("IMAGE"), view.Left("DIGEST"), view.Left("ARCH"), view.Right("SIZE"), view.Left("LAST-USED"))
			for _, i := range images {
				used := notation.Time(i.LastUsed)
				if i.InUse {
					used = "in use"
				}
				t.Add(cmp.Or(strings.Join(i.Names, ","), "-"), i.Digest[len("sha256:"):][:12], i.Architecture,
					fmt.Sprint((i.Size+1<<20-1)>>20, "M"), used)
			}
			return command.PrintTable(c, imagesOutput{Images: view.List(images, toImageOutput)}, t)
		},
	}
}

func removeCommand(load Settings) *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove images from your cache, or named containers",
		ArgsUsage: "[IMAGE|DIGEST...|--container NAME...]",
		Description: command.Manual(`Removes images by name, or by a digest as "rowel image list" shows it. An image that a job or a named container
uses is not removed. With --container it permanently deletes named containers and their files; run it on their node, with srun.`,
			`rowel image remove registry.example.org/team/app:1
			rowel image remove --all`,
			command.ExitDone, "1 not found or in use", command.ExitUsage, "65 invalid name", exitBadConfig),
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all", Usage: "remove every image that is not in use"},
			&cli.BoolFlag{Name: "container", Usage: "the arguments are named containers of this node, not images"},
		},
		Before: command.Args(0, -1),
		Action: func(c *cli.Context) error {
			names := c.Args().Slice()
			if c.Bool("container") && (c.Bool("all") || len(names) == 0 || !containerenv.InJob()) {
				return command.UsageErrorf("%s: --container takes names, and requires a job on their node: "+
					"srun -w NODE rowel image remove --container NAME", command.Name(c))
			}
			if c.Bool("all") == (len(names) > 0) || slices.Contains(names, "") {
				return command.UsageErrorf("%s: name images, or give --all", command.Name(c))
			}
			if c.Bool("all") {
				names = []string{""}
			}
			settings, err := load(c.String("config"))
			if err != nil {
				return err
			}
			if c.Bool("container") {
				for _, name := range names {
					if err := container.RemoveNamed(settings, name); err != nil {
						return err
					}
				}
				return command.Printf(c, imagesOutput{[]imageOutput{}, names}, "Removed %s\n", strings.Join(names, " "))
			}
			var removed []container.CachedImage
			for _, name := range names {
				var images []container.CachedImage
				images, err = container.RemoveImages(c.Context, settings, name)
				if removed = append(removed, images...); err != nil {
					break
				}
			}
			return cmp.Or(err, report(c, "Removed", removed))
		},
	}
}
