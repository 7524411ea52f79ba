package plugincmd

import (
	"context"
	"os"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core/plugin"
)

// openHost returns a host for running plugins in this process. It keeps their machine code in ROWEL_CODE_CACHE, or
// else in defaultCache. Without either, every load compiles the module.
func openHost(ctx context.Context, defaultCache string) (*plugin.Host, error) {
	dir := os.Getenv("ROWEL_CODE_CACHE")
	if dir == "" {
		return plugin.Open(ctx, plugin.Config{CacheDir: defaultCache})
	}
	host, err := plugin.Open(ctx, plugin.Config{CacheDir: dir})
	if err != nil {
		return nil, command.UsageErrorf("ROWEL_CODE_CACHE: %w; name a writable directory or unset it", err)
	}
	return host, nil
}
