package rpc

// Headers in which a client on an unauthenticated connection says who it is.
const (
	UserHeader = "Rowel-User"
	UIDHeader  = "Rowel-Uid"
)

// A token is shown as RFC 6750 has it.
const (
	TokenHeader = "Authorization"
	TokenScheme = "Bearer "
)

// CallerHeader is in which a controller that passes a request on says whom it is from.
const CallerHeader = "Rowel-Caller"

// ForwardedHeader names the controller that passed a request on. A request is passed on
// once: a second time would mean that two controllers take each other for the leader.
const ForwardedHeader = "Rowel-Forwarded-By"

// LeaderHeader carries the leader's API address to an agent that asked another replica.
const LeaderHeader = "Rowel-Leader"

// KindHeader carries the kind of an error beside its status code: several kinds share
// a code, and a client must tell "not done" from "maybe done".
const KindHeader = "Rowel-Error-Kind"
