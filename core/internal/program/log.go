package program

import "bytes"

// logBuffer keeps the end of a log, in at most twice its limit.
type logBuffer struct {
	data  []byte
	limit int
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.data = append(b.data, p...)
	if len(b.data) > 2*b.limit {
		b.data = append(b.data[:0], b.end()...)
	}
	return len(p), nil
}

// end includes the byte before the limit, which tells whether a line begins there.
func (b *logBuffer) end() []byte { return b.data[max(len(b.data)-b.limit-1, 0):] }

// messages returns the last whole messages within the limit. An indented line continues a message. The rest of a message
// that is cut could be a user's text, which a reader would take for the start of another.
func (b *logBuffer) messages() []byte {
	if len(b.data) <= b.limit {
		return b.data
	}
	_, rest, _ := bytes.Cut(b.end(), []byte("\n"))
	for bytes.HasPrefix(rest, []byte(" ")) {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	return rest
}
