package batch

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// containerOptions say in which image a job's program runs, as those of Pyxis do. They are passed on
// as variables.
func containerOptions() []Option {
	text := func(variable string, check func(string) error) func(*Request, string) error {
		return func(r *Request, v string) error { r.contained[variable] = v; return check(v) }
	}
	list := func(variable string, check func(string) error) func(*Request, string) error {
		return func(r *Request, v string) error {
			if slices.Contains(strings.Split(v, ","), "") || variable == containerenv.Keep && strings.Contains(v, "=") {
				return errors.New("empty or invalid list item: check for a stray comma, an unset variable, or a value after a name")
			}
			r.contained[variable] = strings.Trim(r.contained[variable]+","+v, ",")
			return check(v)
		}
	}
	flag := func(name, variable, value, usage string) Option {
		return Option{Name: name, Usage: usage, set: func(r *Request, _ string) error { r.contained[variable] = value; return nil }}
	}
	isText := func(v string) error { return setText(&v, v) }
	return []Option{
		{
			Name: "container-image", Value: "IMAGE",
			Usage: "run in this container image: [USER@][REGISTRY#]IMAGE[:TAG], or the path of a squashfs or SIF file, " +
				"a root directory, a tar archive or an OCI layout",
			set: func(r *Request, v string) (err error) {
				r.contained[containerenv.Image], err = containerenv.ResolveImage(v, "")
				return err
			},
		},
		{
			Name: "container-mounts", Value: "SRC[:DST[:FLAGS]],...", Repeatable: true,
			Usage: "paths to mount in the container, besides /dev, /proc, /sys and the job's /tmp; join flags with +, as in ro+rprivate",
			set: list(containerenv.Mounts, func(v string) error {
				_, err := containerenv.ParseMounts(v)
				return err
			}),
		},
		{
			Name: "container-workdir", Value: "DIR",
			Usage: "working directory in the container, which must exist (default: the image's)",
			set:   text(containerenv.Workdir, isText),
		},
		{
			Name: "container-env", Value: "NAME,...", Repeatable: true,
			Usage: "job variables that override those of the image",
			set:   list(containerenv.Keep, isText),
		},
		{
			Name: "container-name", Value: "NAME[:FLAG]",
			Usage: "keep the container for the job's later steps, or use the one of this name; FLAG is create, exec or no_exec",
			set: text(containerenv.Name, func(v string) error {
				_, _, err := containerenv.ParseName(v)
				return err
			}),
		},
		{
			Name: "container-save", Value: "FILE",
			Usage: "write the container to a squashfs file when its tasks have ended",
			set: func(r *Request, v string) (err error) {
				if v == "" || strings.HasSuffix(v, "/") {
					return errors.New("missing file name: give one such as image.sqsh")
				}
				r.contained[containerenv.Save], err = filepath.Abs(v)
				return err
			},
		},
		{
			Name: "container-unshare", Value: "NAMESPACE,...", Repeatable: true,
			Usage: "give the container its own net, ipc or uts namespaces",
			set: list(containerenv.Unshare, func(v string) error {
				_, err := containerenv.ParseUnshare(v)
				return err
			}),
		},
		flag("container-mount-home", containerenv.Home, "1", "mount your home directory in the container"),
		flag("no-container-mount-home", containerenv.Home, "0", "do not mount your home directory in the container"),
		flag("container-remap-root", containerenv.Root, "1", "appear as root inside the container"),
		flag("no-container-remap-root", containerenv.Root, "0", "keep your user ID inside the container"),
		flag("container-entrypoint", containerenv.Entrypoint, "1", "run the image's entry point before the tasks"),
		flag("no-container-entrypoint", containerenv.Entrypoint, "0", "do not run the image's entry point"),
		flag("container-entrypoint-log", containerenv.EntrypointLog, "1", "print the output of the image's entry point"),
		flag("container-writable", containerenv.Writable, "1", "make the container's root file system writable"),
		flag("container-readonly", containerenv.Writable, "0", "make the container's root file system read-only"),
	}
}

func isContainerOption(name string) bool {
	return strings.HasPrefix(strings.TrimPrefix(name, "no-"), "container-")
}

// completeContainer completes the container options among the variables of a job or step, and returns any warning.
func (r *Request) completeContainer(variables map[string]string) (notes []string) {
	asked := containerenv.Clean(variables).Asked()
	if at := slices.IndexFunc(r.given, isContainerOption); !asked && at >= 0 {
		notes = append(notes, "warning: --"+r.given[at]+" has no effect without --container-image or --container-name")
	}
	return notes
}
