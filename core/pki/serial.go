package pki

import (
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"math/big"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// A serial number has 20 bytes: serialMark, the ID of the certificate's key, and 8 random bytes. Revoking one serial
// number can therefore cover every renewal of that certificate, including those that the cluster has never seen.
const (
	serialMark  = "52"
	serialBytes = 20
	keyIDBytes  = 11
)

func keyID(publicKeyInfo []byte) string {
	sum := sha256.Sum256(publicKeyInfo)
	return hex.EncodeToString(sum[:keyIDBytes])
}

func newSerial(public crypto.PublicKey) (*big.Int, error) {
	info, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return nil, err
	}
	random := make([]byte, serialBytes-1-keyIDBytes)
	_, _ = rand.Read(random) // never fails
	serial, _ := new(big.Int).SetString(serialMark+keyID(info)+hex.EncodeToString(random), 16)
	return serial, nil
}

// Serial returns a certificate's serial number in lower-case hex.
func Serial(cert *x509.Certificate) string { return formatSerial(cert.SerialNumber) }

func formatSerial(serial *big.Int) string {
	if serial.Sign() == 0 {
		return "00"
	}
	return hex.EncodeToString(serial.Bytes())
}

// ParseSerial converts a serial number in hex, with or without colons, to the form of [Serial].
func ParseSerial(text string) (string, error) {
	digits := strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(text), "0x"), ":", "")
	if digits == "" || len(digits) > 4*serialBytes || strings.Trim(digits, "0123456789abcdef") != "" {
		return "", core.Errorf(core.Invalid, `invalid serial number %.80q: give it in hex, as "rowel tls inspect" prints it`, text)
	}
	serial, _ := new(big.Int).SetString(digits, 16)
	return formatSerial(serial), nil
}

// KeyOfSerial returns the key ID in a serial number that [Authority.Issue] may have made, or "".
func KeyOfSerial(serial string) string {
	if len(serial) != 2*serialBytes || !strings.HasPrefix(serial, serialMark) {
		return ""
	}
	return serial[len(serialMark):][:2*keyIDBytes]
}

// Describe returns a certificate's identity and validity without verifying it. Role and Name are empty if it names
// no holder.
func Describe(cert *x509.Certificate) core.Certificate {
	holder, _ := HolderOf(cert)
	c := core.Certificate{
		Role: string(holder.Role), Name: holder.Name, Serial: Serial(cert), Key: keyID(cert.RawSubjectPublicKeyInfo),
		Issuer: hex.EncodeToString(cert.AuthorityKeyId), IssuedAt: cert.NotBefore.UTC(), ExpiresAt: cert.NotAfter.UTC(),
	}
	if KeyOfSerial(c.Serial) == c.Key { // how far other issuers backdate is unknown
		c.IssuedAt = c.IssuedAt.Add(backdated)
	}
	return c
}
