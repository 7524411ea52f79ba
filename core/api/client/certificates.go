package client

import (
	"context"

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
	response, err := callCertificateRevoke(ctx, c, request)
	return wire.ToRevocations(response.GetRevocations()), response.GetNotes(), err
}

// Revocations returns the revocation list, sorted by role and name.
func (c *Client) Revocations(ctx context.Context) (list []core.Revocation, err error) {
	response, err := callCertificateListRevoked(ctx, c, &wire.ListRevokedRequest{})
	return wire.ToRevocations(response.GetRevocations()), err
}

// RenewCertificate reports the client's agent certificate to the leader, which renews it if that is due and reportOnly
// is false.
func (c *Client) RenewCertificate(ctx context.Context, reportOnly bool) (response *wire.RenewCertificateResponse, err error) {
	request := &wire.RenewCertificateRequest{ReportOnly: reportOnly}
	return c.CheckIn(ctx, request)
}

// CheckIn is RenewCertificate with all that an agent reports.
func (c *Client) CheckIn(ctx context.Context, request *wire.RenewCertificateRequest) (*wire.RenewCertificateResponse, error) {
	return callCertificateRenew(ctx, c, request)
}
