// Package client is the Go client for a Rowel cluster. It submits and controls jobs, and administers nodes, plugins
// and controllers. Its data types are in package [core]. It has no server dependencies and builds on Linux and macOS.
//
// # Authentication
//
// On the Unix socket of a controller or an agent the caller is the local user, and no option is needed. [LocalAddress]
// finds that socket. Over TCP, pass [WithToken], or [WithTLS] with a client certificate.
//
// # Failover and errors
//
// Give [New] the addresses of all controllers. Any of them forwards a request to the leader, and the client retries
// through an election. Every write carries an idempotency key, so a retry after a lost reply returns the first result.
// Below feature level 6, only submissions and writes that can be repeated are retried in that case.
//
// [core.KindOf] classifies errors. Two kinds remain when retries do not help:
//
//   - [core.Unavailable]: the request was not applied and can be sent again.
//   - [core.Unknown]: the request may have been applied. Check before repeating it, unless it is idempotent.
//
// # Stale reads
//
// Reads go to the leader and see every acknowledged write. With a stale argument or a Stale field set, the connected
// controller answers from its own replica instead, which may lag. It needs no quorum, but must have caught up since
// its start. A controller that is cut off accepts tokens and certificates for 20 seconds.
package client
