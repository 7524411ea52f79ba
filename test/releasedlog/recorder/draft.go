package main

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// object is a JSON object: a message, or a block of the specification.
type object = map[string]any

// commands drafts one command, or a few that belong together. Some of those that a leader audits have an audit
// event, whose refusal the digest covers.
func (r *recorder) commands() []object {
	var draft object
	switch n := r.IntN(100); {
	case n < 13:
		return []object{r.submit()}
	case n < 33:
		return []object{r.plan()}
	case n < 49:
		return []object{r.report()}
	case n < 70:
		draft = r.control()
	case n < 72:
		return []object{r.forget()}
	case n < 77:
		draft = r.changeSpec()
	case n < 81:
		draft = r.nodeCommand()
	case n < 87:
		return []object{r.automationCommand()}
	case n < 90:
		return r.pluginCommands()
	case n < 92:
		return r.accessCommands()
	case n < 95:
		draft = r.move()
	default:
		draft = r.recordCommand()
	}
	if r.oneIn(3) {
		draft["event"] = object{"user": r.user(), "call": "Service.Call", "target": "target"}
	}
	if r.oneIn(10) {
		draft["receipt"] = object{"key": r.key()}
	}
	return []object{draft}
}

func (r *recorder) oneIn(n int) bool { return r.IntN(n) == 0 }

func pick[T any](r *recorder, from ...T) T { return from[r.IntN(len(from))] }

// some adds each of the options to an object, with a chance of one in n.
func (r *recorder) some(to object, n int, options object) object {
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if r.oneIn(n) {
			to[key] = options[key]
		}
	}
	return to
}

// key returns an idempotency key, sometimes the last one again.
func (r *recorder) key() string {
	if !r.oneIn(20) {
		r.keys++
	}
	return fmt.Sprint("key-", r.keys)
}

// within returns a whole second between now and so many minutes from now, which can be negative.
func (r *recorder) within(minutes int) time.Time {
	return r.now.Add(time.Duration(r.Float64()*float64(minutes)) * time.Minute).Truncate(time.Second)
}
