package rpc

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// secret is a token as its holder has it: rowel_ID_KEY_PIN. The prefix is for programs that
// look for secrets where none should be.
type Token struct {
	ID  string
	key string // 130 random bits
	Pin string // the first half of the fingerprint of the cluster's authority, by which its holder knows the controllers
}

const TokenPrefix = "rowel"

func NewToken(fingerprint string) Token {
	return Token{ID: strings.ToLower(rand.Text()[:10]), key: rand.Text(), Pin: fingerprint[:len(fingerprint)/2]}
}

// String returns the secret to give away.
func (s Token) String() string { return strings.Join([]string{TokenPrefix, s.ID, s.key, s.Pin}, "_") }

// hash is what the state keeps. The key is random, so that a slow hash would protect nothing
// more.
func (s Token) Hash() string {
	sum := sha256.Sum256([]byte(s.key))
	return hex.EncodeToString(sum[:])
}

func ParseToken(text string) (Token, error) {
	parts := strings.Split(strings.TrimSpace(text), "_")
	if len(parts) != 4 || parts[0] != TokenPrefix || parts[1] == "" || len(parts[2]) < 26 || len(parts[3]) < 32 {
		return Token{}, core.Errorf(core.Denied, "that is no token: one begins with %s_ and has four parts", TokenPrefix)
	}
	return Token{ID: parts[1], key: parts[2], Pin: parts[3]}, nil
}
