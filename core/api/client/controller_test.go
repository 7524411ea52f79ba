package client_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// controller is the real API server and state machine on a loopback port, without Raft, a scheduler or nodes.
type controller struct {
	store       *state.Store     // nil means a new one
	credentials *pki.Credentials // nil means plaintext, trusting every client
	dir         string           // certificate files, removed by stop
	blocked     chan struct{}    // if set, proposals wait until it is closed
	deposed     atomic.Bool      // it is no longer the leader

	address string
	stop    func()
	apply   sync.Mutex
}

func start(c *controller) *controller {
	if c.store == nil {
		c.store = state.New()
	}
	server := api.NewServer(api.Config{
		Name: "ctl-1", Insecure: c.credentials == nil, Credentials: c.credentials, MaxScriptBytes: 1 << 20,
		Replica: c, View: c.store.View, Plugins: noPlugins{}, Forecast: noOrder{}, Logger: hclog.NewNullLogger(),
		Leader:   func() api.Leader { return api.Leader{Self: !c.deposed.Load()} },
		Admit:    func() error { return nil },
		Refuse:   func(string) error { return nil },
		Answered: func(string, string, time.Duration) {},
	})
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx, listener) }()
	c.address = listener.Addr().String()
	c.stop = func() {
		cancel()
		check(<-done)
		check(os.RemoveAll(c.dir))
	}
	return c
}

// startWithTLS starts a controller of the cluster "prod". Its dir holds ca.pem, alice.pem and alice.key.
func startWithTLS() *controller {
	dir := must(os.MkdirTemp("", "rowel-client"))
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		check(os.WriteFile(path, data, 0o600))
		return path
	}
	caCert, caKey, err := pki.NewAuthority("prod", time.Now(), time.Hour)
	check(err)
	ca, caFile := must(pki.ReadAuthority(caCert, caKey)), write("ca.pem", caCert)
	issue := func(role pki.Role, name string) pki.Files {
		signer, key, err := pki.NewKey()
		check(err)
		terms := pki.Terms{Holder: pki.Holder{Cluster: "prod", Role: role, Name: name}, Life: time.Hour}
		cert := must(ca.Issue(terms, signer.Public(), time.Now()))
		return pki.Files{CA: caFile, Cert: write(name+".pem", cert), Key: write(name+".key", key)}
	}
	issue(pki.User, "alice")
	credentials := must(pki.Open(issue(pki.Controller, "ctl-1"), "prod", "ctl-1", pki.Controller))
	return start(&controller{dir: dir, credentials: credentials})
}

// token creates a token for a user and returns its secret.
func (c *controller) token(user string) string {
	secret := rpc.NewToken(pki.Fingerprint(c.credentials.Root()))
	must(c.Propose(context.Background(), core.CreateToken{Token: core.Token{
		ID: secret.ID, Hash: secret.Hash(), Role: core.TokenUser, Name: user, ExpiresAt: time.Now().Add(time.Hour),
	}}))
	return secret.String()
}

func (c *controller) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := c.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

func (c *controller) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	if c.blocked != nil {
		<-c.blocked
	}
	if err := c.Barrier(ctx); err != nil {
		return slices.Repeat([]core.Result{err}, len(commands))
	}
	var encoded [][]byte
	for _, command := range commands {
		encoded = append(encoded, must(wire.EncodeCommand(command)))
	}
	c.apply.Lock()
	defer c.apply.Unlock()
	return must(c.store.Apply(c.store.View().Index()+1, time.Now(), encoded))
}

func (c *controller) Barrier(context.Context) error {
	if c.deposed.Load() {
		return core.Errorf(core.NotLeader, "not the leader")
	}
	return nil
}

// noPlugins admits every job.
type noPlugins struct{ api.Plugins }

func (noPlugins) Admit(context.Context, string, *core.Submission) ([]string, error) { return nil, nil }

func sleepJob(uid uint32) core.Submission {
	return core.Submission{
		Spec: core.JobSpec{
			Name: "sleep", User: "alice", UID: uid, Partition: core.DefaultPartition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/tmp",
		},
		Payload: core.Payload{Argv: []string{"sleep", "1"}},
	}
}

// check panics on an error, because examples have no testing.T.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (noPlugins) ReadsGroups() bool { return false }

// noOrder is a scheduler without plugins.
type noOrder struct{ api.Forecast }

func (noOrder) Site() (none cluster.Site) { return none }

func (noOrder) UnknownOrder(...string) string { return "" }
