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

// output takes what a guest says in one call. Only the call's goroutine uses it.
type output struct {
	log  hclog.Logger
	fuel *fuelMeter
	tail []byte

	lines    int // of this call
	mostOnce int // the most of them

	minute    time.Time // when the minute began that is counted
	inMinute  int       // lines since then
	perMinute int       // the most of them
	dropped   int       // lines that were dropped since the last warning
	told      time.Time // of the last warning
}

// reset begins a new call.
func (o *output) reset() {
	o.tail, o.lines = o.tail[:0], 0
	if now := time.Now(); now.Sub(o.minute) >= time.Minute {
		o.minute, o.inMinute = now, 0
	}
}

// Write takes standard output and error, which are kept only to explain a fault.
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

// printer is the guest's standard output and error. One call of fd_write may bring
// millions of pieces: the deadline holds between them too.
type printer struct{ *output }

func (p printer) Write(b []byte) (int, error) {
	p.fuel.check()
	return p.output.Write(b)
}

// logLine passes a line on, within the bounds.
func (o *output) logLine(level int32, line []byte) {
	line = line[:min(len(line), maxLogLine)]
	if o.lines == o.mostOnce || o.inMinute == o.perMinute {
		o.dropped++
		return
	}
	o.lines++
	o.inMinute++
	o.log.Log(hclogLevel(level), "plugin output", "text", printable(string(line)))
}

// finish ends a call: what was dropped is said once a minute.
func (o *output) finish() {
	if o.dropped == 0 || time.Since(o.told) < time.Minute {
		return
	}
	o.log.Warn("plugin output limit exceeded", "dropped_lines", o.dropped)
	o.dropped, o.told = 0, time.Now()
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

// lastOutput finds in the tail what a dying Go guest said and where: "panic: boom at main.go:7".
// Of other guests it is the last line.
func (o *output) lastOutput() string {
	tail := strings.TrimSpace(string(o.tail))
	start := max(strings.LastIndex(tail, "panic: "), strings.LastIndex(tail, "fatal error: "))
	if start < 0 {
		return printable(shorten(tail[strings.LastIndexByte(tail, '\n')+1:]))
	}
	lines := strings.Split(tail[start:], "\n")
	response, first := printable(shorten(strings.TrimSuffix(lines[0], " [recovered, repanicked]"))), 1
	for i, line := range lines {
		if strings.HasPrefix(line, "panic(") { // the frames above it have only passed the panic on
			first = i
		}
	}
	for i := first; i+1 < len(lines); i++ {
		function, place := lines[i], strings.TrimSpace(lines[i+1])
		if !strings.HasPrefix(lines[i+1], "\t") || strings.HasPrefix(function, "panic(") || strings.HasPrefix(function, "runtime.") {
			continue
		}
		place, _, _ = strings.Cut(place, " ")
		return response + " at " + printable(shorten(path.Base(place)))
	}
	return response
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
