package adopt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
)

// pam_exec cannot set variables, and pam_env reads only a fixed path. So logins take turns: each writes the file, and
// the next two lines of its PAM stack read and remove it. The file's first line names the sshd whose turn it is.
const ownerLine = "# %d %d\n"

// maxTurn keeps an sshd that hangs from blocking other logins.
const maxTurn = 20 * time.Second

// WriteEnvFile waits for the turn of an sshd process, and writes its session's variables for pam_env.
func WriteEnvFile(ctx context.Context, path string, owner procfs.Stat, variables []string) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil { // private, because a reader could hold the lock
		return err
	}
	text := fmt.Sprintf(ownerLine, owner.PID, owner.Start) + strings.Join(variables, "\n") + "\n"
	for ctx.Err() == nil {
		if written, err := writeIfFree(path, text); written || err != nil {
			return err
		}
		time.Sleep(pollInterval)
	}
	return fmt.Errorf("timed out waiting for other logins: check that the PAM stack removes %s", path)
}

func writeIfFree(path, text string) (written bool, _ error) {
	lock, err := os.Open(filepath.Dir(path))
	if err != nil {
		return false, err
	}
	defer lock.Close()
	if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil || inUse(path) {
		return false, nil
	}
	return true, os.WriteFile(path, []byte(text), 0o600)
}

func inUse(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var owner procfs.Stat
	if _, err := fmt.Fscanf(file, ownerLine, &owner.PID, &owner.Start); err != nil {
		return false
	}
	info, err := file.Stat()
	return err == nil && time.Since(info.ModTime()).Abs() < maxTurn && isAlive(owner)
}
