package api

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestEveryDenialIsInTheTrail makes every call as everybody.
func TestEveryDenialIsInTheTrail(t *testing.T) {
	testenv.Slow(t)
	for _, method := range calls(t) {
		for _, who := range people {
			r, job := populated(t, "")
			answer := r.call(t, method, who.uid, job)
			denied := strings.Contains(answer, "permission_denied") || strings.Contains(answer, "belongs to")
			if told := r.server.trail.take(); denied && (len(told) != 1 || !told[0].Denied) {
				t.Errorf("%s is denied %s, and the trail has %+v", who.name, method.FullName(), told)
			}
		}
	}
}
