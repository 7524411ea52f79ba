package loglimit

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestRefusalsAreLoggedOnceAMinuteUpToALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log Refusals
		logs := func(client string, want bool) {
			t.Helper()
			if got := log.First(client); got != want {
				t.Errorf("client %s is logged: %v", client, got)
			}
		}
		logs("a", true)
		logs("a", false)
		for i := 1; i <= maxLoggedRefusals; i++ {
			logs(fmt.Sprint(i), i < maxLoggedRefusals)
		}
		time.Sleep(time.Minute)
		logs("a", false)
		time.Sleep(time.Nanosecond)
		logs("a", true)
	})
}
