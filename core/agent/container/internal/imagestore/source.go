package imagestore

import (
	"context"
	"errors"
	"fmt"

	"github.com/rowelhq/rowel/core"
)

// source is where an image can be pulled from.
type source interface {
	// resolve returns the digest that the name has now.
	resolve(ctx context.Context) (string, error)
	// fetch loads the image with a digest into a build.
	fetch(ctx context.Context, digest string, b *build) error
}

// sourceError is a failure of one source, after which the next is tried.
type sourceError struct{ error }

func (e *sourceError) Unwrap() error { return e.error }

// sources are tried in order. One that has failed is not tried again.
type sources []source

// try returns the kind of the last failure, with the texts of all.
func (s *sources) try(ctx context.Context, action func(source) error) error {
	earlier := ""
	for ; ; *s = (*s)[1:] {
		err := action((*s)[0])
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if _, next := errors.AsType[*sourceError](err); !next || len(*s) == 1 {
			return core.Errorf(core.KindOf(err), "%s%w", earlier, err)
		}
		earlier += fmt.Sprintf("%v; then ", err)
	}
}
