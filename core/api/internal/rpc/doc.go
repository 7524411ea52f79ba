// Package rpc holds the parts of the API protocol that the client and the server share: the connection to one
// controller (which the server uses to forward requests), headers, the token format, uploads and error mapping.
//
// The public client imports it, so it must stay portable and free of server dependencies.
package rpc
