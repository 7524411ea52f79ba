package username

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Stored finds the users of a specification by the spellings of Slurm's database, which has lower case and often no domain.
// It is for the names that no name service resolves: on another machine, during an outage, or after an account was deleted.
type Stored struct {
	byStem map[string][]string
}

// NewStored returns the users of a specification, which may be nil.
func NewStored(spec *core.ClusterSpec) Stored {
	s := Stored{byStem: map[string][]string{}}
	if spec == nil {
		return s
	}
	for _, user := range spec.Users {
		stem := core.UserNameStem(user.Name)
		s.byStem[stem] = append(s.byStem[stem], user.Name)
	}
	return s
}

// Complete gives the spellings that have stayed as they are the name of a stored user, unless another of them is that user's.
// It refuses to guess that a name without a domain is a user's with one, since that could give a role to another person.
func (n Names) Complete(stored Stored, spellings []string) error {
	taken := map[string]bool{}
	for _, spelling := range spellings {
		taken[n.Of(spelling)] = true
	}
	for _, spelling := range spellings {
		if n.Of(spelling) != spelling {
			continue
		}
		user := stored.Of(spelling)
		if taken[user] {
			continue
		}
		if !strings.EqualFold(user, spelling) && Local(spelling) == "" {
			return core.Errorf(core.Unavailable, "unknown user: the name service finds neither Slurm's %.200s nor Rowel's %.200s, "+
				"which may be the same user; try again later or, if the account is gone, delete one of them", spelling, user)
		}
		n[strings.Clone(spelling)] = user
		taken[user] = true
	}
	return nil
}

// Of returns the one user that a spelling can stand for, or else the spelling.
func (s Stored) Of(spelling string) string {
	stem := core.UserNameStem(spelling)
	similar := s.byStem[stem]
	if len(similar) == 0 || slices.Contains(similar, spelling) {
		return spelling
	}
	hasDomain := !strings.EqualFold(stem, spelling)
	account := Local(spelling)
	isOther := func(user string) bool {
		if own := Local(user); account != "" || own != "" {
			return own != account
		}
		return hasDomain && !strings.EqualFold(user, spelling)
	}
	if possible := slices.DeleteFunc(slices.Clone(similar), isOther); len(possible) == 1 {
		return possible[0]
	}
	return spelling
}
