// Package chans has the channel operations that never block, or that end with a context.
package chans

import (
	"context"
	"iter"
)

// Offer sends a value if that does not block, and reports whether it did.
func Offer[T any](to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	default:
		return false
	}
}

// Notify leaves a token in a channel of capacity one.
func Notify(signal chan<- struct{}) { Offer(signal, struct{}{}) }

// Closed reports whether a channel that carries no values is closed.
func Closed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// Send returns true once it has sent a value, or false once ctx is done.
func Send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}

// Await returns true once it has taken a value or the channel is closed, or false once ctx is done.
func Await[T any](ctx context.Context, from <-chan T) bool {
	select {
	case <-from:
		return true
	case <-ctx.Done():
		return false
	}
}

// Values yields what a channel delivers, until it is closed or ctx is done.
func Values[T any](ctx context.Context, from <-chan T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for {
			select {
			case value, open := <-from:
				if !open || !yield(value) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}
