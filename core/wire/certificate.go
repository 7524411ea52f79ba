package wire

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
)

// fromFleetCommand returns the message of a command about certificates or node removal, nil for any other.
func fromFleetCommand(command core.Command) *Command {
	switch c := command.(type) {
	case core.RecordCertificate:
		m := &RecordCertificate{Certificate: FromCertificate(c.Certificate), Previous: FromCertificate(c.Previous)}
		return &Command{Kind: &Command_RecordCertificate{m}}
	case core.EnrolAgent:
		m := &EnrolAgent{Token: c.Token, Hash: c.Hash, Certificate: FromCertificate(c.Certificate)}
		return &Command{Kind: &Command_EnrolAgent{m}}
	case core.RevokeCertificates:
		return &Command{Kind: &Command_RevokeCertificates{&RevokeCertificates{Revocations: FromRevocations(c.Revocations)}}}
	case core.RemoveNodes:
		return &Command{Kind: &Command_RemoveNodes{&RemoveNodes{Names: c.Names, Force: c.Force, Connected: c.Connected}}}
	}
	return nil
}

// toFleetCommand is the inverse of fromFleetCommand.
func toFleetCommand(message *Command) core.Command {
	switch kind := message.GetKind().(type) {
	case *Command_RecordCertificate:
		m := kind.RecordCertificate
		return core.RecordCertificate{Certificate: ToCertificate(m.GetCertificate()), Previous: ToCertificate(m.GetPrevious())}
	case *Command_EnrolAgent:
		m := kind.EnrolAgent
		return core.EnrolAgent{Token: m.GetToken(), Hash: m.GetHash(), Certificate: ToCertificate(m.GetCertificate())}
	case *Command_RevokeCertificates:
		return core.RevokeCertificates{Revocations: ToRevocations(kind.RevokeCertificates.GetRevocations())}
	case *Command_RemoveNodes:
		m := kind.RemoveNodes
		return core.RemoveNodes{Names: m.GetNames(), Force: m.GetForce(), Connected: m.GetConnected()}
	}
	return nil
}

// FromCertificate returns the certificate's message, nil for the zero value.
func FromCertificate(c core.Certificate) *Certificate {
	if c == (core.Certificate{}) {
		return nil
	}
	return &Certificate{
		Role: c.Role, Name: c.Name, Serial: c.Serial, Key: c.Key, Issuer: c.Issuer,
		IssuedAt: FromTime(c.IssuedAt), ExpiresAt: FromTime(c.ExpiresAt),
	}
}

// ToCertificate returns the certificate in m, the zero value if m is nil.
func ToCertificate(m *Certificate) core.Certificate {
	return core.Certificate{
		Role: m.GetRole(), Name: m.GetName(), Serial: m.GetSerial(), Key: m.GetKey(), Issuer: m.GetIssuer(),
		IssuedAt: certificateTime(m.GetIssuedAt()), ExpiresAt: certificateTime(m.GetExpiresAt()),
	}
}

// certificateTime converts without a range check: X.509 uses the year 9999 for "never expires".
func certificateTime(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}

// FromCertificateStatus returns the status's message.
func FromCertificateStatus(s core.CertificateStatus) *CertificateStatus {
	return &CertificateStatus{Certificate: FromCertificate(s.Certificate), State: string(s.State)}
}

// ToCertificateStatus returns the status in m, the zero value if m is nil.
func ToCertificateStatus(m *CertificateStatus) core.CertificateStatus {
	return core.CertificateStatus{Certificate: ToCertificate(m.GetCertificate()), State: core.CertificateState(m.GetState())}
}

// FromRevocation returns the revocation's message.
func FromRevocation(r *core.Revocation) *Revocation {
	return &Revocation{
		Role: r.Role, Name: r.Name, Serial: r.Serial, Key: r.Key, All: r.All, Reason: r.Reason, By: r.By,
		RevokedAt: FromTime(r.RevokedAt), ExpiresAt: FromTime(r.ExpiresAt),
	}
}

// ToRevocation returns the revocation in m.
func ToRevocation(m *Revocation) core.Revocation {
	return core.Revocation{
		Role: m.GetRole(), Name: m.GetName(), Serial: m.GetSerial(), Key: m.GetKey(), All: m.GetAll(),
		Reason: m.GetReason(), By: m.GetBy(),
		RevokedAt: certificateTime(m.GetRevokedAt()), ExpiresAt: certificateTime(m.GetExpiresAt()),
	}
}

// FromRevocations returns the messages of revocations.
func FromRevocations(revocations []core.Revocation) (messages []*Revocation) {
	return convertByPointer(revocations, FromRevocation)
}

// ToRevocations returns the revocations in messages.
func ToRevocations(messages []*Revocation) (revocations []core.Revocation) {
	return convertAll(messages, ToRevocation)
}
