package kmsg

import (
	"iter"
	"strings"
)

// Line is one line of a log.
type Line struct {
	Text    string // as it is in the log
	Message string // without the time and other prefixes, and without the end in which the kernel quotes a user's text
}

// quotes begin the part of a message that has the name of a user's program, file or cgroup.
var quotes = []string{"traps: ", "audit: ", "oom-kill:", "Memory cgroup ", " for process ", " in process ", "(path: "}

// segfault is in a message that begins with the name of a user's program, and ends with that of a file.
const segfault = "]: segfault at "

// Lines returns the lines of a log that match none of the ignored patterns, and that cannot be a user's words.
//
// A name can have line breaks, after which dmesg and journalctl indent the text. Such a line counts only if it begins
// like the first line of its message.
func Lines(log string, ignored []string) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		sender, hasMessage := "", false
		for raw := range strings.Lines(log) {
			line := Line{Text: strings.TrimSpace(raw)}
			line.Message = withoutPrefix(line.Text)
			firstWord, _, _ := strings.Cut(line.Message, " ")
			continues := raw[0] == ' '
			if !continues {
				sender, hasMessage = firstWord, true
			}
			if strings.Contains(raw, segfault) {
				sender = ""
			}
			if (hasMessage && firstWord != sender) || strings.Contains(raw, segfault) || matchAny(raw, ignored) {
				continue
			}
			for _, start := range quotes {
				line.Message, _, _ = strings.Cut(line.Message, start)
			}
			if !yield(line) {
				return
			}
		}
	}
}

// withoutPrefix removes what dmesg, journalctl, a syslog daemon and /dev/kmsg put before a message.
func withoutPrefix(line string) string {
	if strings.HasPrefix(line, "kern  :") { // dmesg -x, with the level
		_, line, _ = strings.Cut(line[len("kern  :"):], ": ")
	}
	line = withoutBrackets(line)
	if before, message, found := strings.Cut(line, "kernel: "); found && isTimeAndHost(strings.Fields(before)) {
		return withoutBrackets(message)
	}
	if line == "" || !hasDigit(line[:1]) {
		return line
	}
	word, rest, _ := strings.Cut(line, " ")
	switch {
	case Match(word, "-*-*T*:*:"):
		return rest
	case Match(word, ",*,*,*;"):
		_, line, _ = strings.Cut(line, ";")
	}
	return line
}

// withoutBrackets removes the level, the time and the caller.
func withoutBrackets(line string) string {
	for _, brackets := range []string{"<>", "[]", "[]"} {
		if line == "" || line[0] != brackets[0] {
			continue
		}
		if inside, rest, _ := strings.Cut(line[1:], brackets[1:]); hasDigit(inside) && !strings.HasPrefix(inside, "drm") {
			line = strings.TrimLeft(rest, " ")
		}
	}
	return line
}

// isTimeAndHost reports whether words are like "Dec 01 10:00:00 n1". Either part may be missing.
func isTimeAndHost(words []string) bool {
	const maxName = 4 // of a month, a day or a time zone
	for i, word := range words {
		isHost := i == len(words)-1
		isOfMessage := strings.HasSuffix(word, ":") || strings.ContainsAny(word, `'"`)
		isTooLongForDate := !isHost && !hasDigit(word) && len(word) > maxName
		if isOfMessage || isTooLongForDate {
			return false
		}
	}
	return true
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }
