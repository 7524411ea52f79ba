// Package config imports the configuration of a running Slurm: as files, and into the cluster's specification.
package config

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/reservations"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
)

// The output of Slurm's commands is saved under these names, to which the notes refer.
const (
	DumpFile = "slurm-accounts.cfg"
	QOSFile  = "slurm-qos.txt"
)

// Associations stands for a file in the notes about what the dump lacks.
const Associations = "sacctmgr show association"

// Convert reads and converts Slurm's configuration, once in a pass.
func Convert(ctx context.Context, run *move.Run) (*slurmimport.Result, error) {
	if run.Converted != nil {
		return run.Converted, nil
	}
	in, settings, err := readCluster(ctx, run)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "rowel-import")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	var inputs []slurmimport.File
	if settings.HasDatabase() {
		if inputs, err = readAccounting(ctx, run, settings["clustername"], dir, &in); err != nil {
			return nil, err
		}
	}
	rename := strings.NewReplacer(dir, run.Dir).Replace
	var unresolved error // is no fault of the input
	in.UserNames = func(spellings ...string) (names username.Names, _ error) {
		names, unresolved = run.UserNames(ctx, spellings...)
		return names, unresolved
	}
	result, err := slurmimport.Import(in)
	if unresolved != nil {
		return nil, unresolved
	}
	if err != nil {
		return nil, &command.ExitError{Code: core.ExitBadInput, Err: errors.New(rename(err.Error()))}
	}
	for i, note := range result.Notes {
		result.Notes[i].File, result.Notes[i].Reason = rename(note.File), rename(note.Reason)
	}
	if len(inputs) > 0 && !bytes.Contains(inputs[0].Contents, []byte(":MinPrio")) {
		rows, err := run.Slurm.Output(ctx, "sacctmgr", "-nP", "show", "association", "cluster="+settings["clustername"],
			"format=MinPrioThres,Account,User")
		if err != nil {
			return nil, err
		}
		result.Notes = append(undumpedLimits(rows), result.Notes...)
	}
	result.Files = append(result.Files, inputs...)
	run.Converted = result
	return result, nil
}

// undumpedLimits reports the one limit of associations that a dump can lack. Those below inherit it, so each value is listed once.
func undumpedLimits(rows string) (notes []slurmimport.Note) {
	for i, row := range strings.Split(rows, "\n") {
		value, holder, _ := strings.Cut(row, "|")
		if value != "" && !slices.ContainsFunc(notes, func(n slurmimport.Note) bool { return n.Value == value }) {
			notes = append(notes, slurmimport.Note{
				Kind: slurmimport.Restriction, File: Associations, Line: i + 1, Key: "MinPrioThresh", Value: value,
				Reason: "not enforced for " + strings.TrimSuffix(holder, "|") + " or any other: " + acctedit.Remedy("MinPrioThres"),
			})
		}
	}
	return notes
}

// readCluster asks slurmctld.
func readCluster(ctx context.Context, run *move.Run) (in slurmimport.Input, settings slurmlive.Settings, err error) {
	in, live := run.Input, &slurmimport.Live{Texts: map[string]string{}}
	in.Live = live
	if settings, err = run.Slurm.Settings(ctx); err != nil {
		return in, nil, err
	}
	live.Settings = settings
	if in.SlurmConf, err = findConf(run.Slurm.Conf, settings); err != nil {
		return in, nil, err
	}
	if in.FirstJobID, err = readFirstJobID(ctx, run, settings); err != nil {
		return in, nil, err
	}
	hidden := func(kind string) bool { return run.Assesses && settings.Hides(kind) } // slurm.conf must do then
	if live.Nodes, err = run.Slurm.Nodes(ctx); err != nil && !hidden("nodes") {
		return in, nil, err
	}
	if run.SharedNodes && settings.SuspendsDrained() {
		settings["suspendexcstates"] = strings.TrimPrefix(settings["suspendexcstates"]+",DRAIN", ",") // Slurm's nodes are drained in Rowel
	}
	if live.Partitions, err = readPartitions(ctx, run); err != nil && !hidden("partitions") {
		return in, nil, err
	}
	live.PartitionsHidden = hidden("partitions") && os.Geteuid() != 0
	if live.Licenses, err = run.Slurm.Licenses(ctx); err != nil {
		return in, nil, err
	}
	booked, err := reservations.Records(ctx, run)
	if hidden("reservations") {
		err = nil
	}
	live.Amend = func(spec *core.ClusterSpec) { // so that applying the file deletes no imported reservation
		reservations.AddValid(spec, booked, live.Nodes)
	}
	return in, settings, err
}

// readFirstJobID returns firstJobID for both systems, and warns if Slurm is about to reach it.
func readFirstJobID(ctx context.Context, run *move.Run, settings slurmlive.Settings) (uint32, error) {
	const margin = 100_000
	next, err := strconv.ParseUint(settings["next_job_id"], 10, 32)
	if err != nil {
		return 0, fmt.Errorf(`invalid NEXT_JOB_ID in "scontrol show config": %w`, err)
	}
	present := &core.ClusterSpec{}
	if run.Rowel != nil {
		if present, _, err = run.Rowel.Spec(ctx); err != nil {
			return 0, err
		}
	}
	most, _ := strconv.ParseUint(settings["maxjobid"], 10, 32) // absent: only the next ID counts
	first := firstJobID(uint64(present.FirstJobID), next, most)
	if first < next+margin {
		run.Report(move.Item{
			Part: part, Subject: fmt.Sprint("first_job_id = ", first), Left: true,
			Text: "Slurm's IDs are about to reach Rowel's, and jobs would then overwrite each other's output: raise it, or stop submissions to Slurm",
		})
	}
	return uint32(first), nil
}

