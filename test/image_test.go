package test

import (
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/test/testenv"
)

// pushImage publishes an image with one layer, the variable OF_IMAGE and the working directory /work.
func pushImage(t *testing.T, reference string, archive []byte, options ...remote.Option) {
	t.Helper()
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(archive, types.DockerUncompressedLayer))
	if err != nil {
		t.Fatal(err)
	}
	if image, err = mutate.Config(image, v1.Config{Env: []string{"OF_IMAGE=image"}, WorkingDir: "/work"}); err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(reference, name.Insecure)
	if err == nil {
		err = remote.Write(tag, image, options...)
	}
	if err != nil {
		t.Fatal(err)
	}
}
