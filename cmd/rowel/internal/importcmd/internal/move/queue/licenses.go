package queue

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmlive"
	"github.com/rowelhq/rowel/core"
)

const licenseReservation = "rowel-licenses"

// reserveLicenses keeps Slurm from giving out the licenses that Rowel's jobs hold.
func (p *pass) reserveLicenses(ctx context.Context, jobs []*core.Job) error {
	licenses, unlisted := p.Slurm.Licenses(ctx)
	booked, err := p.Slurm.Reservations(ctx)
	if err := cmp.Or(err, unlisted); err != nil || p.DryRun {
		return err
	}
	var held core.Gres
	for _, job := range jobs {
		if job.State != core.JobPending && !job.State.Terminal() {
			held = held.Plus(job.Spec.On().Licenses)
		}
	}
	held = slurmattr.JoinGres(slices.DeleteFunc(held.Items(), func(item core.GresItem) bool { // those that only Rowel has
		return !slices.ContainsFunc(licenses, func(l slurmlive.Record) bool { return l.Name() == item.Name })
	}))
	command := []string{"update", "ReservationName=" + licenseReservation, "Licenses=" + string(held)}
	switch at := slices.IndexFunc(booked, func(r slurmlive.Record) bool { return r.Name() == licenseReservation }); {
	case at < 0 && held == "", at >= 0 && booked[at].Get("Licenses") == string(held):
		return nil
	case at < 0:
		command = []string{"create", command[1], command[2], "Flags=ANY_NODES", "Users=root", "StartTime=now", "Duration=UNLIMITED"}
	case held == "":
		command = []string{"delete", command[1]}
	}
	if _, err := p.Slurm.Output(ctx, "scontrol", command...); err != nil {
		p.Report(move.Item{Part: "dependencies", Subject: "licenses of Rowel's jobs", Text: "Slurm may give them out: " + err.Error(), Left: true})
	}
	return nil
}
