package plugin

import (
	"path"
	"strings"
	"time"
	"unicode"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	maxTail    = 32 << 10 // bytes of standard output and error that are kept of a call, the last ones
	maxLogLine = 1 << 10  // bytes
)

// output collects a guest's log lines and its standard output and error. Only the current call's goroutine uses it.
type output struct {
	log  hclog.Logger
	fuel *fuelMeter
	tail []byte

	lines   int // logged in this call
	perCall int // the limit of lines

	minute    time.Time // the start of the current minute
	inMinute  int       // lines since then
	perMinute int       // the limit of inMinute
	dropped   int       // lines that were dropped since the last warning
	warnedAt  time.Time // of the last warning
}

// reset begins a new call.
func (o *output) reset() {
	o.tail = o.tail[:0]
	o.lines = 0
	if now := time.Now(); now.Sub(o.minute) >= time.Minute {
		o.minute = now
		o.inMinute = 0
	}
}

// Write keeps the tail of standard output and error, only to explain a fault.
func (o *output) Write(p []byte) (int, error) {
	if len(p) >= maxTail {
		o.tail = append(o.tail[:0], p[len(p)-maxTail:]...)
		return len(p), nil
	}
	if over := len(o.tail) + len(p) - maxTail; over > 0 {
		o.tail = o.tail[over:]
	}
	o.tail = append(o.tail, p...)
	return len(p), nil
}

// printer is the guest's standard output and error. It checks the deadline at each write, because one call of fd_write
// can have millions of buffers.
type printer struct{ *output }

func (p printer) Write(b []byte) (int, error) {
	p.fuel.check()
	return p.output.Write(b)
}

// logLine logs a line, unless the guest has reached its limit.
func (o *output) logLine(level int32, line []byte) {
	line = line[:min(len(line), maxLogLine)]
	if o.lines == o.perCall || o.inMinute == o.perMinute {
		o.dropped++
		return
	}
	o.lines++
	o.inMinute++
	o.log.Log(hclogLevel(level), "plugin output", "text", printable(string(line)))
}

// finish ends a call. It warns of dropped lines at most once a minute.
func (o *output) finish() {
	if o.dropped == 0 || time.Since(o.warnedAt) < time.Minute {
		return
	}
	o.log.Warn("plugin output limit exceeded", "dropped_lines", o.dropped)
	o.dropped = 0
	o.warnedAt = time.Now()
}

func hclogLevel(level int32) hclog.Level {
	switch level {
	case abi.LogDebug:
		return hclog.Debug
	case abi.LogWarn:
		return hclog.Warn
	case abi.LogError:
		return hclog.Error
	}
	return hclog.Info
}

// lastOutput returns a crashed Go guest's message and its location, such as "panic: boom at main.go:7". For other
// guests it returns the last line of output.
func (o *output) lastOutput() string {
	tail := strings.TrimSpace(string(o.tail))
	start := max(strings.LastIndex(tail, "panic: "), strings.LastIndex(tail, "fatal error: "))
	if start < 0 {
		return printable(shorten(tail[strings.LastIndexByte(tail, '\n')+1:]))
	}
	lines := strings.Split(tail[start:], "\n")
	message := printable(shorten(strings.TrimSuffix(lines[0], " [recovered, repanicked]")))

	// Find the first frame outside the runtime. A frame is a function's line and an indented line with its location.
	first := 1
	for i, line := range lines {
		if strings.HasPrefix(line, "panic(") { // the frames above it have only passed the panic on
			first = i
		}
	}
	for i := first; i+1 < len(lines); i++ {
		isFrame := strings.HasPrefix(lines[i+1], "\t")
		isRuntime := strings.HasPrefix(lines[i], "panic(") || strings.HasPrefix(lines[i], "runtime.")
		if !isFrame || isRuntime {
			continue
		}
		location, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " ")
		return message + " at " + printable(shorten(path.Base(location)))
	}
	return message
}

// printable keeps a guest from writing control characters into the log.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}
