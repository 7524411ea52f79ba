// Package slurmerr has Slurm's error numbers and names, which tools match, and finds them for Rowel's errors.
package slurmerr

import (
	"cmp"
	"regexp"
)

// Code is an error of Slurm 24.11. The zero value is none.
type Code struct {
	Number int
	Name   string
}

// The errors that callers report themselves.
var (
	Unspecified   = Code{-1, "Unspecified error"}
	NoError       = Code{0, "No error"}
	Unreachable   = Code{1800, "Unable to contact slurm controller (connect failure)"}
	RateLimited   = Code{1804, "Rate limit exceeded, please retry momentarily"}
	AccessDenied  = Code{2002, "Access/permission denied"}
	InvalidUser   = Code{2010, "Invalid user id"}
	InvalidJob    = Code{2017, "Invalid job id specified"}
	AlreadyDone   = Code{2021, "Job/step already completing or completed"}
	NoDirectory   = Code{2063, "Job cannot be submitted without the current working directory specified."}
	NoEnvironment = Code{2127, "Environment is missing in job"}
	TimedOut      = Code{5004, "Socket timed out on send/recv operation"}
	InvalidQuery  = Code{9000, "Query empty or not RFC7320 compliant"}
	Unparsable    = Code{9001, "Failure during parsing"}
)

// pattern matches errors of Rowel. The API has only the text of a refusal; most of these are stored texts, which
// cannot change.
type pattern struct {
	expression string
	code       Code
}

var submissionErrors = []pattern{
	{`^partition ".*" does not exist`, Code{2000, "Invalid partition name specified"}},
	{`^partition \S+ does not accept new jobs`, Code{2070, "Required partition not available (inactive or drain)"}},
	{`^partition \S+ has a maximum time limit|^Requested time limit`, Code{2051, "Requested time limit is invalid (missing or exceeds some limit)"}},
	{`^partition \S+ (allows at most|requires at least) \d+ nodes`, Code{2006, "Node count specification invalid"}},
	{`^QOS ".*" does not exist|^\w+ \S+ (is not allowed to use|does not allow) QOS`, Code{2066, "Invalid qos specification"}},
	{
		`^user \S+ (has no|cannot use|is not a member of) account|^account ".*" does not exist|^partition \S+ does not allow account`,
		Code{2045, "Invalid account or account/partition combination specified"},
	},
	{`^partition \S+ does not allow`, Code{2003, "User's group not permitted to use this partition"}},
	{`^reservation \S+ does not allow`, Code{2052, "Access denied to requested reservation"}},
	{`^reservation .* (does not exist|has ended)`, Code{2053, "Requested reservation is invalid"}},
	{`^license ".*" does not exist|^the cluster has \d+ of license`, Code{2048, "Invalid license specification"}},
	{`^dependency `, Code{2038, "Job dependency problem"}},
	{`^permission denied`, AccessDenied},
	{`^job \S+ ended as`, AlreadyDone},
	{`^Invalid feature spec`, Code{2029, "Invalid feature specification"}},
	{`^Invalid node name`, Code{2018, "Invalid node name specified"}},
	{`^Requested node configuration|^Memory specification`, Code{2014, "Requested node configuration is not available"}},
	{`jobs\.max_queued`, Code{11, "Resource temporarily unavailable"}},
	{
		`has a maximum time limit|(allows at most|requires at least) .* per job|at the limit of|running and waiting jobs`,
		Code{2050, "Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)"},
	},
}

var updateErrors = []pattern{
	{`node ".*" does not exist`, Code{2018, "Invalid node name specified"}},
	{`partition ".*" (does not exist|not found)`, Code{2000, "Invalid partition name specified"}},
	{`^cannot remove partition \S+ unfinished jobs`, Code{2075, "Partition is in use"}},
	{`^cannot remove reservation`, Code{2055, "Requested reservation is in use"}},
	{`^permission denied`, InvalidUser},
}

var jobErrors = []pattern{
	{`^job \S+ (not found|has no steps|is not an array)|^step \S+ is not running`, InvalidJob},
	{`^permission denied: job .* jobs are private`, InvalidJob},
	{`^job \S+ is \S+ and can no longer be updated`, Code{2084, "Job has already finished"}},
	{`^job \S+ is (RUNNING|SUSPENDED|COMPLETING)`, Code{2073, "Job is no longer pending execution"}},
	{`^job \S+ is PENDING`, Code{2024, "Job is pending execution"}},
}

// OfSubmission returns the code for a refused submission.
func OfSubmission(err error) Code { return firstMatch(submissionErrors, err) }

// OfJob returns the code for a refused submission or change of a job.
func OfJob(err error) Code { return cmp.Or(firstMatch(jobErrors, err), OfSubmission(err)) }

// OfUpdate returns the code for a refused change of a node, partition or reservation.
func OfUpdate(err error) Code { return firstMatch(updateErrors, err) }

func firstMatch(patterns []pattern, err error) Code {
	for _, p := range patterns {
		if regexp.MustCompile(p.expression).MatchString(err.Error()) {
			return p.code
		}
	}
	return Code{}
}
