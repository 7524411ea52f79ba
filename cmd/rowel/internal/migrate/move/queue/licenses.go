package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

const licenseReservation = "rowel-licenses"

// reserveLicenses keeps Slurm from giving out the licenses that Rowel's jobs hold, until the lease ends.
func (p *pass) reserveLicenses(ctx context.Context, jobs []*core.Job) error {
	licenses, unlisted := p.Slurm.Licenses(ctx)
	booked, err := p.Slurm.Reservations(ctx)
	if err := cmp.Or(err, unlisted); err != nil {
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
	var present string
	var left time.Duration
	at := slices.IndexFunc(booked, func(r slurmlive.Record) bool { return r.Name() == licenseReservation })
	if at >= 0 {
		present, left = booked[at].Get("Licenses"), time.Until(slurmlive.ParseTime(booked[at].Get("EndTime")))
	}
	item := move.Item{Part: "dependencies", Subject: "licenses of Rowel's jobs"}
	for _, command := range licenseCommands(at >= 0, present, string(held), left, p.Lease) {
		if !p.DryRun && err == nil {
			_, err = p.Slurm.Output(ctx, "scontrol", command...)
		}
	}
	switch {
	case err != nil:
		item.Text, item.Left = "Slurm may give them out: "+err.Error(), true
	case present == string(held):
		return nil
	case held == "":
		item.Text = "delete Slurm's reservation " + licenseReservation
	default:
		item.Text = fmt.Sprintf("hold %s in Slurm's reservation %s, which ends %v after the last pass", held, licenseReservation, core.Duration(p.Lease))
	}
	p.Report(item)
	return nil
}

// licenseCommands returns the requests to scontrol that make the reservation hold the wanted licenses for a lease.
// left is the time until the present one ends.
func licenseCommands(exists bool, present, wanted string, left, lease time.Duration) (commands [][]string) {
	const margin = 10 * time.Second // Slurm does not update one that has ended
	name, end := "ReservationName="+licenseReservation, fmt.Sprintf("EndTime=now+%d", int(max(lease, time.Minute).Seconds()))
	if exists && (wanted == "" || left < margin) {
		commands, exists = append(commands, []string{"delete", name}), false
	}
	switch current := left > lease*2/3 && left < lease+2*time.Minute; {
	case wanted == "":
	case !exists:
		commands = append(commands, []string{"create", name, "Licenses=" + wanted, "Flags=ANY_NODES", "Users=root", "StartTime=now", end})
	case present != wanted || !current:
		commands = append(commands, []string{"update", name, "Licenses=" + wanted, end})
	}
	return commands
}
