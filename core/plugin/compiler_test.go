package plugin

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/plugin/internal/pace"
)

// TestCompilerProcess is the child process of the tests below.
func TestCompilerProcess(t *testing.T) {
	switch args := flag.Args(); flag.Arg(0) {
	case "compile":
		syscall.Exit(RunCompiler(t.Context(), args[1:], os.Stdin, os.Stdout))
	case "large":
		runtime.KeepAlive(bytes.Repeat([]byte{1}, 128<<20)) // the garbage of a large module
		code := RunCompiler(t.Context(), args[1:], os.Stdin, os.Stdout)
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		if held := (memory.HeapSys - memory.HeapReleased) >> 20; held > 32 {
			fmt.Printf("the compiler exits with a heap of %d MiB", held)
			code = exitInvalidModule
		}
		syscall.Exit(code)
	case "unavailable":
		syscall.Exit(exitUnavailable)
	case "killed":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}
}

// loadInChild loads a module with a compiler process that behaves as mode says, and returns the host's log.
func loadInChild(t *testing.T, dir, mode string, module []byte) (string, error) {
	t.Helper()
	logger, log := recorder()
	host, err := Open(t.Context(), Config{CacheDir: dir, Logger: logger})
	must(t, err)
	host.CompileInChild("-test.run=^TestCompilerProcess$", mode)
	p, err := host.Load(t.Context(), "m", module, Limits{})
	if err == nil {
		must(t, p.Close(context.Background()))
	}
	return log.String(), err
}

func TestChildCompilesUnlessTheCacheFitsTheHost(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		name, remove string
		compiles     bool
	}{{"empty", "none", true}, {"filled", "none", false}, {"from another host", "host-*", true}, {"corrupt", meteredFile, true}} {
		files, _ := filepath.Glob(filepath.Join(dir, "*", step.remove))
		for _, file := range files {
			must(t, os.Remove(file))
		}
		log, err := loadInChild(t, dir, "compile", minimal().bytes())
		if err != nil || strings.Contains(log, "plugin compiled") != step.compiles || strings.Contains(log, "WARN") {
			t.Errorf("a cache that is %s: %v\n%s", step.name, err, log)
		}
	}
}

func TestChildReportsAnInvalidModuleAsTheHostWould(t *testing.T) {
	module := minimal().bytes()
	module[len(module)-1] ^= 0xff
	host, err := Open(t.Context(), Config{})
	must(t, err)
	_, want := host.Load(t.Context(), "m", module, Limits{})
	log, got := loadInChild(t, t.TempDir(), "compile", module)
	if want == nil || got == nil || got.Error() != want.Error() || strings.Contains(log, "WARN") {
		t.Errorf("got %v, want %v\n%s", got, want, log)
	}
}

func TestHostCompilesOnlyIfTheChildCouldNotTry(t *testing.T) {
	if log, err := loadInChild(t, t.TempDir(), "unavailable", minimal().bytes()); err != nil {
		t.Errorf("without a usable child: %v\n%s", err, log)
	}
	if _, err := loadInChild(t, t.TempDir(), "killed", minimal().bytes()); err == nil {
		t.Error("the host compiled a module that had killed the child")
	}
}

func TestGuestPausesUnderASmallQuotaAndStillTimesOut(t *testing.T) {
	p := load(t, zooModule(t), Limits{})
	p.limits.Deadline = 200 * time.Millisecond
	p.fuel.pacer = pace.For(func() pace.Quota { return pace.Quota{Time: 10 * time.Millisecond, Period: 100 * time.Millisecond} })
	_, err := p.Cycle(t.Context(), picture(seedLoop))
	if fault, ok := errors.AsType[*Fault](err); !ok || fault.Kind != FaultDeadline {
		t.Errorf("the call ends with %v, want a timeout", err)
	}
	if p.fuel.grace == p.limits.Deadline && p.fuel.used > 1e8 {
		t.Errorf("the guest used %d units of fuel without a pause", p.fuel.used)
	}
}

func TestChildReleasesItsMemoryBeforeItExits(t *testing.T) {
	_, err := loadInChild(t, t.TempDir(), "large", minimal().bytes())
	must(t, err)
}
