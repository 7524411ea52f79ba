// Package direct implements the direct links that carry step messages between agents, and between agents and srun
// outside a job's nodes. A link is a TLS 1.3 connection for one job attempt. Both sides authenticate with an Ed25519
// key that the leader has distributed, so links need no CA. See docs/decisions/0016-direct-links.md.
package direct

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
)

// protocol is the ALPN name of the link protocol.
const protocol = "rowel-steps/1"

// Identity is the key pair of one agent or caller.
type Identity struct {
	key         ed25519.PublicKey
	certificate tls.Certificate
}

// NewSeed returns a random private key for NewIdentity.
func NewSeed() []byte {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails
	return seed
}

// NewIdentity returns the identity of a private key.
func NewIdentity(seed []byte) (*Identity, error) {
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("invalid private key: %d bytes instead of %d", len(seed), ed25519.SeedSize)
	}
	private := ed25519.NewKeyFromSeed(seed)
	public := private.Public().(ed25519.PublicKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)} // only its key is ever checked
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, fmt.Errorf("create the certificate for direct links: %w", err)
	}
	return &Identity{public, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}}, nil
}

// Key returns the public key.
func (id *Identity) Key() []byte { return id.key }

// config returns the TLS settings of either side. The handshake proves that the peer holds the private key of its
// certificate; the caller must compare that key with the expected one.
func (id *Identity) config() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{id.certificate},
		NextProtos:                  []string{protocol},
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // keys are pinned instead
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}

func peerKey(state tls.ConnectionState) (ed25519.PublicKey, error) {
	if len(state.PeerCertificates) > 0 && state.NegotiatedProtocol == protocol {
		if key, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey); ok {
			return key, nil
		}
	}
	return nil, errors.New("the peer does not speak " + protocol + " with an Ed25519 key")
}
