// Package enrol exchanges a join token for a certificate. "rowel join" does that once, and an agent with
// tls.join_token_file whenever it has no valid one.
package enrol

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// Request is one enrolment. Repeated with the same Key within an hour, it gets the same certificate, although the
// token is spent.
type Request struct {
	Controllers  []string
	RetryTimeout time.Duration
	Trust        *pki.Trust // nil: the CA that the token names

	Token string
	Key   []byte   // private, in PEM
	Role  pki.Role // empty: the token's

	Names        []string // to try in turn, until the token covers one
	PrefersToken bool     // a token for one name gives that, whatever Names has
}

// Do returns the certificate, or the refusal of the last name.
func (r Request) Do(ctx context.Context) (enrolled *wire.EnrolResponse, err error) {
	if r.Trust == nil {
		r.Trust = &pki.Trust{}
		if r.Trust.Pin, err = client.TokenPin(r.Token); err != nil {
			return nil, err
		}
	}
	request, err := pki.RequestFor(r.Key)
	if err != nil {
		return nil, err
	}
	cluster, err := client.New(r.Controllers, client.WithTLS(r.Trust.Client(nil)), client.WithRetryTimeout(r.RetryTimeout))
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	for _, name := range r.Names {
		q := &wire.EnrolRequest{Secret: r.Token, Request: request, Role: string(r.Role), Name: name}
		if r.PrefersToken {
			q.Name, q.DefaultName = "", name
		}
		if enrolled, err = cluster.EnrolRepeatably(ctx, q); !IsOutOfScope(err) {
			break
		}
	}
	return enrolled, err
}

// IsOutOfScope reports whether an error says that a token does not cover a name or a role.
func IsOutOfScope(err error) bool { return core.MessageOf(err).Code() == "join_token_scope" }

// Names returns those that a machine with a host name may have: that one, and the same without its domain.
func Names(host string) []string { return slices.Compact([]string{host, ShortName(host)}) }

// ShortName returns a host name without its domain.
func ShortName(host string) string {
	short, _, _ := strings.Cut(host, ".")
	return short
}
