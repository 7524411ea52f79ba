package rpc

// Headers that name the client's user on an unauthenticated connection.
const (
	UserHeader = "Rowel-User"
	UIDHeader  = "Rowel-Uid"
)

// The header and scheme of bearer tokens (RFC 6750).
const (
	TokenHeader = "Authorization"
	TokenScheme = "Bearer "
)

// CallerHeader carries the original caller's identity in a forwarded request.
const CallerHeader = "Rowel-Caller"

// ForwardedHeader names the controller that forwarded a request. A request is forwarded at most once, so that it
// cannot loop between controllers that disagree about the leader.
const ForwardedHeader = "Rowel-Forwarded-By"

// LeaderHeader carries the leader's API address to an agent that connected to a follower.
const LeaderHeader = "Rowel-Leader"

// KindHeader carries the core.Kind of an error. Several kinds share a status code, and a client must distinguish "not
// applied" from "outcome unknown".
const KindHeader = "Rowel-Error-Kind"

// CodeHeader carries the core.Code of an error. The error's detail has its arguments too.
const CodeHeader = "Rowel-Error-Code"
