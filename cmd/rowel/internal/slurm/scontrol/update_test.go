package scontrol

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
)

func TestUpdateTakesTheWordReservation(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	c.Rowel(strings.Fields("scontrol create reservation ReservationName=r Users=root Nodes=ALL StartTime=now Duration=5")...)
	for line, want := range map[string]string{
		"reservation reservation=r Users+=nobody": "nobody",
		"ReservationName=r Res Duration=7":        "Duration=00:07:00",
		"reservation r Duration=9":                "Duration=00:09:00",
	} {
		c.Rowel(strings.Fields("scontrol update " + line)...)
		if got := c.Rowel("scontrol", "show", "reservation"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", line, got)
		}
	}
}
