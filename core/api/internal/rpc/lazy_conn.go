package rpc

import (
	"net/http"
	"strings"
	"sync"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// maxListBytes bounds a list of jobs after decompression. Compressed, it is within MaxMessageBytes.
const maxListBytes = 1 << 30

// LazyConn creates each generated client of a controller on first use. Creating all takes a tenth of a short command.
type LazyConn struct {
	*endpoint
	Jobs         func() wireconnect.JobServiceClient
	Steps        func() wireconnect.StepServiceClient
	Nodes        func() wireconnect.NodeServiceClient
	SpecEdit     func() wireconnect.SpecEditServiceClient
	Automations  func() wireconnect.AutomationServiceClient
	NodePower    func() wireconnect.NodePowerServiceClient
	QueueImport  func() wireconnect.QueueImportServiceClient
	NodeAdmin    func() wireconnect.NodeAdminServiceClient
	Cluster      func() wireconnect.ClusterServiceClient
	Agents       func() wireconnect.AgentServiceClient
	Plugins      func() wireconnect.PluginServiceClient
	Members      func() wireconnect.MemberServiceClient
	Snapshots    func() wireconnect.SnapshotServiceClient
	Backups      func() wireconnect.BackupServiceClient
	Cycles       func() wireconnect.CycleServiceClient
	Data         func() wireconnect.DataServiceClient
	StepLinks    func() wireconnect.StepLinkServiceClient
	Spec         func() wireconnect.SpecServiceClient
	Access       func() wireconnect.AccessServiceClient
	Certificates func() wireconnect.CertificateServiceClient
	JobChanges   func() wireconnect.JobChangeServiceClient
	LiveJobs     func() wireconnect.LiveJobServiceClient
	Statistics   func() wireconnect.StatisticsServiceClient
	History      func() wireconnect.HistoryServiceClient

	// AttachedJobs opens an HTTP/1.1 connection for each call. Controllers send no pings on it, so it stays open
	// while this process is stopped.
	AttachedJobs func() wireconnect.AttachedJobServiceClient
}

// NewLazyConn is like [NewConn].
func NewLazyConn(address string, o Options) (*LazyConn, error) {
	e, err := newEndpoint(strings.TrimSpace(address), o)
	if err != nil {
		return nil, err
	}
	options := e.options()
	// Compressing recorded cycles would take CPU time from the leader's scheduler.
	uncompressed := connect.WithAcceptCompression("gzip", nil, nil)
	return &LazyConn{
		endpoint:    e,
		Jobs:        lazily(wireconnect.NewJobServiceClient, e, options, connect.WithReadMaxBytes(maxListBytes)),
		Steps:       lazily(wireconnect.NewStepServiceClient, e, options),
		Nodes:       lazily(wireconnect.NewNodeServiceClient, e, options),
		SpecEdit:    lazily(wireconnect.NewSpecEditServiceClient, e, options),
		Automations: lazily(wireconnect.NewAutomationServiceClient, e, options),
		NodePower:   lazily(wireconnect.NewNodePowerServiceClient, e, options),
		QueueImport: lazily(wireconnect.NewQueueImportServiceClient, e, options),
		NodeAdmin:   lazily(wireconnect.NewNodeAdminServiceClient, e, options),
		Cluster:     lazily(wireconnect.NewClusterServiceClient, e, options),
		Agents:      lazily(wireconnect.NewAgentServiceClient, e, options),
		Plugins:     lazily(wireconnect.NewPluginServiceClient, e, options),
		Members:     lazily(wireconnect.NewMemberServiceClient, e, options),
		Snapshots:   lazily(wireconnect.NewSnapshotServiceClient, e, options),
		Backups:     lazily(wireconnect.NewBackupServiceClient, e, options),
		Data:        lazily(wireconnect.NewDataServiceClient, e, options, uncompressed),
		Cycles:      lazily(wireconnect.NewCycleServiceClient, e, options, uncompressed),
		StepLinks:   lazily(wireconnect.NewStepLinkServiceClient, e, options),
		Spec:        lazily(wireconnect.NewSpecServiceClient, e, options),
		Access:      lazily(wireconnect.NewAccessServiceClient, e, options),

		Certificates: lazily(wireconnect.NewCertificateServiceClient, e, options),
		JobChanges:   lazily(wireconnect.NewJobChangeServiceClient, e, options),
		LiveJobs:     lazily(wireconnect.NewLiveJobServiceClient, e, options),
		Statistics:   lazily(wireconnect.NewStatisticsServiceClient, e, options),
		History:      lazily(wireconnect.NewHistoryServiceClient, e, options),

		AttachedJobs: sync.OnceValue(func() wireconnect.AttachedJobServiceClient {
			transport := &http.Transport{
				DialContext: e.dial, DialTLSContext: e.dial.withTLS(e.tls, "http/1.1", handshakeTimeout), DisableKeepAlives: true,
			}
			return wireconnect.NewAttachedJobServiceClient(errorBodyClient{&http.Client{Transport: transport}}, e.baseURL, options)
		}),
	}, nil
}

func (e *endpoint) options() connect.ClientOption {
	return connect.WithClientOptions(
		connect.WithInterceptors(newCredentials(e)),
		connect.WithReadMaxBytes(MaxMessageBytes),
		connect.WithSendMaxBytes(MaxMessageBytes),
	)
}

func lazily[C any](
	create func(connect.HTTPClient, string, ...connect.ClientOption) C, e *endpoint, options ...connect.ClientOption,
) func() C {
	return sync.OnceValue(func() C { return create(errorBodyClient{keyedClient{e.client}}, e.baseURL, options...) })
}
