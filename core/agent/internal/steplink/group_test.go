package steplink

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func TestGroupDelaysRepeatsWhileOtherLinksAreConfirmed(t *testing.T) {
	for _, tc := range []struct {
		name          string
		links         int
		traffic, want time.Duration
	}{
		{"narrow", narrow, time.Minute, firstRepeat},
		{"wide, until the others are quiet", narrow + 1, time.Second, time.Second + firstRepeat},
		{"wide, at most lastRepeat", narrow + 1, time.Minute, lastRepeat},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lost, other queue
			group := NewGroup(tc.links)
			waiting, chatty := group.New(&lost, &wire.StepMessage{}), group.New(&other, &wire.StepMessage{})
			waiting.Send(numbered(0))
			lost.take()
			began := time.Now()
			for number := uint64(1); len(lost.take()) == 0; number++ {
				time.Sleep(Beat)
				synctest.Wait()
				if time.Since(began) <= tc.traffic {
					chatty.Send(numbered(0))
					chatty.Take(&wire.StepMessage{Confirmed: number})
				}
				waiting.Tend(time.Now())
			}
			if got := time.Since(began); got != tc.want {
				t.Errorf("%s: repeated after %v, want %v", tc.name, got, tc.want)
			}
		})
	}
}
