package core

import "time"

// MaxRevocations limits the revocation list.
const MaxRevocations = 100_000

// TokenAgent is the role of an agent's join token and certificate.
const TokenAgent = "agent"

// Certificate describes an X.509 certificate of an agent, controller or user.
type Certificate struct {
	Role, Name string
	Serial     string // lower-case hex
	Key        string // ID of the public key, which renewal keeps
	Issuer     string // key ID of the signing CA
	IssuedAt   time.Time
	ExpiresAt  time.Time
}

// AgentCertificate is the certificate that an agent last presented or was issued.
type AgentCertificate struct {
	Certificate
	FirstSerial string    // of the first certificate seen with this key
	Token       string    // ID of the host list token that last enrolled the name
	EnrolledAt  time.Time // of that enrolment; agent certificates issued earlier are refused
	Retired     bool      // the node was removed
}

// CertificateState says whether a certificate needs attention.
type CertificateState string

// The states of a certificate.
const (
	CertificateValid    CertificateState = "valid"
	CertificateExpiring CertificateState = "expiring"
	CertificateExpired  CertificateState = "expired"
	CertificateRevoked  CertificateState = "revoked"
)

// CertificateStatus is an agent's certificate with its state.
type CertificateStatus struct {
	Certificate
	State CertificateState
}

// Revocation is an entry of the revocation list. It covers every certificate with its Serial or its Key.
type Revocation struct {
	Role, Name string // empty if only the serial number is known
	Serial     string
	Key        string
	All        bool // also covers every certificate issued to Role and Name until RevokedAt
	Reason     string
	By         string
	RevokedAt  time.Time // set when it is applied
	ExpiresAt  time.Time // when no certificate that it covers can still be valid
}

// RecordCertificate stores an agent's current certificate. It is refused if either certificate is revoked. Result: nil.
type RecordCertificate struct {
	Certificate Certificate
	Previous    Certificate // the one that was renewed; zero if Certificate was only presented
}

// EnrolAgent uses a host list token for one name and stores the certificate issued for it. Result: nil.
type EnrolAgent struct {
	Token, Hash string
	Certificate Certificate
}

// RevokeCertificates adds entries to the revocation list and drops the expired ones. Result: nil.
type RevokeCertificates struct{ Revocations []Revocation }

// RemoveNodes deletes nodes, all or none. Result: nil.
type RemoveNodes struct {
	Names []string
	Force bool // end their jobs as NODE_FAIL instead of refusing
	// Connected names those whose current agent process must not register again.
	Connected []string
}

func (RecordCertificate) command()  {}
func (EnrolAgent) command()         {}
func (RevokeCertificates) command() {}
func (RemoveNodes) command()        {}
