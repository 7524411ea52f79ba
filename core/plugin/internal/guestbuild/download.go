package guestbuild

import (
	"context"
	"fmt"
	"strings"
)

// download fetches the modules that a package imports with the user's proxy settings, into the module cache that the
// environment buildEnv names. Go verifies them against the embedded go.sum.
func (t toolchain) download(ctx context.Context, dir, pkg string, buildEnv []string) error {
	env := cleanEnv("GOENV", "GOPROXY", "GONOPROXY", "GOPRIVATE", "GOAUTH")
	for _, variable := range buildEnv {
		if strings.HasPrefix(variable, "GOCACHE=") || strings.HasPrefix(variable, "GOMODCACHE=") {
			env = append(env, variable)
		}
	}
	// A temporary module cache must be writable to be removed.
	if _, err := runGo(ctx, t.path, dir, append(env, "GOFLAGS=-mod=readonly -modcacherw"), "list", "-deps", "-buildvcs=false", "./"+pkg); err != nil {
		return fmt.Errorf("download its dependencies: %w: set GOPROXY, or run \"rowel plugin build\" on a connected machine", err)
	}
	return nil
}
