package consensus

import "github.com/hashicorp/go-hclog"

// libraryLog is the logger of the Raft libraries. They report as errors both faults that they retry, such as an
// unreachable peer, and the consequences of a fatal fault. A failed controller logs one error, which names the cause,
// so their errors become warnings, and debug messages once the member has failed.
type libraryLog struct {
	hclog.Logger
	life *mortality // nil while the stores are opened
}

func (m *Member) libraryLog(name string) hclog.Logger {
	return libraryLog{m.logger.Named(name), m.life}
}

// Log implements hclog.Logger.
func (l libraryLog) Log(level hclog.Level, msg string, args ...any) {
	limit := hclog.Warn
	if l.life != nil && l.life.isDead() {
		limit = hclog.Debug
	}
	l.Logger.Log(min(level, limit), msg, args...)
}

// Warn implements hclog.Logger.
func (l libraryLog) Warn(msg string, args ...any) { l.Log(hclog.Warn, msg, args...) }

// Error implements hclog.Logger.
func (l libraryLog) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

// With implements hclog.Logger.
func (l libraryLog) With(args ...any) hclog.Logger { return libraryLog{l.Logger.With(args...), l.life} }

// Named implements hclog.Logger.
func (l libraryLog) Named(name string) hclog.Logger { return libraryLog{l.Logger.Named(name), l.life} }
