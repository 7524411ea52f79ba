package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// logDir has the output of each stage, below the source tree.
const logDir = "bin/ci"

// result is what happened to one stage.
type result struct {
	name     string
	err      error // nil: it passed
	began    time.Time
	wall     time.Duration
	cpu      time.Duration // of make and of all processes that were waited for
	tests    []testTime
	failures []testFailure
}

// lane says what a stage runs beside. The stages of one lane run in sequence.
type lane int

const (
	foreground lane = iota

	// background begins after the earlier stages of the foreground, and gets only the CPU time that the later ones leave.
	// It can be paused for long, so it is for work without deadlines.
	background

	// alone is the foreground, once the background has ended.
	alone
)

// runner runs stages. The goroutine of a stage owns its result until run returns.
type runner struct {
	dir string // has the Makefile

	mu  sync.Mutex
	out io.Writer // guarded by mu
}

// run runs every stage, whether the earlier ones have passed or not.
func (r *runner) run(ctx context.Context, stages []stage) ([]result, error) {
	if err := os.MkdirAll(filepath.Join(r.dir, logDir), 0o755); err != nil {
		return nil, err
	}
	results := make([]result, len(stages))
	idle := make(chan struct{}) // closed when the background has ended
	close(idle)
	for i, s := range stages {
		switch s.lane {
		case background:
			earlier, ended := idle, make(chan struct{})
			idle = ended
			go func() {
				defer close(ended)
				<-earlier
				results[i] = r.runStage(ctx, s)
			}()
		case alone:
			<-idle
			results[i] = r.runStage(ctx, s)
		case foreground:
			results[i] = r.runStage(ctx, s)
		}
	}
	<-idle
	return results, nil
}

func (r *runner) runStage(ctx context.Context, s stage) result {
	done := result{name: s.name, began: time.Now(), err: ctx.Err()}
	if done.err != nil {
		return done
	}
	path := filepath.Join(r.dir, logDir, s.name+".log")
	log, err := os.Create(path)
	if err != nil {
		done.err = err
		return done
	}
	r.printf("== %s begins\n", s.name)

	output := newTestOutput(log)
	command := r.command(ctx, s)
	command.Stdout = output
	command.Stderr = output
	err = command.Run()
	done.err = errors.Join(err, output.Close(), log.Close())
	done.wall = time.Since(done.began)
	done.tests, done.failures = output.times(), output.failures
	if state := command.ProcessState; state != nil {
		done.cpu = state.UserTime() + state.SystemTime()
	}

	if done.err == nil {
		r.printf("== %s passed in %.0f s\n", s.name, done.wall.Seconds())
	} else {
		text, _ := os.ReadFile(path) // the error is printed anyway
		r.printf("%s== %s FAILED in %.0f s: %v\n", text, s.name, done.wall.Seconds(), done.err)
	}
	return done
}

func (r *runner) command(ctx context.Context, s stage) *exec.Cmd {
	argv := []string{"make", "--no-print-directory", s.makeTarget()}
	if !s.plain {
		argv = append(argv, "TESTFLAGS=-json "+s.testFlags)
	}
	argv = append(argv, s.variables...)
	if s.lane == background {
		argv = append([]string{"chrt", "--idle", "0"}, argv...)
	}
	command := exec.CommandContext(ctx, argv[0], argv[1:]...)
	command.Dir = r.dir
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) } // make passes it on
	command.WaitDelay = 10 * time.Second
	return command
}

func (r *runner) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, format, args...)
}
