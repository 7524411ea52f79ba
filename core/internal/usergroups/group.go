package usergroups

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"os/user"
	"strings"
)

// getentNotFound is the exit status of getent for an unknown key.
const getentNotFound = 2

// ByName is user.LookupGroup for groups of any size.
func ByName(name string) (*user.Group, error) {
	group, err := user.LookupGroup(name)
	if isTooLarge(err) {
		return getent(name, user.UnknownGroupError(name))
	}
	return group, err
}

// ByID is user.LookupGroupId for groups of any size.
func ByID(gid string) (*user.Group, error) {
	group, err := user.LookupGroupId(gid)
	if isTooLarge(err) {
		return getent(gid, user.UnknownGroupIdError(gid))
	}
	return group, err
}

// isTooLarge reports whether os/user has given up on an entry over 1 MiB. In /etc/group, that may be any line before
// the wanted one. The error has no type. No other error is retried, because getent reports every failure as "not found".
func isTooLarge(err error) bool {
	return err != nil && strings.Contains(err.Error(), "internal buffer exceeds")
}

// getent looks up a group by its name or GID.
func getent(key string, notFound error) (*user.Group, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	output, err := exec.CommandContext(ctx, "/usr/bin/getent", "group", "--", key).Output()
	if fields := strings.SplitN(string(output), ":", 4); len(fields) == 4 { // as in IDs, the exit status may be lost
		return &user.Group{Name: strings.Clone(fields[0]), Gid: strings.Clone(fields[2])}, nil
	}
	if exit, exited := errors.AsType[*exec.ExitError](err); exited && exit.ExitCode() == getentNotFound {
		return nil, notFound
	}
	// Not %w: a missing program must not count as a missing group.
	return nil, fmt.Errorf("look up group %s: an entry exceeds 1 MiB, and getent gives no answer: %v", key, err)
}
