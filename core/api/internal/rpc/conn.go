package rpc

import (
	"strings"

	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Conn holds the generated clients for one controller. It is safe for concurrent use, and does not retry.
type Conn struct {
	*endpoint
	Jobs      wireconnect.JobServiceClient
	Steps     wireconnect.StepServiceClient
	Nodes     wireconnect.NodeServiceClient
	NodeAdmin wireconnect.NodeAdminServiceClient
	Cluster   wireconnect.ClusterServiceClient
	Agents    wireconnect.AgentServiceClient
	Plugins   wireconnect.PluginServiceClient
	Members   wireconnect.MemberServiceClient
	Snapshots wireconnect.SnapshotServiceClient
	Cycles    wireconnect.CycleServiceClient
	Data      wireconnect.DataServiceClient
	StepLinks wireconnect.StepLinkServiceClient
	Spec      wireconnect.SpecServiceClient
	Access    wireconnect.AccessServiceClient

	Certificates wireconnect.CertificateServiceClient
	AttachedJobs wireconnect.AttachedJobServiceClient // on the shared connection, unlike LazyConn's
}

// NewConn returns a Conn that connects on first use. The address is "host:port", "unix:/path", or
// "http://host:port" for plaintext regardless of the options. Any other address gives an Invalid error.
func NewConn(address string, o Options) (*Conn, error) {
	c, err := NewLazyConn(address, o)
	if err != nil {
		return nil, err
	}
	return &Conn{
		endpoint:     c.endpoint,
		Jobs:         c.Jobs(),
		Steps:        c.Steps(),
		Nodes:        c.Nodes(),
		NodeAdmin:    c.NodeAdmin(),
		Cluster:      c.Cluster(),
		Agents:       c.Agents(),
		Plugins:      c.Plugins(),
		Members:      c.Members(),
		Snapshots:    c.Snapshots(),
		Cycles:       c.Cycles(),
		Data:         c.Data(),
		StepLinks:    c.StepLinks(),
		Spec:         c.Spec(),
		Access:       c.Access(),
		Certificates: c.Certificates(),
		AttachedJobs: wireconnect.NewAttachedJobServiceClient(c.client, c.baseURL, c.options()),
	}, nil
}

// Address returns the address given to NewConn.
func (e *endpoint) Address() string { return e.address }

// TLS reports whether the connection is encrypted.
func (e *endpoint) TLS() bool { return strings.HasPrefix(e.baseURL, "https:") }

// Close closes the connection if it is idle.
func (e *endpoint) Close() { e.client.CloseIdleConnections() }
