package main

import (
	"strings"

	"github.com/rowelhq/rowel/plugins/internal/kmsg"
)

// amdRules leave out page faults and successful resets, which a faulty application causes.
var amdRules = []kmsg.Rule{
	{
		Fault:    "uncorrectable hardware error",
		Source:   driverAMD,
		Patterns: []string{"uncorrectable hardware error", "poison is consumed"},
		Except:   []string{" 0 uncorrectable", " 0 new uncorrectable"},
	},
	{
		Fault:    "reset failed",
		Source:   driverAMD,
		Patterns: []string{"GPU reset(*) failed", "GPU Recovery Failed", "GPU reset end with ret = -"},
		Recovery: []string{"GPU reset(*) succeeded"},
	},
	{
		Fault:    "fallen off the bus",
		Source:   driverAMD,
		Patterns: []string{"device lost from bus"},
	},
	{
		Fault:    "too many bad memory pages",
		Source:   driverAMD,
		Patterns: []string{"Saved bad pages * reaches threshold", "RAS records:* exceed threshold"},
	},
}

// logFaults returns the faults of GPUs and NVSwitches in a kernel log.
func logFaults(log string) []string {
	lines := kmsg.Lines(log, settings.Get("ignore_messages").Texts())
	problems := xidFaults(lines)
	for _, f := range kmsg.Find(lines, amdRules) {
		problems = append(problems, strings.TrimSpace("GPU "+f.Device)+": "+f.Fault)
	}
	return problems
}