// firstJobID returns the present value while Slurm has not reached it. Otherwise it is a round number at least a million
// above MaxJobId: Slurm's IDs wrap there, so its history and old output files can have any ID below.
func firstJobID(present, next, most uint64) uint64 {
	const million = 1_000_000
	if present > next {
		return present
	}
	return min((max(next, most)/million+2)*million, core.MaxFirstJobID)
}

// findConf returns the given slurm.conf, or else slurmctld's. On another machine it looks for a copy, such as slurmd's
// in a configless cluster.
func findConf(given string, settings slurmlive.Settings) (string, error) {
	if given != "" {
		return given, nil
	}
	for _, path := range []string{
		settings["slurm_conf"], os.Getenv("SLURM_CONF"), "/run/slurm/conf/slurm.conf",
		filepath.Join("/", settings["slurmdspooldir"], "conf-cache/slurm.conf"), "/etc/slurm/slurm.conf",
	} {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			return path, nil
		}
	}
	return "", &command.ExitError{Code: core.ExitBadInput, Err: fmt.Errorf(
		"file not found: %s; run the import on Slurm's controller, or name a copy of its directory", settings["slurm_conf"])}
}

// readAccounting writes the dump and the QOS into dir, and returns copies.
func readAccounting(ctx context.Context, run *move.Run, cluster, dir string, in *slurmimport.Input) ([]slurmimport.File, error) {
	in.Dump = filepath.Join(dir, DumpFile)
	dump, err := readDump(ctx, run, cluster, in)
	if err != nil {
		return nil, err
	}
	files := []slurmimport.File{{Name: DumpFile, Contents: []byte(dump)}}
	if !strings.Contains(dump, "\nQOS - ") {
		table, err := readQOS(ctx, run.Slurm)
		if err != nil {
			return nil, err
		}
		in.QOS = filepath.Join(dir, QOSFile)
		files = append(files, slurmimport.File{Name: QOSFile, Contents: []byte(table)})
	}
	for _, file := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, file.Name), file.Contents, 0o600))
	}
	return files, err
}

// separateTexts reads the descriptions one column at a time, and removes those from the dump that would break its syntax.
func separateTexts(ctx context.Context, slurm *slurmlive.Slurm, dump string, texts map[string]string) (string, error) {
	for _, column := range []struct{ kind, nameKey, key, short string }{
		{"account", "Account", "Description", "descr"},
		{"account", "Account", "Organization", "organization"},
		{"qos", "Name", "Description", "descr"},
	} {
		names, err := slurm.Output(ctx, "sacctmgr", "-nP", "show", column.kind, "format="+column.nameKey)
		if err != nil {
			return "", err
		}
		rows, err := slurm.Output(ctx, "sacctmgr", "-nP", "show", column.kind, "format="+column.nameKey+","+column.key)
		if err != nil {
			return "", err
		}
		for name, text := range splitTexts(names, rows) {
			texts[slurmimport.TextKey(column.kind, name, column.short)] = text
			if strings.ContainsFunc(text, func(r rune) bool { return r == '\'' || r == '\\' || r < ' ' || r > '~' }) {
				dump = strings.ReplaceAll(dump, ":"+column.key+"='"+text+"'", ":"+column.key+"=''")
			}
		}
	}
	return dump, nil
}

// splitTexts reads rows of NAME|TEXT, in the order of names. A text may have any characters.
func splitTexts(names, rows string) map[string]string {
	list, texts := strings.Split(strings.TrimSuffix(names, "\n"), "\n"), map[string]string{}
	rows = "\n" + strings.TrimSuffix(rows, "\n")
	for _, name := range slices.Backward(list) {
		if earlier, text, found := strings.CutLast(rows, "\n"+name+"|"); found {
			texts[name], rows = text, earlier
		}
	}
	return texts
}

// extraColumns are the columns of a QOS that the default format of some version of Slurm lacks.
const extraColumns = "GrpJobsAccrue MaxJobsAccruePU MaxJobsAccruePA MinPrioThres LimitFactor MaxTRESRunMinsPA MaxTRESRunMinsPU"

// readQOS returns a table with the default columns, the further ones that this version knows, and a placeholder for the description.
func readQOS(ctx context.Context, slurm *slurmlive.Slurm) (string, error) {
	out, err := slurm.Output(ctx, "sacctmgr", "-P", "show", "qos")
	if err != nil {
		return "", err
	}
	rows := strings.Split(strings.TrimSpace(out), "\n")
	header := strings.Split(rows[0], "|")
	for column := range strings.FieldsSeq(extraColumns + " Descr") {
		if slices.Contains(header, column) {
			continue
		}
		var cells map[string]string
		if column != "Descr" {
			out, err := slurm.Output(ctx, "sacctmgr", "-nP", "show", "qos", "format=Name,"+column)
			if err != nil && !strings.Contains(err.Error(), "Unknown field") { // a version without it has no such limit
				return "", err
			}
			cells = map[string]string{}
			for line := range strings.Lines(out) {
				name, cell, _ := strings.Cut(strings.TrimSpace(line), "|")
				cells[name] = cell
			}
		}
		rows[0] += "|" + column
		for i, row := range rows[1:] {
			name, _, _ := strings.Cut(row, "|")
			if rows[i+1] += "|" + cells[name]; column == "Descr" {
				rows[i+1] += name // a placeholder: see slurmimport.Live.Texts
			}
		}
	}
	return strings.Join(rows, "\n") + "\n", nil
}
