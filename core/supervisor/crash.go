package supervisor

import (
	"bufio"
	"io"
	"os"
	"strings"
	"time"
)

// maxHeadlineBytes limits the logged reason of a crash. The full text is on the child's standard error.
const maxHeadlineBytes = 1 << 10

// crashWait is how long the parent waits for the crash text after the child has exited, in case another process holds
// the pipe open.
const crashWait = time.Second

// crashReader drains a child's crash output, so that the child never blocks on the pipe. It keeps the first paragraph,
// in which Go prints the reason.
type crashReader struct {
	pipe  *os.File
	first chan string // receives the first paragraph when the pipe ends
}

func readCrash(pipe *os.File) *crashReader {
	r := &crashReader{pipe: pipe, first: make(chan string, 1)}
	go func() {
		defer pipe.Close()
		buffered := bufio.NewReader(pipe)
		paragraph := firstParagraph(buffered)
		_, _ = io.Copy(io.Discard, buffered)
		r.first <- paragraph
	}()
	return r
}

// headline returns the reason for the crash as one line, or "" if there was none. Call it after the child has exited.
func (r *crashReader) headline() string {
	select {
	case line := <-r.first:
		return line
	case <-time.After(crashWait):
		r.pipe.Close() // ends the reading goroutine
		return <-r.first
	}
}

// firstParagraph joins the lines up to the first empty one.
func firstParagraph(text *bufio.Reader) string {
	var lines []string
	for size := 0; size < maxHeadlineBytes; {
		line, isPrefix, err := text.ReadLine()
		endsParagraph := len(line) == 0 && size > 0
		if err != nil || endsParagraph {
			break
		}
		if len(line) > 0 {
			lines = append(lines, strings.TrimSpace(string(line)))
		}
		size += len(line)
		if isPrefix {
			break
		}
	}
	headline := strings.Join(withReason(lines), "; ")
	end := min(len(headline), maxHeadlineBytes)
	return strings.ToValidUTF8(headline[:end], "?")
}

// withReason adds a reason if the crash text has none. The runtime writes the reason for a panic or a signal to the
// crash output. For a fatal error (a deadlock, out of memory, concurrent map writes) it writes the reason only to
// standard error.
func withReason(lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	for _, reason := range []string{"panic: ", "[signal ", "SIG"} {
		if strings.HasPrefix(lines[0], reason) {
			return lines
		}
	}
	where := lines[:min(2, len(lines))]
	return append([]string{"fatal error in the Go runtime: see standard error"}, where...)
}
