package container

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// sifScript reads a SIF image's variables.
const sifScript = `for script in /.singularity.d/env/*.sh; do [ ! -f "$script" ] || . "$script"; done; exec "$@"`

// runImageScripts gives a step the variables of a SIF image, and the variables and directory that the entry point
// leaves. As in Pyxis, the entry point runs once for a step on a node, and not around each task.
func (k *keeper) runImageScripts(ctx context.Context, t *task, s *step) error {
	config := k.root.config
	withEntrypoint := len(config.entrypoint) > 0 && t.wants(containerenv.Entrypoint, k.Settings.Entrypoint)
	if t.Quick && (config.sifScripts || withEntrypoint) {
		return errSlow
	}
	if config.sifScripts && hasFile(s.instance.plan.Path, "/bin/sh") {
		words := []string{shellOf(s.instance.plan.Path), "-c", sifScript, "sh"}
		changed, _, output, err := k.capture(ctx, s, words, map[string]string{"PATH": systemPath})
		if err != nil {
			return fmt.Errorf("the image's scripts in /.singularity.d/env failed: %w\n%s", err, output)
		}
		s.image["PATH"] = systemPath
		maps.Copy(s.image, changed)
		config.env = environ.List(s.image)
	} else if config.sifScripts {
		fmt.Fprintln(t.notes, "rowel: the image has no /bin/sh, so its variables in /.singularity.d/env are not set")
	}
	if config.sifScripts = false; !withEntrypoint {
		return nil
	}
	given, kept := map[string]string{"PATH": systemPath}, strings.Split(t.options[Keep], ",")
	for name, value := range t.variables {
		if strings.HasPrefix(name, "SLURM_") && name != "SLURM_TMPDIR" || slices.Contains([]string{"HOME", "USER", "LOGNAME", "TERM"}, name) {
			given[name] = value
		}
	}
	if s.asRoot && k.Settings.RootHome {
		given["HOME"] = "/root"
	}
	maps.Copy(given, s.image)
	for _, name := range kept {
		if value, set := t.variables[name]; set {
			given[name] = value
		}
	}
	changed, dir, output, err := k.capture(ctx, s, config.entrypoint, given)
	if err != nil {
		return fmt.Errorf("the image's entry point did not run its command: %w; try --no-container-entrypoint\n%s", err, output)
	}
	if t.wants(containerenv.EntrypointLog, false) {
		fmt.Fprint(t.notes, output)
	}
	if maps.Copy(s.image, changed); t.options[Workdir] == "" {
		s.dir = dir
	}
	return nil
}

const (
	// captureScript tells the keeper its PID, and waits while that reads its environment. Scripts rarely use descriptor 9.
	captureScript = `echo $$ >&9; read -r done <&9; exit 0`
	captureFD     = 9

	maxOutputBytes = 64 << 10
)

// capture runs a command in a step's container, followed by a shell. It returns the variables that the shell got and the
// command did not, and the shell's directory.
func (k *keeper) capture(
	ctx context.Context, s *step, words []string, given map[string]string,
) (changed map[string]string, dir, output string, err error) {
	log, err := os.CreateTemp(k.dir, "output-")
	if err != nil {
		return nil, "", "", err
	}
	defer func() {
		text := make([]byte, maxOutputBytes)
		n, _ := log.ReadAt(text, 0)
		output = string(text[:n])
		_, _ = log.Close(), os.Remove(log.Name())
	}()
	command := &spawn.Command{
		Args: slices.Concat(words, []string{"/bin/sh", "-c", captureScript}), Env: environ.List(given), Dir: s.dir,
		Namespaces: s.instance.namespaces, Filter: ownershipFilter(),
	}
	if !s.instance.hasDir(s.dir) { // the entry point may create it
		command.Dir = "/"
	}
	if !s.asRoot {
		user, err := k.nestedUser()
		if err != nil {
			return nil, "", "", err
		}
		command.Namespaces = append(slices.Clip(command.Namespaces), user)
	}
	containerlink.Locate(command)
	pid, socket, err := startCaptured(command, log)
	if err != nil {
		return nil, "", "", err
	}
	defer socket.Close()
	s.scripts = append(s.scripts, pid)
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	go func() {
		for unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
		}
		_ = socket.Close() // its background processes may hold the other end
	}()
	shell, err := bufio.NewReader(socket).ReadString('\n')
	if err != nil {
		status := s.endScripts()
		if status.Signaled() {
			return nil, "", "", fmt.Errorf("it was killed by %s", unix.SignalName(status.Signal()))
		}
		return nil, "", "", fmt.Errorf("it exited with code %d", status.ExitStatus())
	}
	process := filepath.Join("/proc", filepath.Base(strings.TrimSpace(shell)))
	text, readErr := os.ReadFile(process + "/environ")
	dir, err = os.Readlink(process + "/cwd")
	changed = variablesOf(strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 }))
	maps.DeleteFunc(changed, func(name, value string) bool {
		old, known := given[name]
		return known && old == value || slices.Contains([]string{"_", "SHLVL", "PWD", "OLDPWD"}, name)
	})
	return changed, dir, "", errors.Join(readErr, err)
}

// startCaptured starts a command whose output goes to a log, and returns the other end of its captureFD.
func startCaptured(command *spawn.Command, log *os.File) (pid int, socket *os.File, err error) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return 0, nil, err
	}
	defer null.Close()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, err
	}
	_ = unix.SetNonblock(pair[0], true) // so that closing it ends a read
	socket, theirs := os.NewFile(uintptr(pair[0]), "socket"), os.NewFile(uintptr(pair[1]), "socket")
	defer theirs.Close()
	command.Files = append(slices.Repeat([]*os.File{null}, captureFD), theirs)
	command.Files[1], command.Files[2] = log, log
	if pid, err = spawn.Start(command); err != nil {
		return 0, nil, errors.Join(err, socket.Close())
	}
	return pid, socket, nil
}

// endScripts kills what the image's scripts have left running, and returns how the last one ended. Until then they are
// not reaped, so that their process groups keep their IDs.
func (s *step) endScripts() (status unix.WaitStatus) {
	for _, pid := range s.scripts {
		_ = unix.Kill(-pid, unix.SIGKILL)
		for err := error(unix.EINTR); err == unix.EINTR; {
			_, err = unix.Wait4(pid, &status, 0, nil)
		}
	}
	s.scripts = nil
	return status
}
