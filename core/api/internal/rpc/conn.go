package rpc

import (
	"strings"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// maxListBytes bounds a list of jobs after decompression. Compressed, it is within MaxMessageBytes.
const maxListBytes = 1 << 30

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
}

// NewConn returns a Conn that connects on first use. The address is "host:port", "unix:/path", or
// "http://host:port" for plaintext regardless of the options. Any other address gives an Invalid error.
func NewConn(address string, o Options) (*Conn, error) {
	e, err := newEndpoint(strings.TrimSpace(address), o)
	if err != nil {
		return nil, err
	}
	options := connect.WithClientOptions(
		connect.WithInterceptors(newCredentials(e.token)),
		connect.WithReadMaxBytes(MaxMessageBytes),
		connect.WithSendMaxBytes(MaxMessageBytes),
	)
	// Compressing recorded cycles would take CPU time from the leader's scheduler.
	uncompressed := connect.WithAcceptCompression("gzip", nil, nil)
	return &Conn{
		endpoint:  e,
		Jobs:      wireconnect.NewJobServiceClient(e.client, e.baseURL, options, connect.WithReadMaxBytes(maxListBytes)),
		Steps:     wireconnect.NewStepServiceClient(e.client, e.baseURL, options),
		Nodes:     wireconnect.NewNodeServiceClient(e.client, e.baseURL, options),
		NodeAdmin: wireconnect.NewNodeAdminServiceClient(e.client, e.baseURL, options),
		Cluster:   wireconnect.NewClusterServiceClient(e.client, e.baseURL, options),
		Agents:    wireconnect.NewAgentServiceClient(e.client, e.baseURL, options),
		Plugins:   wireconnect.NewPluginServiceClient(e.client, e.baseURL, options),
		Members:   wireconnect.NewMemberServiceClient(e.client, e.baseURL, options),
		Snapshots: wireconnect.NewSnapshotServiceClient(e.client, e.baseURL, options),
		Data:      wireconnect.NewDataServiceClient(e.client, e.baseURL, options, uncompressed),
		Cycles:    wireconnect.NewCycleServiceClient(e.client, e.baseURL, options, uncompressed),
		StepLinks: wireconnect.NewStepLinkServiceClient(e.client, e.baseURL, options),
		Spec:      wireconnect.NewSpecServiceClient(e.client, e.baseURL, options),
		Access:    wireconnect.NewAccessServiceClient(e.client, e.baseURL, options),

		Certificates: wireconnect.NewCertificateServiceClient(e.client, e.baseURL, options),
	}, nil
}

// Address returns the address given to NewConn.
func (c *Conn) Address() string { return c.address }

// TLS reports whether the connection is encrypted.
func (c *Conn) TLS() bool { return strings.HasPrefix(c.baseURL, "https:") }

// Close closes the connection if it is idle.
func (c *Conn) Close() { c.client.CloseIdleConnections() }
