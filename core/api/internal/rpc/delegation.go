package rpc

import (
	"net/http"
	"net/url"
	"strings"
)

// The protocol in which a server, such as "rowel web", passes on the token of its own caller.
const (
	// DelegatedPrefix precedes the procedure in the URL. A controller that does not know the protocol therefore answers
	// 404, instead of running the request with the server's permissions.
	DelegatedPrefix = "/delegated"

	// DelegatedHeader carries the token, which replaces the identity of the connection.
	DelegatedHeader = "Rowel-Delegated-Token"

	// ClientAddressHeader carries the IP address of the server's own caller, for the audit log.
	ClientAddressHeader = "Rowel-Client-Address"

	// actingFor, a user's name and a space precede a token that acts for that user. An older controller then finds the
	// token invalid, instead of running the request with the token's own permissions.
	actingFor = "for "
)

// Delegation is added to every request of a client that acts for another user.
type Delegation struct {
	Prefix string
	Token  string // for DelegatedPrefix
	Claim  string // a NodeCaller, for NodePrefix
	Secret bool   // it must not cross the network unencrypted

	User          string // for whom Token acts; empty: its own
	ClientAddress string // empty: not reported
}

func (d Delegation) header() (header http.Header) {
	switch {
	case d.Prefix == DelegatedPrefix && d.User != "":
		header = http.Header{DelegatedHeader: {actingFor + url.PathEscape(d.User) + " " + d.Token}}
	case d.Prefix == DelegatedPrefix:
		header = http.Header{DelegatedHeader: {d.Token}}
	case d.Prefix == NodePrefix:
		header = http.Header{NodeCallerHeader: {d.Claim}, AnyReplicaHeader: {"true"}}
	}
	if header != nil && d.ClientAddress != "" {
		header.Set(ClientAddressHeader, d.ClientAddress)
	}
	return header
}

// ParseDelegated splits the value of DelegatedHeader. The user is empty if the token acts for its own.
func ParseDelegated(value string) (token, user string) {
	rest, acting := strings.CutPrefix(value, actingFor)
	escaped, token, _ := strings.Cut(rest, " ")
	user, err := url.PathUnescape(escaped)
	if !acting || err != nil {
		return value, ""
	}
	return token, user
}
