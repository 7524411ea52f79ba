package sacctfile

import (
	"strings"
	"time"
)

// Open XDMoD runs sacct without a header, in UTC. Its releases differ in the column QOS, and in those after ReqMem.
const (
	xdmodJob      = "JobID|JobIDRaw|Cluster|Partition|"
	xdmodRun      = "Account|Group|GID|User|UID|Submit|Eligible|Start|End|Elapsed|ExitCode|State|NNodes|NCPUS|ReqCPUS|ReqMem|"
	xdmodTimes    = "|Timelimit|NodeList|JobName"
	xdmodColumns  = 25 // at least
	xdmodSubmit   = 9  // its position without QOS
	xdmodAfterMem = 20 // likewise
)

// xdmodHeader returns the header that a row of Open XDMoD's log lacks, or "" for another line.
func xdmodHeader(line string) string {
	cells := strings.Split(line, "|")
	if len(cells) < xdmodColumns || readID(&row{}, cells[0]) != nil {
		return ""
	}
	hasTimesAt := func(submit int) bool {
		_, err := time.Parse("2006-01-02T15:04:05", cells[submit])
		return err == nil && isDigits(cells[submit-1]) && strings.Contains(cells[submit+5], ":") // UID and ExitCode
	}
	isTRES := func(cell string) bool { return strings.Contains(cell, "=") }
	switch {
	case hasTimesAt(xdmodSubmit + 1):
		return xdmodJob + "QOS|" + xdmodRun + "ReqTRES|AllocTRES" + xdmodTimes
	case !hasTimesAt(xdmodSubmit):
		return ""
	case isTRES(cells[xdmodAfterMem]):
		return xdmodJob + xdmodRun + "ReqTRES|AllocTRES" + xdmodTimes
	case isTRES(cells[xdmodAfterMem+2]), cells[xdmodAfterMem+2] == "":
		return xdmodJob + xdmodRun + "ReqGRES|ReqTRES|AllocTRES" + xdmodTimes
	}
	return xdmodJob + xdmodRun + "ReqGRES|ReqTRES" + xdmodTimes
}

func isDigits(cell string) bool { return cell != "" && strings.Trim(cell, "0123456789") == "" }
