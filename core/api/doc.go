// Package api is the API server that a controller runs on port 6817 and on its Unix socket. It serves core/wire's
// schema over Connect, gRPC and gRPC-Web: it authenticates and authorizes callers, and forwards requests to the leader.
//
// It declares its dependencies as interfaces and knows nothing of storage, scheduling or replication.
//
// Programs that call a cluster should import [github.com/rowelhq/rowel/core/api/client], which has far fewer
// dependencies. [Client] and its related types are aliases for that package's.
package api
