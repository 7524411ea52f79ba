package core

import "time"

// The numbers of audit events that the state keeps. Denials have a separate limit, so that a flood of denied
// requests cannot evict the record of real changes.
const (
	MaxAuditEvents  = 10_000
	MaxAuditDenials = 2_000
)

// AuditEvent is an entry of the audit log: a request that was applied, failed or was denied. It contains no
// secrets.
type AuditEvent struct {
	Number  uint64    // sequence number, set when it is applied; denials are numbered separately
	At      time.Time // of the last occurrence; zero: the time at which it is applied
	User    string
	From    string  // the client's address, or "socket"
	Call    string  // "NodeService.Drain"
	Target  string  // a description of the target; empty if Call implies it
	Refused string  // why the request failed; empty if it succeeded
	Coded   Message // Refused as a code, from feature level 6
	Denied  bool    // refused with permission denied
	Times   uint32  // the number of identical denials merged into this event

	Automatic bool // an automation's action. These are numbered and limited separately, like denials
}

// Audited is a command with its audit event. Both are applied atomically, and the event records the command's
// outcome. Result: the command's.
type Audited struct {
	Command
	Event AuditEvent
}

// RecordEvents adds audit events for requests that did not change the state. Result: nil.
type RecordEvents struct{ Events []AuditEvent }

func (RecordEvents) command() {}
