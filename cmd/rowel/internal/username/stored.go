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
func (n Names) Complete(stored Stored, spellings []string) {
	taken := map[string]bool{}
	for _, spelling := range spellings {
		taken[n.Of(spelling)] = true
	}
	for _, spelling := range spellings {
		if n.Of(spelling) != spelling {
			continue
		}
		if user := stored.Of(spelling); !taken[user] {
			n[strings.Clone(spelling)] = user
			taken[user] = true
		}
	}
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
		if account != "" {
			return Local(user) != account
		}
		return hasDomain && !strings.EqualFold(user, spelling)
	}
	if possible := slices.DeleteFunc(slices.Clone(similar), isOther); len(possible) == 1 {
		return possible[0]
	}
	return spelling
}
