package diagnose

import "context"

type otherReaderKey struct{}

// ForOtherReader marks a context in which a job's output is read for a person who lacks its owner's rights to files.
func ForOtherReader(ctx context.Context) context.Context {
	return context.WithValue(ctx, otherReaderKey{}, true)
}

// IsForOtherReader reports whether a context has that mark.
func IsForOtherReader(ctx context.Context) bool { return ctx.Value(otherReaderKey{}) != nil }
