package batch

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// containerOptions say in which image a job's program runs, as those of Pyxis do. They are passed on
// as variables.
func containerOptions() []Option {
	text := func(variable string) func(*Request, string) error {
		return func(r *Request, v string) error { r.contained[variable] = v; return setText(&v, v) }
	}
	flag := func(variable string) func(*Request, string) error {
		return func(r *Request, _ string) error { r.contained[variable] = "1"; return nil }
	}
	return []Option{
		{
			Name: "container-image", Value: "PATH[:TAG]",
			Usage: "run in this container image: a root directory, a tar archive or an OCI layout",
			set: func(r *Request, v string) error {
				if strings.Contains(v, "://") || strings.Contains(v, "#") {
					return fmt.Errorf("invalid image path %.80q: download the image first, such as with skopeo copy docker://... oci:DIR",
						v)
				}
				path, err := filepath.Abs(v)
				r.contained[containerenv.Image] = path
				return err
			},
		},
		{
			Name: "container-mounts", Value: "SRC[:DST[:ro]],...",
			Usage: "paths to mount in the container, besides /dev, /proc, /sys and the job's /tmp",
			set:   text(containerenv.Mounts),
		},
		{
			Name: "container-workdir", Value: "DIR",
			Usage: "working directory in the container (default: the image's)",
			set:   text(containerenv.Workdir),
		},
		{
			Name: "container-env", Value: "NAME,...",
			Usage: "job variables that override those of the image",
			set:   text(containerenv.Keep),
		},
		{Name: "container-mount-home", Usage: "mount your home directory in the container", set: flag(containerenv.Home)},
		{Name: "container-remap-root", Usage: "appear as root inside the container", set: flag(containerenv.Root)},
	}
}
