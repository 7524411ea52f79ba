package core

import "time"

// RecordMail notes that the leader has sent the mail about all changes of jobs up to a log index, so that its successor
// sends only the rest. Feature level 9. Result: nil.
type RecordMail struct {
	Index uint64
	Until time.Time // that of the log at Index, or a little later: the mail about earlier starts is sent
}

func (RecordMail) command() {}
