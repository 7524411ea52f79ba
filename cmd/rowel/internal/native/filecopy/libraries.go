package filecopy

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// Libraries returns the paths of the shared libraries that ldd finds for a program. A script or a static program has none.
func Libraries(ctx context.Context, program string) ([]string, error) {
	listing, err := exec.CommandContext(ctx, "ldd", "--", program).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || !exit.Exited()) {
		return nil, fmt.Errorf("list the libraries of %s: %w", program, err)
	}
	return parseLibraries(string(listing)), nil
}

// parseLibraries reads lines such as "libz.so.1 => /lib/libz.so.1 (0x7f00)". The others are the loader, the vDSO, and
// libraries that only the nodes may have.
func parseLibraries(listing string) (paths []string) {
	for line := range strings.Lines(listing) {
		_, target, _ := strings.Cut(line, " => ")
		if end := strings.LastIndex(target, " (0x"); end > 0 {
			paths = append(paths, target[:end])
		}
	}
	return paths
}
