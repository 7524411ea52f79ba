package probe

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestFollowedCheckKeepsAWordThatWasSet(t *testing.T) {
	p := New(nil)
	p.Check("process", OK)
	p.Check("raft", Dead).Follow(func() Word { return Stalled })
	if p.Live() != Dead {
		t.Errorf("it is %s", p.Live())
	}
}

func TestFollowedCheckFailsWithoutACallOfSet(t *testing.T) {
	p := New(nil)
	check, word := p.Check("raft", OK), OK
	check.Follow(func() Word { return word })
	if p.Ready() != OK {
		t.Errorf("at first: %s", p.Ready())
	}

	word = Stalled
	p.mu.Lock() // as a goroutine that hangs in Set would
	defer p.mu.Unlock()
	answer := httptest.NewRecorder()
	p.Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/readyz", nil))
	if p.Ready() != Stalled || p.Live() != OK || answer.Code != http.StatusServiceUnavailable {
		t.Errorf("ready %s, live %s, status %d", p.Ready(), p.Live(), answer.Code)
	}
}
