package view

import (
	"encoding/json"
	"io"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

// The structs in this file and beside the commands are a contract: docs/cli.md describes
// them, fields are added and never renamed or removed. Times are RFC 3339 in UTC or
// null, durations are seconds, states are names, lists are never null.

// WriteJSON prints a value.
func WriteJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}

// OrNull makes the zero value null.
func OrNull[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func TimeOrNull(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

func ProtoTime(t *timestamppb.Timestamp) *time.Time {
	if t == nil {
		return nil
	}
	return TimeOrNull(t.AsTime())
}
