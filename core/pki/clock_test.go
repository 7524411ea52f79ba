package pki

import (
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestDaemonWaitsOnlyForACertificateOfTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text, _, err := NewAuthority("prod", time.Now().Add(3*time.Hour), time.Hour)
		roots, unread := ReadCertificates(text)
		if err != nil || unread != nil {
			t.Fatal(err, unread)
		}
		open := func() error {
			_, err := (&Trust{Roots: roots}).path(roots, x509.ExtKeyUsageAny)
			return err
		}
		if err := AwaitClock(t.Context(), hclog.NewNullLogger(), open); err != nil || !time.Now().Equal(roots[0].NotBefore) {
			t.Errorf("at %v: %v", time.Now(), err)
		}
		time.Sleep(24 * time.Hour)
		if err := AwaitClock(t.Context(), hclog.NewNullLogger(), open); err == nil {
			t.Error("an expired certificate is accepted")
		}
	})
}
