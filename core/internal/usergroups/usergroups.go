// Package usergroups looks up groups beyond the limits of os/user: 2,048 groups for a user, and 1 MiB for a group.
package usergroups

import (
	"context"
	"fmt"
	"os/exec"
	"os/user"
	"strings"
	"time"
)

const timeout = 30 * time.Second

// IDs returns the IDs of all groups of a user.
func IDs(u *user.User) ([]string, error) {
	ids, err := u.GroupIds()
	if err == nil {
		return ids, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	// A shim reaps all its children, so the exit status may be lost. A complete line shows success.
	output, idErr := exec.CommandContext(ctx, "/usr/bin/id", "-G", "--", u.Username).Output()
	if ids = strings.Fields(string(output)); len(ids) == 0 || output[len(output)-1] != '\n' {
		return nil, fmt.Errorf("%w; id -G: %v", err, idErr)
	}
	return ids, nil
}
