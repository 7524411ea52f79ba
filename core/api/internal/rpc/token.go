package rpc

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Token is the secret of an API or join token. Its text form is rowel_ID_KEY_PIN.
type Token struct {
	ID  string
	key string // 130 random bits, and after uidMark a UID if it has one
	Pin string // first half of the CA's fingerprint, with which the holder verifies controllers
}

// TokenPrefix starts every token, so that secret scanners can find leaked ones.
const TokenPrefix = "rowel"

// NoPin is the Pin of a token from a cluster without TLS.
const NoPin = "00000000000000000000000000000000"

// NewToken returns a random token for the CA with the given fingerprint.
func NewToken(fingerprint string) Token {
	return Token{ID: strings.ToLower(rand.Text()[:10]), key: rand.Text(), Pin: fingerprint[:len(fingerprint)/2]}
}

// uidMark is no character of the random part.
const uidMark = "u"

// ForUID returns the token with the UID of its user's account. Hash covers the UID, so its holder cannot change it.
func (s Token) ForUID(uid uint32) Token {
	s.key += uidMark + strconv.FormatUint(uint64(uid), 10)
	return s
}

// UID returns the argument of ForUID, if the token has one.
func (s Token) UID() (uid uint32, hasUID bool) {
	_, text, _ := strings.Cut(s.key, uidMark)
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err == nil
}

// String returns the text form, including the secret key.
func (s Token) String() string { return strings.Join([]string{TokenPrefix, s.ID, s.key, s.Pin}, "_") }

// Hash returns the digest that the state stores. The key is random, so a slow hash would add no protection.
func (s Token) Hash() string {
	if s.Pin == NoPin { // so that another pin does not make it valid with TLS
		s.key += "_" + NoPin
	}
	sum := sha256.Sum256([]byte(s.key))
	return hex.EncodeToString(sum[:])
}

// ParseToken parses the text form of a token, or returns a Denied error.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(strings.TrimSpace(text), "_")
	if len(parts) != 4 || parts[0] != TokenPrefix || parts[1] == "" || len(parts[2]) < 26 || len(parts[3]) < 32 {
		return Token{}, core.Errorf(core.Denied, "invalid token: a token starts with %s_ and has four parts", TokenPrefix)
	}
	return Token{ID: parts[1], key: parts[2], Pin: parts[3]}, nil
}
