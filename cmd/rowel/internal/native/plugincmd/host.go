package plugincmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/plugin"
)

// OpenHost returns a host for running plugins in this process. It keeps their machine code in ROWEL_CODE_CACHE, or
// else in defaultCache. Without either, every load compiles the module. log may be nil.
func OpenHost(ctx context.Context, defaultCache string, log hclog.Logger) (*plugin.Host, error) {
	dir := os.Getenv("ROWEL_CODE_CACHE")
	if dir == "" {
		return plugin.Open(ctx, plugin.Config{CacheDir: defaultCache, Logger: log})
	}
	host, err := plugin.Open(ctx, plugin.Config{CacheDir: dir, Logger: log})
	if err != nil {
		return nil, command.UsageErrorf("ROWEL_CODE_CACHE: %w; name a writable directory or unset it", err)
	}
	return host, nil
}

// authorLog prints each distinct line that a plugin logs once, since a trial repeats its calls. It leaves out stack
// traces, which the report has.
func authorLog(w io.Writer) hclog.Logger {
	seen := map[string]bool{} // the logger's lock guards it
	return hclog.New(&hclog.LoggerOptions{
		Output: w, DisableTime: true,
		Exclude: func(_ hclog.Level, message string, args ...any) bool {
			line := message + fmt.Sprint(args...)
			repeated := seen[line]
			seen[line] = true
			return repeated || slices.Contains(args, "trace")
		},
	})
}
