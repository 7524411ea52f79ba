package daemoncmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/core/config"
)

// lines is a writer that sends each write to the channel.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestSIGHUPAppliesLogLevelAndListsKeysNeedingRestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.hcl")
	log := make(lines, 10)
	logger := hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Info})
	reloadOnSIGHUP(t.Context(), hangup.Catch(), config.Default(), func() (*config.Config, error) { return config.Load(file) }, logger)

	hangUp := func(content, want string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := unix.Kill(os.Getpid(), unix.SIGHUP); err != nil {
			t.Fatal(err)
		}
		if line := <-log; !strings.Contains(line, want) {
			t.Errorf("with %q the log says %q, want %q in it", content, line, want)
		}
	}
	hangUp(`log { level = "debug" }`, "log_level=debug")
	if !logger.IsDebug() {
		t.Error("the level is as before")
	}
	hangUp(`log { level = "loud" }`, "keeping the previous configuration")
	hangUp(`data_dir = "/elsewhere"`, "configuration reloaded")
	if line := <-log; !strings.Contains(line, "data_dir") || strings.Contains(line, "log.level") {
		t.Errorf("of what needs a restart the log says %q", line)
	}
}
