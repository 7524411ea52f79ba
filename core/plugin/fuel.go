package plugin

import (
	"context"
	"errors"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/rowelhq/rowel/core/plugin/internal/pace"
)

// The reasons for which the host stops a guest during a call.
var (
	errOutOfFuel = errors.New("out of fuel")
	errDeadline  = errors.New("deadline exceeded")
	errCancelled = errors.New("the call was cancelled")
)

// A guest gets its fuel in grants of minGrant to maxGrant units, each meant to last grantTime. The size adapts to the
// guest's speed, and does not affect how much fuel a call uses.
const (
	minGrant  = 1 << 10
	maxGrant  = 1 << 16
	grantTime = 200 * time.Microsecond
)

// maxCharge bounds the CPU time that is charged between two checks. In a longer interval the thread was mostly waiting.
const maxCharge = 5 * grantTime

// fuelMeter limits the calls of one plugin. It gives the guest fuel in small grants, and checks the deadline and the
// caller's context at each. These returns to the host also let the Go garbage collector stop the goroutine. Only the
// holder of the plugin's call token uses it.
type fuelMeter struct {
	counter api.Global // the guest's; nil while there is none
	pacer   *pace.Pacer

	// Of the current call.
	limit    int64
	used     int64
	deadline time.Time
	caller   func() error  // the error of the caller's context
	grace    time.Duration // by how much pauses may still extend the deadline
	checked  time.Time

	granted int64 // the counter's value when used was last updated
	grant   int64 // the size of the next grant
	last    time.Time
}

// begin starts to meter a call.
func (t *fuelMeter) begin(ctx context.Context, limits Limits) {
	t.last = time.Now()
	t.checked = t.last
	t.limit = limits.Fuel
	t.used = 0
	t.deadline = t.last.Add(limits.Deadline)
	t.grace = limits.Deadline
	t.caller = ctx.Err
}

// end updates used. It stays within the limit, because the last grant did.
func (t *fuelMeter) end() {
	if t.counter == nil { // ended before the instance was made
		return
	}
	left := int64(t.counter.Get())
	t.used += t.granted - left
	t.granted = left
}

// detach forgets the counter of a discarded instance.
func (t *fuelMeter) detach() {
	t.counter = nil
	t.granted = 0
}

// tick is called by the guest when its counter is below zero, and before it calls the host. It returns the next grant,
// or panics to unwind the guest.
func (t *fuelMeter) tick(_ context.Context, stack []uint64) {
	left := int64(stack[0])
	t.used += t.granted - left
	t.granted = left
	if t.used > t.limit {
		panic(errOutOfFuel)
	}
	now := t.check()
	if left < 0 { // the grant is used up; otherwise the guest is about to call the host
		t.adapt(now.Sub(t.last))
	}
	t.last = now
	t.granted = min(t.grant, t.limit-t.used)
	stack[0] = uint64(t.granted)
}

// adapt sizes the next grant by how long the last one took.
func (t *fuelMeter) adapt(took time.Duration) {
	if took < grantTime {
		t.grant *= 2
	} else if took > 2*grantTime {
		t.grant /= 4
	}
	t.grant = max(minGrant, min(t.grant, maxGrant))
}

// check pauses if plugins have used their share of the CPU, and panics if the call is late or cancelled. Slow host
// functions call it too.
func (t *fuelMeter) check() time.Time {
	now := time.Now()
	pause := t.pacer.Charge(now, min(now.Sub(t.checked), maxCharge))
	if pause > 0 {
		time.Sleep(pause)
		extension := min(pause, t.grace)
		t.deadline = t.deadline.Add(extension)
		t.grace -= extension
		now = time.Now()
	}
	t.checked = now
	if now.After(t.deadline) {
		panic(errDeadline)
	}
	if t.caller() != nil {
		panic(errCancelled)
	}
	return now
}
