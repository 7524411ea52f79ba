package abi

import (
	"strconv"
	"strings"
)

// GrantHoldStart lets an automation delay the launch of jobs. A job that has its nodes is launched once the automation
// has seen EventStarted, and the result or the refusal of each action that has the job's StartTag. Since ABI 1.7.
const GrantHoldStart = GrantActionPrefix + "hold_start"

const startTagPrefix = "start/"

// StartTag returns the Action.Tag for which the launch of an attempt waits; see GrantHoldStart.
func StartTag(job uint64, attempt uint32) string {
	return startTagPrefix + strconv.FormatUint(job, 10) + "/" + strconv.FormatUint(uint64(attempt), 10)
}

// ParseStartTag is the inverse of StartTag. It returns false for any other tag.
func ParseStartTag(tag string) (job uint64, attempt uint32, ok bool) {
	rest, found := strings.CutPrefix(tag, startTagPrefix)
	if !found {
		return 0, 0, false
	}
	id, number, _ := strings.Cut(rest, "/")
	job, badJob := strconv.ParseUint(id, 10, 64)
	n, badAttempt := strconv.ParseUint(number, 10, 32)
	if badJob != nil || badAttempt != nil {
		return 0, 0, false
	}
	return job, uint32(n), true
}
