package pki

import (
	"context"
	"os"
	"os/signal"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
)

// lookEvery is how often the files are looked at without being asked to.
const lookEvery = 10 * time.Second

// Follow reads the files again at SIGHUP and soon after they have changed, until ctx is done.
// It is a task; its error is nil.
func (c *Credentials) Follow(ctx context.Context, log hclog.Logger) error {
	unwatched := func(context.Context) {}
	return c.FollowWatched(ctx, log, unwatched, unwatched)
}

// FollowWatched is Follow for a caller that watches it, since files can hang. It calls busy before it uses them, and
// idle when it waits again.
func (c *Credentials) FollowWatched(ctx context.Context, log hclog.Logger, busy, idle func(context.Context)) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, unix.SIGHUP)
	defer signal.Stop(hangups)
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	told, reminded := "", ""
	for {
		idle(ctx)
		asked := false
		select {
		case <-ctx.Done():
			return nil
		case <-hangups:
			asked = true
		case <-ticker.C:
		}
		busy(ctx)
		reminded = c.remind(log, time.Now(), reminded)
		if c.Check() != nil {
			if _, err := c.Recover(nil); err == nil {
				log.Warn("invalid certificate replaced with a stored one", "expires", c.Expiry())
			}
		}
		changed, err := c.Reload()
		switch {
		case err != nil && (asked || err.Error() != told):
			told = err.Error()
			log.Error("certificate reload failed, keeping the previous certificates", "error", err)
		case err == nil && (changed || asked):
			told = ""
			log.Info("certificates reloaded", "changed", changed, "expires", c.Expiry())
		}
	}
}

// remind warns once a day while the certificate needs renewing, and returns the day of the last warning: nodes
// get theirs on one day, and would all be refused on another.
func (c *Credentials) remind(log hclog.Logger, now time.Time, last string) string {
	if today := day(now); today != last && c.Expiring(now) != "" {
		log.Warn("certificate expires soon: renew it with rowel tls renew", "expires", c.Expiry())
		return today
	}
	return last
}

// Expiring returns a sentence for operators if the process's own certificate has less than a
// sixth of its time left.
func (c *Credentials) Expiring(now time.Time) string {
	leaf := c.current.Load().own.Leaf
	if !Expiring(Describe(leaf), now, c.automatic.Load()) {
		return ""
	}
	return "the certificate of " + c.holder.String() + " expires on " + leaf.NotAfter.UTC().Format(time.RFC3339) + ": renew it with rowel tls renew"
}
