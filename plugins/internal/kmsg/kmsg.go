// Package kmsg finds faults in the text of a kernel log, for the shipped health checks. It accepts any prefix before a
// message, so that the output of dmesg and of journalctl both work.
package kmsg

import (
	"iter"
	"slices"
	"strings"
)

// Rule describes the messages of one fault. Its patterns are those of Match.
type Rule struct {
	Fault    string   // the name in a drain reason
	Source   string   // text that all the messages have, such as the driver's name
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

// Lines returns the lines of a log that match none of the ignored patterns. It cuts off the part in which the kernel
// quotes a user's file or cgroup names, which could otherwise imitate a fault.
func Lines(log string, ignored []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(log) {
			if matchAny(line, ignored) {
				continue
			}
			for _, start := range []string{"]: segfault at ", "traps: ", "audit: ", "oom-kill:", "Memory cgroup "} {
				line, _, _ = strings.Cut(line, start)
			}
			if !yield(strings.TrimSpace(line)) {
				return
			}
		}
	}
}

// Find returns each fault of each device once, in the order of the log.
func Find(lines iter.Seq[string], rules []Rule) (findings []Finding) {
	for line := range lines {
		for i := range rules {
			if rule := &rules[i]; strings.Contains(line, rule.Source) {
				findings = rule.apply(line, findings)
			}
		}
	}
	return findings
}

func (r *Rule) apply(line string, findings []Finding) []Finding {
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
	return append(findings, Finding{Fault: r.Fault, Device: device, Line: line})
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
