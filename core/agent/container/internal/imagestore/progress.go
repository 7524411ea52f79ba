package imagestore

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/term"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// status is how far a pull is. Writing to it counts the bytes.
type status struct {
	mu          sync.Mutex
	phase       string
	done, total int64
}

func (s *status) begin(phase string, total int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.phase, s.done, s.total = phase, 0, total
}

func (s *status) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done += int64(len(p))
	return len(p), nil
}

func (s *status) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.total == 0 {
		return s.phase
	}
	return fmt.Sprintf("%s %s: %d%%", s.phase, formatSize(s.total), min(100, int(100*float64(s.done)/float64(s.total))))
}

// reporter tells the user of a pull: in one line, and on a terminal with a status below it. Of a step's tasks only the
// first reports, also while another one pulls.
type reporter struct {
	to       io.Writer
	name     string
	terminal bool
	begun    bool
	shown    string
}

func newReporter(r Request, name string) *reporter {
	if rank := r.variable("SLURM_PROCID"); r.Progress == nil || r.Scratch != "" && rank != "" && rank != "0" {
		return &reporter{to: io.Discard}
	}
	file, isFile := r.Progress.(*os.File)
	isTask := r.Scratch != "" && r.variable("SLURM_STEP_ID") != ""
	terminal := isFile && term.IsTerminal(int(file.Fd())) || isTask && r.variable(containerenv.Progress) == "1"
	return &reporter{to: r.Progress, name: name, terminal: terminal}
}

func (r *reporter) show(status string) {
	if !r.begun {
		r.begun = true
		fmt.Fprintf(r.to, "rowel: pulling image %s\n", r.name)
	}
	if r.terminal && status != r.shown {
		fmt.Fprintf(r.to, "\r%-*s", len(r.shown), status)
		r.shown = status
	}
}

// end replaces the status by a whole line. srun holds an unfinished one back while a step has several tasks.
func (r *reporter) end(err error) {
	outcome := "done"
	if err != nil {
		outcome = "failed"
	}
	if r.shown != "" {
		fmt.Fprintf(r.to, "\r%-*s\n", len(r.shown), outcome)
	}
}

func formatSize(bytes int64) string {
	size, units := float64(bytes)/1024, "KMGTPE"
	for ; size >= 1024; size /= 1024 {
		units = units[1:]
	}
	return fmt.Sprintf("%.1f %ciB", size, units[0])
}

// printable keeps a registry's or a program's text from controlling the terminal.
func printable(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}
