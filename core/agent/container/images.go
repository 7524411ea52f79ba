package container

import (
	"context"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
)

// The types of "rowel image".
type (
	// ImageRequest names an image to pull.
	ImageRequest = imagestore.Request
	// CachedImage is an image in the user's cache.
	CachedImage = imagestore.Cached
)

// PullImage adds an image to the user's cache, or writes it to the file output if that is not empty.
func PullImage(ctx context.Context, r ImageRequest, output string) (CachedImage, error) {
	return imagestore.Pull(ctx, r, output)
}

// ListImages returns the images in the user's cache, the most recently used first.
func ListImages(ctx context.Context, settings containerenv.Settings) ([]CachedImage, error) {
	return imagestore.List(ctx, settings)
}

// RemoveImages deletes the images with a name or digest from the user's cache, or without one all that are not in use.
func RemoveImages(ctx context.Context, settings containerenv.Settings, name string) ([]CachedImage, error) {
	return imagestore.Remove(ctx, settings, name)
}

// ImageFileName returns the name that enroot gives the file of an imported image.
func ImageFileName(name string) (string, error) { return imagestore.FileName(name) }
