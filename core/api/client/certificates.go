package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// RevokeRequest selects certificates to revoke. A certificate or serial number also covers its renewals.
type RevokeRequest struct {
	Certificates [][]byte // DER
	Serials      []string // hex
	Role         string   // of Names: "agent", "controller" or "user"
	Names        []string // every certificate issued to them so far
	Reason       string
}

// RevokeCertificates adds entries to the revocation list and returns them. The notes describe access that remains.
func (c *Client) RevokeCertificates(ctx context.Context, r RevokeRequest) (added []core.Revocation, notes []string, err error) {
	request := &wire.RevokeCertificatesRequest{
		Certificates: r.Certificates, Serials: r.Serials, Role: r.Role, Names: r.Names, Reason: r.Reason,
	}
	err = write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.Certificates().Revoke(ctx, connect.NewRequest(request)))
		added, notes = wire.ToRevocations(response.GetRevocations()), response.GetNotes()
		return err
	})
	return added, notes, err
}

// Revocations returns the revocation list, sorted by role and name.
func (c *Client) Revocations(ctx context.Context) (list []core.Revocation, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.Certificates().ListRevoked(ctx, connect.NewRequest(&wire.ListRevokedRequest{})))
		list = wire.ToRevocations(response.GetRevocations())
		return err
	})
	return list, err
}

// RenewCertificate reports the client's agent certificate to the leader, which renews it if that is due and reportOnly
// is false.
func (c *Client) RenewCertificate(ctx context.Context, reportOnly bool) (response *wire.RenewCertificateResponse, err error) {
	request := &wire.RenewCertificateRequest{ReportOnly: reportOnly}
	err = call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
		response, err = message(e.Certificates().Renew(ctx, connect.NewRequest(request)))
		return err
	})
	return response, err
}
