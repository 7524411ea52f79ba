package chans

import (
	"context"
	"sync"
)

// Locks is a mutex for each key. The zero value has none locked.
type Locks[K comparable] struct {
	held sync.Map // key -> a channel that closes on release
}

// Lock waits for a key, and returns false if the context ends first.
func (l *Locks[K]) Lock(ctx context.Context, key K) (unlock func(), isLocked bool) {
	for {
		unlock, released := l.take(key)
		if unlock != nil || !Await(ctx, released) {
			return unlock, unlock != nil
		}
	}
}

// TryLock is Lock without waiting.
func (l *Locks[K]) TryLock(key K) (unlock func(), isLocked bool) {
	unlock, _ = l.take(key)
	return unlock, unlock != nil
}

// take locks a key, or returns the channel that closes when its holder releases it.
func (l *Locks[K]) take(key K) (unlock func(), released <-chan struct{}) {
	own := make(chan struct{})
	if other, isHeld := l.held.LoadOrStore(key, own); isHeld {
		return nil, other.(chan struct{})
	}
	return func() {
		l.held.Delete(key)
		close(own)
	}, nil
}
