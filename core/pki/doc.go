// Package pki implements certificate authentication for mutual TLS: a small CA for sites that have none, and
// the credentials with which a process identifies itself and verifies its peers.
//
// A certificate's identity is one URI, spiffe://CLUSTER/ROLE/NAME. Host names are not compared, so a
// controller can move, and a certificate of one role or cluster is never accepted for another. The daemons
// and the command line use the package. It makes no authorization decisions.
package pki
