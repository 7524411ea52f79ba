package core

// RecordMail notes that the leader has sent the mail about all changes of jobs up to a log index, so that its successor
// sends only the rest. Feature level 9. Result: nil.
type RecordMail struct{ Index uint64 }

func (RecordMail) command() {}
