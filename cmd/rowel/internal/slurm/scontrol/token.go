package scontrol

import (
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjwt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// The default and the longest lifespan of a token.
const (
	defaultLifespan = 30 * time.Minute
	maxLifespan     = 365 * 24 * time.Hour
)

// token prints a new API token in the form that clients of the REST API expect.
func token(s *session, args []string) error {
	request := client.TokenRequest{Role: core.TokenUser, Comment: "scontrol token", Life: defaultLifespan}
	for _, arg := range args {
		switch key, value, _ := strings.Cut(arg, "="); {
		case isOneOf(key, "username") && value != "":
			request.Name = value
		case isOneOf(key, "actsfor") && value != "":
			request.ActsFor = value
		case isOneOf(key, "lifespan"):
			seconds, err := strconv.ParseUint(value, 10, 64)
			switch {
			case isOneOf(value, "infinite unlimited"), seconds > uint64(maxLifespan/time.Second):
				request.Life = maxLifespan
				command.Warn(s.App.ErrWriter, "the token expires in 365 days, the longest lifespan")
			case err != nil || seconds == 0:
				return usagef("invalid lifespan %.80q: give a positive number of seconds, or infinite", value)
			default:
				request.Life = time.Duration(seconds) * time.Second
			}
		default:
			return usagef("invalid option %.80q: use lifespan=SECONDS, username=NAME or actsfor=self|users|root", arg)
		}
	}
	return s.connect(func(from *client.Client, _ string) error {
		made, secret, err := from.CreateToken(s.ctx(), request)
		if err != nil {
			return err
		}
		remote.WarnOfToken(s.ctx(), s.App.ErrWriter, from, made)
		return s.printf("SLURM_JWT=%s\n", slurmjwt.Wrap(secret, made.Name, made.ExpiresAt.Add(-request.Life), made.ExpiresAt))
	})
}
