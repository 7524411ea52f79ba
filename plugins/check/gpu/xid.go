package main

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/plugins/internal/kmsg"
)

const (
	xidLost     = 79  // the GPU has fallen off the bus; newer drivers report that without a code
	xidRecovery = 154 // the recovery action has changed
	noRecovery  = "to 0x0 "
)

// xidFaults finds lines such as "NVRM: Xid (PCI:0000:3b:00): 79, ..." in a kernel log.
func xidFaults(lines []kmsg.Line) (findings []kmsg.Finding) {
	gpu := "GPU"
	for _, whole := range lines {
		line := whole.Message
		for _, prefix := range []string{"NVRM: GPU ", "NVRM: GPU at ", "NVRM: The NVIDIA GPU "} { // the last spans lines
			_, rest, _ := strings.Cut(line, prefix)
			if address := leading(rest, "0123456789abcdefABCDEF:"); strings.Contains(address, ":") {
				gpu = "GPU " + address
			}
		}
		if ended := endedFault(line); ended != "" {
			findings = slices.DeleteFunc(findings, func(f kmsg.Finding) bool { return f.Fault == ended })
		}
		problem := lineFault(line, gpu)
		isKnown := slices.ContainsFunc(findings, func(f kmsg.Finding) bool { return f.Fault == problem || f.Line == whole.Text })
		if problem != "" && !isKnown {
			findings = append(findings, kmsg.Finding{Fault: problem, Line: whole.Text})
		}
	}
	return findings
}

// endedFault returns the earlier fault that a line withdraws, or "".
func endedFault(line string) string {
	address, code, text := parseXid(line, "NVRM: Xid (")
	if count(code) == xidRecovery && strings.Contains(text, noRecovery) {
		return "GPU " + address + ": Xid " + code
	}
	return ""
}

// lineFault returns the fault in one line, or "". gpu is the one that the driver has last named.
func lineFault(line, gpu string) string {
	if address, code, text := parseXid(line, "NVRM: Xid ("); code != "" {
		if drains(count(code), text) {
			return "GPU " + address + ": Xid " + code
		}
		return ""
	}
	if address, code, text := parseXid(line, ": SXid ("); code != "" && strings.HasPrefix(text, ", Fatal") {
		return "NVSwitch " + address + ": SXid " + code
	}
	if strings.Contains(line, "NVRM: ") && strings.Contains(line, "fallen off the bus") && drains(xidLost, "") {
		return gpu + ": fallen off the bus"
	}
	return ""
}

func parseXid(line, prefix string) (address, code, text string) {
	before, rest, _ := strings.Cut(line, prefix)
	if strings.Contains(before, " ") { // the message quotes it
		return "", "", ""
	}
	address, rest, _ = strings.Cut(rest, "): ")
	code = leading(rest, "0123456789")
	return strings.TrimPrefix(address, "PCI:"), code, rest[len(code):]
}

func leading(text, characters string) string {
	return strings.TrimSuffix(text, strings.TrimLeft(text, characters))
}

// drains reports whether an Xid makes a node unhealthy. The defaults are those after which NVIDIA's catalogue asks for
// a reset or a repair. They leave out those that a faulty application causes, such as 13, 31, 43, 45 and 109.
func drains(code uint64, text string) bool {
	if configured := settings.Get("xids"); configured.Exists() {
		for _, item := range configured.Items() {
			if item.Uint(0) == code {
				return true
			}
		}
		return false
	}
	switch {
	case code >= 144 && code <= 150: // NVLink 5
		return strings.Contains(text, " Fatal ") && !strings.Contains(text, " Nonfatal ")
	case code == xidRecovery:
		return !strings.Contains(text, noRecovery)
	}
	return slices.Contains([]uint64{46, 48, 54, 62, 64, 74, xidLost, 95, 110, 119, 120, 136, 140, 143, 151, 155, 156, 158}, code)
}
