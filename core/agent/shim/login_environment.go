package shim

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// loginVariable is set by sbatch --get-user-env. Its value is the timeout in seconds, or 0 for the default.
const loginVariable = "ROWEL_GET_USER_ENV"

const defaultLoginTimeout = 2 * time.Minute

// errLoginTimeout fails the launch: the job would find other programs than in its other runs.
var errLoginTimeout = errors.New("the login shell has not printed its environment")

// loginScript has the login shell of user $1 print its environment between two markers $2. The shell reads the
// commands from a pipe, because csh accepts -l only as its sole option.
const loginScript = `SHELL=$(getent passwd "$1" | cut -d: -f7); export SHELL="${SHELL:-/bin/sh}"
echo "printf $2; /usr/bin/env -0; printf $2" | "$SHELL" -l`

// loginTimeout reports whether a job is to start from its user's login environment, and how long that may take. An
// --export without ALL implies it, as in Slurm.
func loginTimeout(submitted []string) (time.Duration, bool) {
	text, asked := environ.Lookup(submitted, loginVariable)
	if seconds, _ := strconv.ParseUint(text, 10, 16); seconds > 0 {
		return time.Duration(seconds) * time.Second, true
	}
	export, limited := environ.Lookup(submitted, "ROWEL_EXPORT_ENV")
	return defaultLoginTimeout, asked || (limited && !slices.Contains(strings.Split(export, ","), "ALL"))
}

// submittedEnvironment returns the job's variables on top of its user's login environment, if it asks for that. After
// an error but errLoginTimeout, the result is still usable: it lacks only the login's variables.
func (j *job) submittedEnvironment(acc account) ([]string, error) {
	timeout, wanted := loginTimeout(j.payload.Environment)
	if !wanted {
		return j.payload.Environment, nil
	}
	submitted := environ.Without(j.payload.Environment, loginVariable)
	marker, scope := rand.Text(), j.untilStopped().Within(timeout)
	output, err := j.capture(command{
		path: "/bin/sh", argv: []string{"sh", "-c", loginScript, "sh", number(uint64(j.info.Spec.UID)), marker},
		environment: []string{"HOME=" + acc.home, "USER=" + acc.name, "LOGNAME=" + acc.name, "PATH=" + defaultPath},
		directory:   "/", credential: acc.credential, cgroups: j.members.cgroups(),
	}, scope, scope, core.MaxPayloadBytes)
	if errors.As(err, new(*userfs.HangError)) {
		err = fmt.Errorf("%w after %v", errLoginTimeout, timeout)
	}
	if parts := strings.Split(output, marker); len(parts) >= 3 {
		return underlay(submitted, strings.Split(parts[len(parts)-2], "\x00")), nil
	}
	if errors.Is(err, errLoginTimeout) {
		return nil, err
	}
	if err == nil {
		err = errors.New("the login shell exited before it printed its environment")
	}
	return submitted, fmt.Errorf("the job runs without the login environment of %s: %w", acc.name, err)
}

// underlay adds the variables of a login that the submitted ones do not set, except those about the shell itself.
func underlay(submitted, login []string) []string {
	for _, variable := range login {
		name, _, valid := strings.Cut(variable, "=")
		if _, given := environ.Lookup(submitted, name); valid && !given && !slices.Contains([]string{"_", "PWD", "OLDPWD", "SHLVL"}, name) {
			submitted = append(submitted, variable)
		}
	}
	return submitted
}
