package imagestore

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/rowelhq/rowel/core"
)

// engine is an image in the storage of Docker or Podman, read with the user's own program.
type engine reference

func (e engine) resolve(ctx context.Context) (string, error) {
	var id strings.Builder
	if err := e.run(ctx, &id, "image", "inspect", "--format", "{{.Id}}", e.repository); err != nil {
		return "", err
	}
	digest := "sha256:" + strings.TrimPrefix(strings.TrimSpace(id.String()), "sha256:")
	if !isDigest(digest) {
		return "", core.Errorf(core.Invalid, "%s image inspect printed no image ID", e.engine)
	}
	return digest, nil
}

func (e engine) fetch(ctx context.Context, digest string, b *build) error {
	file, err := b.tempFile()
	if err != nil {
		return err
	}
	if err := e.run(ctx, file, "save", digest); err != nil {
		return err
	}
	image, err := tarball.Image(func() (io.ReadCloser, error) { return io.NopCloser(fromStart(file)), nil }, nil)
	if err != nil {
		return fmt.Errorf("%s save: %w", e.engine, err)
	}
	config, err := image.ConfigFile()
	if err != nil {
		return fmt.Errorf("%s save: %w", e.engine, err)
	}
	layers, err := image.Layers()
	if err != nil {
		return fmt.Errorf("%s save: %w", e.engine, err)
	}
	blobs := make([]blob, len(layers))
	for i, layer := range layers {
		blobs[i].copy = func(_ context.Context, to io.Writer) error {
			files, err := layer.Uncompressed()
			if err != nil {
				return err
			}
			defer files.Close()
			_, err = io.Copy(to, files)
			return err
		}
	}
	return b.load(ctx, config, blobs)
}

func (e engine) run(ctx context.Context, stdout io.Writer, arguments ...string) error {
	path, err := exec.LookPath(e.engine)
	if err != nil {
		return core.Errorf(core.NotFound, "%s not found in PATH: where it is installed, run rowel image pull -o FILE.sqsh %s",
			e.engine, reference(e))
	}
	program := exec.CommandContext(ctx, path, arguments...)
	program.Stdout = stdout
	return runProgram(ctx, program)
}
