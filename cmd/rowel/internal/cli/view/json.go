package view

import (
	"encoding/json"
	"io"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

// WriteJSON prints a value as indented JSON without HTML escaping.
func WriteJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}

// OrNull returns a pointer to value, or nil for the zero value.
func OrNull[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

// TimeOrNull returns t in UTC, or nil for the zero time.
func TimeOrNull(t time.Time) *time.Time {
	return OrNull(t.UTC())
}

// ProtoTime is TimeOrNull for a protobuf timestamp, which may be nil.
func ProtoTime(t *timestamppb.Timestamp) *time.Time {
	if t == nil {
		return nil
	}
	return TimeOrNull(t.AsTime())
}

// List converts each item. The result is never nil, so that JSON shows an empty list as [].
func List[T, U any](items []T, convert func(T) U) []U {
	list := make([]U, len(items))
	for i, item := range items {
		list[i] = convert(item)
	}
	return list
}
