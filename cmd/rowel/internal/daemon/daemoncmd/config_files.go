package daemoncmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// unitUsers are the users of the packaged units. The agent's runs as root.
var unitUsers = map[string]string{"controller": "rowel", "web": "rowel-web"}

// asUnitUser calls check with the effective IDs of a role's unit, if this process is root and the unit's user exists.
func asUnitUser(role string, check func() error) error {
	account, err := client.PatientAccounts().User(unitUsers[role])
	if err != nil || os.Geteuid() != 0 {
		return check()
	}
	groups, err := client.PatientAccounts().GroupIDs(account.UID)
	if err == nil {
		err = assumeIDs(account.UID, account.GID, groups)
	}
	if err != nil {
		return fmt.Errorf("switch to user %s: %w", account.Name, err)
	}
	defer func() { _ = syscall.Seteuid(0) }() // the process only prints and exits, so it needs no groups
	if err := check(); err != nil {
		return errors.Join(err, fmt.Errorf("these files were read as %s, the user of the packaged unit", account.Name))
	}
	return nil
}

// assumeIDs sets the effective IDs of the process. The user comes last, because only root can set the groups.
func assumeIDs(uid, gid uint32, groups []uint32) error {
	var ids []int
	for _, id := range groups {
		ids = append(ids, int(id))
	}
	if err := syscall.Setgroups(ids); err != nil {
		return err
	}
	if err := syscall.Setegid(int(gid)); err != nil {
		return err
	}
	return syscall.Seteuid(int(uid))
}

// accessWarnings names the files that a daemon needs only after its start, or the configuration itself, if it cannot open them.
func accessWarnings(c *config.Config, file, role string) (warnings []string) {
	warn := func(key, path string, err error) {
		warnings = append(warnings, fmt.Sprintf("%s: uid %d cannot use %s: %v", key, os.Geteuid(), path, err))
	}
	checkReadable := func(key, path string) {
		if err := unix.Faccessat(unix.AT_FDCWD, path, unix.R_OK, unix.AT_EACCESS); err != nil && filepath.IsAbs(path) {
			warn(key, path, err)
		}
	}
	checkReadable("configuration file", file)
	daemon := config.AgentDaemon
	switch role {
	case "web":
		return warnings
	case "controller":
		daemon = config.ControllerDaemon
		checkReadable("reconfigure.slurm_conf", c.Reconfigure.SlurmConf)
		for _, seed := range c.Seeds {
			checkReadable("plugin "+seed.Name, seed.File)
		}
	}
	for _, unusable := range sharedconf.UnusableFiles(c, daemon) {
		warn(unusable.Key, unusable.Path, unusable.Err)
	}
	return warnings
}
