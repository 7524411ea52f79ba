package wire

import "github.com/rowelhq/rowel/core"

// OutputNotStored ends an agent's error about a stream that a job sends to a device or a pipe. No output is lost then.
const OutputNotStored = "is not a regular file: the job's output was not stored"

// IsNotStored reports whether an error in reading output is that refusal.
func IsNotStored(err error) bool { return core.CodeOf(err) == "output_not_stored" }

// Advance moves the request past a chunk of its response, so that repeating it resumes there.
func (q *LogsRequest) Advance(chunk *LogsResponse) {
	if attempt := chunk.GetAttempt(); attempt != 0 {
		q.SetAttempt(attempt)
	}
	next := chunk.GetOffset() + uint64(len(chunk.GetData()))
	if chunk.GetStream() == OutputStream_OUTPUT_STREAM_STDERR {
		q.StderrOffset = next
	} else {
		q.StdoutOffset = next
	}
}

// SetAttempt makes the request one for an attempt: from its beginning, if the offsets are another's.
func (q *LogsRequest) SetAttempt(attempt uint32) {
	if q.GetAttempt() != 0 && q.GetAttempt() != attempt {
		q.StdoutOffset, q.StderrOffset = 0, 0
	}
	q.Attempt = attempt
}
