package api

import (
	"crypto/tls"
	"time"

	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// The client's types, under the names they have always had here. New code should import package client.
type (
	// Client is [client.Client].
	Client = client.Client
	// Option is [client.Option].
	Option = client.Option
	// AuditFilter is [client.AuditFilter].
	AuditFilter = client.AuditFilter
	// HistoryFilter is [client.HistoryFilter].
	HistoryFilter = client.HistoryFilter
	// JobFilter is [client.JobFilter].
	JobFilter = client.JobFilter
	// JobPriority is [client.JobPriority].
	JobPriority = client.JobPriority
	// LimitUsage is [client.LimitUsage].
	LimitUsage = client.LimitUsage
	// NewToken is [client.TokenRequest].
	NewToken = client.TokenRequest
	// NodeDetail is [client.NodeDetail].
	NodeDetail = client.NodeDetail
	// PluginList is [client.PluginList].
	PluginList = client.PluginList
	// PriorityFilter is [client.PriorityFilter].
	PriorityFilter = client.PriorityFilter
	// RestoreOptions is [client.RestoreOptions].
	RestoreOptions = client.RestoreOptions
	// StepWay is [client.StepWay].
	StepWay = client.StepWay
	// Submitted is [client.Submitted].
	Submitted = client.Submitted
)

// DefaultPatience is [client.DefaultRetryTimeout].
const DefaultPatience = client.DefaultRetryTimeout

// MaxMessageBytes is the size limit of one message in either direction.
const MaxMessageBytes = rpc.MaxMessageBytes

// NewClient is [client.New] with a retry timeout; 0 means DefaultPatience.
func NewClient(addresses []string, retryTimeout time.Duration, options ...Option) (*Client, error) {
	return client.New(addresses, append([]Option{client.WithRetryTimeout(retryTimeout)}, options...)...)
}

// NewRequestKey is [client.NewRequestKey].
func NewRequestKey() string { return client.NewRequestKey() }

// WithTLS is [client.WithTLS].
func WithTLS(config *tls.Config) Option { return client.WithTLS(config) }

// WithToken sends a token on TLS connections. Unlike [client.WithToken], it does not turn TLS on.
func WithToken(token string) Option { return func(o *rpc.Options) { o.Token = token } }

// TokenPin is [client.TokenPin].
func TokenPin(token string) (string, error) { return client.TokenPin(token) }
