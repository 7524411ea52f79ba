package outbox

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestEventsOfANode(t *testing.T) {
	type node = core.Node
	type power = core.Power
	leaving := power{Request: core.PowerDown}
	for name, c := range map[string]struct {
		old, next node
		events    string
	}{
		"no change":            {node{}, node{}, ""},
		"goes down":            {node{}, node{Down: true}, "node_down"},
		"stays down":           {node{Down: true}, node{Down: true}, ""},
		"comes back":           {node{Down: true}, node{}, "node_up"},
		"another agent":        {node{}, node{Agent: "new"}, "node_up"},
		"is off, not up":       {node{Down: true}, node{Power: power{State: core.PoweredDown}}, "power"},
		"is drained":           {node{}, node{Drain: true}, "drained"},
		"stays drained":        {node{Drain: true}, node{Drain: true}, ""},
		"is resumed":           {node{Drain: true}, node{}, "resumed"},
		"gets an order":        {node{}, node{Power: leaving}, "power"},
		"can follow it":        {node{Jobs: 1, Power: leaving}, node{Power: leaving}, "power"},
		"cannot yet":           {node{Jobs: 2, Power: leaving}, node{Jobs: 1, Power: leaving}, ""},
		"could before":         {node{Power: leaving}, node{Power: leaving}, ""},
		"becomes idle":         {node{Jobs: 1}, node{}, ""},
		"its command ends":     {node{Power: power{Call: "a"}}, node{}, "power"},
		"its command runs on":  {node{Power: power{Call: "a"}}, node{Power: power{Call: "a"}}, ""},
		"is wanted":            {node{}, node{Power: power{Wanted: true}}, "wanted"},
		"is still wanted":      {node{Power: power{Wanted: true}}, node{Power: power{Wanted: true}}, ""},
		"wanted by a next job": {node{Power: power{Wanted: true}}, node{Power: power{Wanted: true, Job: 2}}, "wanted"},
	} {
		e := Outbox{Tx: new(db.Tx)}
		e.NoteNode(&c.old, &c.next)
		var got []string
		for _, event := range e.Events {
			got = append(got, event.Kind)
		}
		dbtest.Want(t, name, strings.Join(got, " "), c.events)
	}
}
