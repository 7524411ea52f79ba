package client

import (
	"net/http"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// Accounts returns the resolver of this machine's users and groups. It caches answers, and waits at most 3 s for one.
// With an error, its methods return the last known value.
func Accounts() *nameservice.Resolver { return nameservice.System() }

// PatientAccounts is Accounts for a command whose outcome depends on the answer. It waits for a minute.
func PatientAccounts() *nameservice.Resolver { return patientAccounts() }

var patientAccounts = sync.OnceValue(func() *nameservice.Resolver { return nameservice.New(time.Minute) })

// ErrNoAnswer is in the chain of the error for a user or group whose lookup has timed out.
var ErrNoAnswer = nameservice.ErrNoAnswer

// Dialer is a net.Dialer as clients use it. Its Timeout starts after the lookup of the host, and it uses a host's last
// addresses while the name servers are slow.
type Dialer = nameservice.Dialer

// TimedTransport returns an HTTP transport with that dialer. It limits each request, without the lookup of its host.
func TimedTransport(limit time.Duration) http.RoundTripper { return nameservice.TimedTransport(limit) }
