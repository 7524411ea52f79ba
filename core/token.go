package core

import "time"

// The limits of tokens.
const (
	MaxTokens        = 10_000
	MaxTokenLife     = 366 * 24 * time.Hour
	MaxEnrolmentLife = 7 * 24 * time.Hour
)

// TokenUser is the role of API tokens. Tokens of any other role are join tokens.
const TokenUser = "user"

// The values of Token.ActsFor.
const (
	ActsForSelf  = "self"  // only its own user
	ActsForUsers = "users" // also any other user but root
	ActsForRoot  = "root"  // any user, root included
)

// Token is an API token or a join token. It authenticates its holder until it expires or is revoked. Only a
// hash of its secret is stored.
type Token struct {
	ID        string // public
	Hash      string // SHA-256 of the secret, in hex
	Role      string // TokenUser, or the role of the certificate that it can be exchanged for
	Name      string // of the user, or of the machine
	Most      string // name of the highest role that it grants; empty: the user's own role
	Comment   string
	CreatedBy string
	CreatedAt time.Time // set when it is applied
	ExpiresAt time.Time

	Hosts    string // the host list that an agent join token covers; empty: a single use, for Name
	Reusable bool   // each of Hosts can enrol repeatedly, not just once

	// ActsFor names the users for whom an API token may act. It is empty in a token that was created below feature.ActsFor.
	ActsFor string
}

// CreateToken adds a token. Result: nil.
type CreateToken struct{ Token Token }

// RevokeToken deletes a token. Result: nil.
type RevokeToken struct {
	ID    string
	Owner string // restricts the command to this user's tokens; empty for an admin
	By    string
}

// RedeemToken consumes a single-use join token. Result: Redeemed.
type RedeemToken struct {
	ID   string
	Hash string
}

// Redeemed is the identity for which a certificate may be issued.
type Redeemed struct{ Role, Name string }

func (CreateToken) command() {}
func (RevokeToken) command() {}
func (RedeemToken) command() {}

// SetupTokenComment marks the join tokens of "rowel init".
const SetupTokenComment = "rowel init"

// ImageTokenComment marks the join tokens of "rowel join-token --image".
const ImageTokenComment = "rowel join-token --image"

// IsForImage reports whether a token is in the image of compute nodes. It enrols no other machine, and a rebuild keeps it.
func (t *Token) IsForImage() bool {
	return t.Role == TokenAgent && t.Reusable && t.Comment == ImageTokenComment
}
