package rpc

import "net/http"

// The protocol in which a server, such as "rowel web", passes on the token of its own caller.
const (
	// DelegatedPrefix precedes the procedure in the URL. A controller that does not know the protocol therefore answers
	// 404, instead of running the request with the server's permissions.
	DelegatedPrefix = "/delegated"

	// DelegatedHeader carries the token, which replaces the identity of the connection.
	DelegatedHeader = "Rowel-Delegated-Token"
)

// Delegation is added to every request of a client that acts for another user.
type Delegation struct {
	Prefix string
	Token  string // for DelegatedPrefix
	Claim  string // a NodeCaller, for NodePrefix
	Secret bool   // it must not cross the network unencrypted
}

func (d Delegation) header() http.Header {
	switch d.Prefix {
	case DelegatedPrefix:
		return http.Header{DelegatedHeader: {d.Token}}
	case NodePrefix:
		return http.Header{NodeCallerHeader: {d.Claim}, AnyReplicaHeader: {"true"}}
	}
	return nil
}
