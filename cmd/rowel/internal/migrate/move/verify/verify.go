// Package verify compares a running Slurm with the Rowel cluster. It changes neither.
package verify

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/reservations"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
)

// Difference is something in which the two systems differ.
type Difference struct {
	Subject      string // such as "node n1"
	Key          string // such as "memory"; empty: the subject as a whole
	Slurm, Rowel string
}

// Check compares one part of both systems.
type Check func(context.Context, *move.Run) ([]Difference, error)

const (
	absent = "absent"
	unset  = "unset"
)

// Config compares partitions, QOS, associations with their shares and limits, licenses and the rules for priorities and jobs.
func Config(ctx context.Context, run *move.Run) ([]Difference, error) {
	result, err := config.Convert(ctx, run)
	if err != nil {
		return nil, err
	}
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Concat(compareSpecs(decisive(result.Spec), decisive(spec)), lostLimits(result.Notes), inactiveScript(result.Notes, spec)), nil
}

// inactiveScript reports a job_submit.lua that Slurm runs, unless Rowel has the admission rule lua.
func inactiveScript(notes []slurmimport.Note, spec *core.ClusterSpec) []Difference {
	runs := slices.ContainsFunc(notes, func(n slurmimport.Note) bool {
		return strings.EqualFold(n.Key, "JobSubmitPlugins") && strings.Contains(strings.ToLower(n.Value), "lua")
	})
	if !runs || slices.ContainsFunc(spec.Plugins, func(use core.PluginUse) bool { return use.Name == "lua" }) {
		return nil
	}
	return []Difference{{Subject: "job_submit.lua", Slurm: "active", Rowel: `not active: run "rowel plugin activate lua --file FILE"`}}
}

// decisive returns the parts of a specification that decide about jobs in both systems. Nodes compares the members of partitions.
func decisive(spec *core.ClusterSpec) *core.ClusterSpec {
	part := &core.ClusterSpec{
		Partitions: slices.Clone(spec.Partitions), QOS: spec.QOS, Accounts: spec.Accounts, Users: spec.Users,
		Licenses: spec.Licenses, Priority: spec.Priority, Jobs: spec.Jobs, FallbackQOS: spec.FallbackQOS,
	}
	part.Slurm.OptionalAssociations = spec.Slurm.OptionalAssociations
	for i := range part.Partitions {
		p := &part.Partitions[i]
		p.Nodes, p.Select, p.Plugins = "", "", nil
		p.Order = 0
	}
	return part
}

func compareSpecs(slurm, rowel *core.ClusterSpec) (all []Difference) {
	for _, d := range spectree.Compare(slurm, rowel) {
		missing := unset
		if d.A == spectree.Present || d.B == spectree.Present {
			missing = absent
		}
		if d.Key != "description" && d.Key != "organization" {
			all = append(all, Difference{d.Block, d.Key, cmp.Or(d.A, missing), cmp.Or(d.B, missing)})
		}
	}
	return all
}

// lostLimits lists the limits of associations and QOS that no import carries over.
func lostLimits(notes []slurmimport.Note) (all []Difference) {
	for _, n := range notes {
		file := filepath.Base(n.File)
		if n.Kind == slurmimport.Restriction && slices.Contains([]string{config.DumpFile, config.QOSFile, config.Associations}, file) {
			all = append(all, Difference{fmt.Sprintf("%s:%d", file, n.Line), n.Key, n.Value, n.Reason})
		}
	}
	return all
}

// Reservations compares the reservations that have not ended.
func Reservations(ctx context.Context, run *move.Run) (all []Difference, _ error) {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	converted, err := reservations.Read(ctx, run, spec)
	if err != nil {
		return nil, err
	}
	var slurm, rowel core.ClusterSpec
	now := time.Now()
	add := func(to *core.ClusterSpec, r core.Reservation) {
		if r = reservations.Comparable(r, now); r.End.After(now) {
			to.Reservations = append(to.Reservations, r)
		}
	}
	for _, c := range converted {
		add(&slurm, c.Reservation)
		for _, lost := range c.Lost {
			setting, remedy, _ := strings.Cut(lost, ": ")
			all = append(all, Difference{"reservation " + c.Name, setting, "set", "not imported: " + remedy})
		}
	}
	for _, r := range spec.Reservations {
		add(&rowel, r)
	}
	return append(compareSpecs(&slurm, &rowel), all...), nil
}
