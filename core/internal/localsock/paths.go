// Package localsock creates and dials Unix sockets, identifies the peers of local connections, and says where the API sockets are.
// The paths are portable, because the public client uses them. The rest requires Linux.
package localsock

import "path/filepath"

// The default paths of the API sockets.
const (
	Controller = "/var/lib/rowel/rowel.sock"
	RunDir     = "/run/rowel"
	Agent      = RunDir + "/" + agentName
	LoginAgent = RunDir + "/login.sock" // a separate name, so that both kinds of agent can share a machine
)

const agentName = "agent.sock"

// InSpool returns the API socket for the jobs of the agent with this spool directory. The socket is alone in its
// directory, which containers mount at RunDir.
func InSpool(spool string) string { return filepath.Join(spool, "api", agentName) }

// RecordVariable is set in every job to the path of its record, SPOOL/jobs/NAME.
const RecordVariable = "ROWEL_JOB_RECORD"

// OfRecord returns the API socket for the job with this value of RecordVariable.
func OfRecord(record string) string { return InSpool(filepath.Dir(filepath.Dir(record))) }

// DaemonVariable is set for the programs that a controller or an agent runs, to the daemon's API socket.
const DaemonVariable = "ROWEL_DAEMON_SOCKET"

// ShimName is the first word of a shim's command line. The last but one is the spool directory.
const ShimName = "rowel-shim"
