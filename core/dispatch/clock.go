package dispatch

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

// maxDriftDivisor bounds how fast two clocks drift apart: by a thousandth of the time that passes.
const maxDriftDivisor = 1000

// stepTime is how long all messages must seem late before a clock is taken to have been stepped.
const stepTime = 15 * time.Second

// nodeClock converts a node's times to the leader's clock. A message's arrival time minus its sending
// time is the offset plus a delay, which is long if either end was paused; so the smallest one counts.
type nodeClock struct {
	offset time.Duration // of the leader's clock, ahead of the node's
	at     time.Time     // of the last sample; zero: none
	lateAt time.Time     // since when all samples are over a second above the offset; zero: the last one was not
}

func (c *nodeClock) observe(sent *timestamppb.Timestamp, now time.Time) {
	if !sent.IsValid() {
		return
	}
	offset := now.Sub(sent.AsTime())
	if c.at.IsZero() || offset <= c.offset+time.Second {
		c.lateAt = time.Time{}
	} else if c.lateAt.IsZero() {
		c.lateAt = now
	}
	if stepped := !c.lateAt.IsZero() && c.at.Sub(c.lateAt) >= stepTime; !c.at.IsZero() && !stepped {
		offset = min(offset, c.offset+now.Sub(c.at)/maxDriftDivisor)
	}
	c.offset, c.at = offset, now
}

// convert returns the zero time if t is zero or cannot be converted.
func (c *nodeClock) convert(t time.Time) time.Time {
	converted := t.Add(c.offset)
	if t.IsZero() || c.at.IsZero() || !timestamppb.New(converted).IsValid() {
		return time.Time{}
	}
	return converted
}
