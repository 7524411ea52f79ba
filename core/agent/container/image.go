package container

import (
	"context"
	"errors"
	"os"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
)

// image is a root file system with what its maker says of it.
type image struct {
	Root        string
	Shared      bool // others may use the same files: they are not written to
	Environment []string
	Workdir     string
}

// openOnce returns the image with a name. tmp is the job's temporary directory.
func openOnce(name, tmp string) (*image, error) {
	settings, err := containerenv.NodeSettings()
	if err != nil {
		return nil, err
	}
	i, err := imagestore.Open(context.Background(), imagestore.Request{
		Name: name, Dir: os.Getenv("SLURM_SUBMIT_DIR"), Scratch: tmp, Environment: os.Environ(), Settings: settings,
		Progress: os.Stderr, Prepare: addIdentity,
	})
	if err != nil {
		return nil, err
	}
	if i.File != nil {
		return nil, errors.Join(errors.New("squashfs images cannot be mounted: unpack it with unsquashfs"), i.Close())
	}
	return &image{Root: i.Root, Shared: i.Shared, Environment: i.Env, Workdir: i.Workdir}, nil
}
