package supervisor

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
)

// The time limits for the steps of an exit after a fatal error. Together they stay below one second.
const (
	callbackTime = 200 * time.Millisecond
	logTime      = 300 * time.Millisecond
)

// deathMessage is logged once when a process exits because its core has failed, by the process or by its guard.
const deathMessage = "the core has failed"

// Death is a fatal error: the core cannot work again in this process.
type Death struct {
	Kind  string    // one word, such as "log-store" or "state-machine"
	Cause error     // the first error
	Since time.Time // when it happened, if that is known
}

// DeathWatch exits the process when its core fails. Every function except Exit may be nil. Each of those runs in its
// own goroutine with a time limit, so that a hang or a panic in it cannot delay the exit.
type DeathWatch struct {
	Logger hclog.Logger

	// FailProbes makes /livez and /readyz answer 503. It is called first.
	FailProbes func(Death)
	// RefuseRequests makes the API return Unavailable with the reason, and closes the agents' streams so that they
	// connect to another controller. It is called second.
	RefuseRequests func(Death)
	// Facts returns key-value pairs for the log line: the applied index, the commit index and the term.
	Facts func() []any

	// Code is the exit code. Exit is os.Exit, or a test's replacement.
	Code int
	Exit func(code int)
}

// Run waits for a fatal error, and calls Exit within one second of it. It returns when ctx is done, when the channel is
// closed, or when Exit returns.
//
// It stops no parts: a stop might hang, and a failed core has nothing left to save. So run it in a goroutine beside
// [Supervisor.Run], not as a part. No part may fail only because the core has failed, or the process might exit with
// another code first.
func (w DeathWatch) Run(ctx context.Context, died <-chan Death) {
	select {
	case <-ctx.Done():
		// A shutdown can itself make the core fail. Only a failure that came before it counts.
		select {
		case death, open := <-died:
			if open {
				w.end(death)
			}
		default:
		}
	case death, open := <-died:
		if open {
			w.end(death)
		}
	}
}

// end fails the probes, refuses requests and logs the failure. It then exits, even if one of those steps failed.
func (w DeathWatch) end(death Death) {
	noticed := time.Now()
	if w.FailProbes != nil {
		bounded(callbackTime, func() { w.FailProbes(death) })
	}
	if w.RefuseRequests != nil {
		bounded(callbackTime, func() { w.RefuseRequests(death) })
	}
	facts := []any{"kind", death.Kind, "error", death.Cause}
	if !death.Since.IsZero() {
		facts = append(facts, "noticed_after", noticed.Sub(death.Since))
	}
	if w.Facts != nil {
		found := make(chan []any, 1)
		bounded(callbackTime, func() { found <- w.Facts() })
		select {
		case more := <-found:
			facts = append(facts, more...)
		default:
			facts = append(facts, "facts", "not available in time")
		}
	}
	// Standard error may be a blocked pipe.
	bounded(logTime, func() { w.Logger.Error(deathMessage, facts...) })
	w.Exit(w.Code)
}

// bounded runs f, and waits for it for at most limit. It ignores a panic in f, because the process is already exiting
// for a more important reason.
func bounded(limit time.Duration, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { _ = recover() }()
		f()
	}()
	select {
	case <-done:
	case <-time.After(limit):
	}
}
