package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// levelOfWording is the feature level from which the state stores texts in their current wording.
//
// Job messages are stored, and so is the error of every refused command that the audit log records. Both are part
// of the digest, so a controller that replays an old log, or runs beside older controllers, must store the old
// wording. Rewording such a text again requires a new feature level.
const levelOfWording = 4

// storedText returns a constant text or format string in the wording of the entry's feature level.
func (e *entry) storedText(text string) string {
	if e.level < levelOfWording {
		for _, pair := range reworded {
			if pair.current == text {
				return pair.legacy
			}
		}
	}
	return text
}

// templated is an error made by core.Errorf.
type templated interface {
	error
	Template() (format string, args []any)
}

// storedError returns the text of an error, and of the errors that it wraps, in the wording of the entry's feature level.
func (e *entry) storedError(err error) string {
	var made templated
	if e.level >= levelOfWording || !errors.As(err, &made) {
		return err.Error()
	}
	format, args := made.Template()
	args = slices.Clone(args)
	for i, arg := range args {
		if cause, ok := arg.(error); ok {
			args[i] = errors.New(e.storedError(cause))
		}
	}
	return strings.Replace(err.Error(), made.Error(), fmt.Errorf(e.storedText(format), args...).Error(), 1)
}
