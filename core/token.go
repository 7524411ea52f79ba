package core

import "time"

// Bounds on tokens.
const (
	MaxTokens        = 10_000
	MaxTokenLife     = 366 * 24 * time.Hour
	MaxEnrolmentLife = 7 * 24 * time.Hour
)

// TokenUser is the role of API tokens. Tokens of any other role are join tokens.
const TokenUser = "user"

// Token lets somebody in from elsewhere until it expires or is revoked. Its secret is known to
// them alone.
type Token struct {
	ID        string // public
	Hash      string // SHA-256 of the secret, in hex
	Role      string // TokenUser, or of the certificate that it is good for
	Name      string // of the user, or of the machine
	Most      string // the name of the highest role that a user has with it; empty: all that they have
	Comment   string
	CreatedBy string
	CreatedAt time.Time // set when it is applied
	ExpiresAt time.Time

	Hosts    string // the host list that an agent join token covers; empty: a single use, for Name
	Reusable bool   // each of Hosts can enrol repeatedly, not just once
}

// CreateToken adds a token. Result: nil.
type CreateToken struct{ Token Token }

// RevokeToken forgets a token. Result: nil.
type RevokeToken struct {
	ID    string
	Owner string // who may revoke only their own; empty: an admin
	By    string
}

// RedeemToken uses a token that enrols a machine, which is then gone. Result: Redeemed.
type RedeemToken struct {
	ID   string
	Hash string
}

// Redeemed says for whom a certificate may be made.
type Redeemed struct{ Role, Name string }

func (CreateToken) command() {}
func (RevokeToken) command() {}
func (RedeemToken) command() {}
