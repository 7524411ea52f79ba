// Package kmsg finds faults in the text of a kernel log, for the shipped health checks. It reads the output of dmesg and
// of journalctl. A message counts by how it begins, so the text of a user that the kernel quotes cannot imitate a fault.
package kmsg

import (
	"iter"
	"slices"
	"strings"
)

// Rule describes the messages of one fault. Its patterns are those of Match.
type Rule struct {
	Fault    string   // the name in a drain reason
	Starts   []string // the messages begin with one of these, in which * stands for part of a word; none: with anything
	Patterns []string // one of them matches a message that reports the fault
	Except   []string // unless one of these matches too
	Recovery []string // one of them matches a message that ends the fault of its device
}

// Finding is a fault that has not ended.
type Finding struct {
	Fault  string
	Device string // a PCI address; empty if the message has none
	Line   string // the first that reported it
}

// Find returns each fault of each device once, in the order of the log.
func Find(lines iter.Seq[Line], rules []Rule) (findings []Finding) {
	for line := range lines {
		for i := range rules {
			if rules[i].isAbout(line.Message) {
				findings = rules[i].apply(line, findings)
			}
		}
	}
	return findings
}

func (r *Rule) isAbout(message string) bool {
	for _, start := range r.Starts {
		if StartsWith(message, start) {
			return true
		}
	}
	return len(r.Starts) == 0
}

// StartsWith reports whether each word of a pattern begins the message's word in the same place.
func StartsWith(message, pattern string) bool {
	if message == "" || (pattern[0] != '*' && pattern[0] != message[0]) { // most messages
		return false
	}
	for wanted := range strings.SplitSeq(pattern, " ") {
		var word string
		word, message, _ = strings.Cut(message, " ")
		start, more, _ := strings.Cut(wanted, "*")
		if rest, begins := strings.CutPrefix(word, start); !begins || !Match(rest, more) {
			return false
		}
	}
	return true
}

func (r *Rule) apply(whole Line, findings []Finding) []Finding {
	line := whole.Message
	if len(r.Starts) == 0 { // a site's pattern may include the prefix
		line = whole.Text[:strings.Index(whole.Text, line)+len(line)]
	}
	reports := matchAny(line, r.Patterns) && !matchAny(line, r.Except)
	if !reports && !matchAny(line, r.Recovery) {
		return findings
	}
	device := pciAddress(line)
	same := func(f Finding) bool { return f.Fault == r.Fault && f.Device == device }
	switch {
	case !reports:
		return slices.DeleteFunc(findings, same)
	case slices.ContainsFunc(findings, same):
		return findings
	}
	return append(findings, Finding{Fault: r.Fault, Device: device, Line: whole.Text})
}

// Match reports whether a line contains a pattern, in which * stands for any text.
func Match(line, pattern string) bool {
	for part := range strings.SplitSeq(pattern, "*") {
		_, rest, found := strings.Cut(line, part)
		if !found {
			return false
		}
		line = rest
	}
	return true
}

func matchAny(line string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return Match(line, pattern) })
}

// pciAddress returns the first word such as "0000:3b:00.0:" without its last colon, or "".
func pciAddress(line string) string {
	for word := range strings.FieldsSeq(line) {
		address, endsInColon := strings.CutSuffix(word, ":")
		isHexadecimal := strings.Trim(address, "0123456789abcdef:.") == ""
		if endsInColon && isHexadecimal && Match(address, ":*:*.") {
			return address
		}
	}
	return ""
}
