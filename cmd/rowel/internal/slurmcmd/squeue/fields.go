package squeue

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// Style holds the settings that field values depend on.
type Style struct {
	Now            time.Time
	Units          slurmfmt.Units
	ExpandPatterns bool
}

type (
	job      = *slurmjob.Job
	jobField = columns.Field[job]
)

// Slurm's placeholders for missing values.
const (
	null         = "(null)"
	notAvailable = "N/A"
)

// defaultWidth is that of a column of --Format.
const defaultWidth = -20

// field parses "NAME[,ALIAS...] TITLE [LETTER]".
func field[T any](names string, value func(T) string) columns.Field[T] {
	parts := append(strings.Split(names, " "), "")
	aliases := strings.Split(parts[0], ",")
	return columns.Field[T]{
		Name: aliases[0], Aliases: aliases[1:], Title: parts[1], Letter: parts[2], Width: defaultWidth, Value: value,
	}
}

// text is a field whose value a user chooses, or else empty.
func text[T any](names, empty string, value func(T) string) columns.Field[T] {
	f := field(names, func(record T) string { return cmp.Or(value(record), empty) })
	f.UserText = true
	return f
}

// optional is a field that prints empty in place of "".
func optional[T any](names, empty string, value func(T) string) columns.Field[T] {
	return field(names, func(record T) string { return cmp.Or(value(record), empty) })
}

// ordered is a field that sorts by its value, not by its text.
func ordered[T any, V cmp.Ordered](names string, format func(V) string, value func(T) V) columns.Field[T] {
	f := field(names, func(record T) string { return format(value(record)) })
	f.Compare = func(a, b T) int { return cmp.Compare(value(a), value(b)) }
	return f
}

func number[T any, N ~int64 | ~uint32 | ~uint64](names string, value func(T) N) columns.Field[T] {
	return ordered(names, func(n N) string { return strconv.FormatUint(uint64(n), 10) }, value)
}

// timestamp is a field in SLURM_TIME_FORMAT. Unknown times sort last.
func timestamp[T any](names string, now time.Time, value func(T) time.Time) columns.Field[T] {
	return ordered(names, func(seconds int64) string {
		if seconds == math.MaxInt64 {
			return notAvailable
		}
		return slurmfmt.Time(time.Unix(seconds, 0), now)
	}, func(record T) int64 {
		if value(record).IsZero() {
			return math.MaxInt64
		}
		return value(record).Unix()
	})
}

// forever stands for no limit in fields of durations.
const forever = time.Duration(math.MaxInt64)

func duration[T any](names string, value func(T) time.Duration) columns.Field[T] {
	return ordered(names, func(d time.Duration) string {
		if d == forever {
			return "UNLIMITED"
		}
		return notation.Elapsed(d)
	}, value)
}

// constants returns fields for concepts that Rowel does not have. They all print the given value.
func constants[T any](value string, names ...string) []columns.Field[T] {
	return view.List(names, func(name string) columns.Field[T] { return field(name, func(T) string { return value }) })
}

// JobFields returns the fields of --format and --Format.
func JobFields(style Style) []columns.Field[*slurmjob.Job] {
	var shared []jobField
	for _, a := range slurmjob.Texts {
		if a.Empty == slurmjob.FreeText {
			shared = append(shared, text(a.Column, null, a.Of))
		} else {
			shared = append(shared, optional(a.Column, a.Empty, a.Of))
		}
	}
	for _, a := range slurmjob.Times {
		shared = append(shared, timestamp(a.Column, style.Now, a.Of))
	}
	for _, a := range slurmjob.Counts {
		shared = append(shared, number(a.Column, a.Of))
	}
	return slices.Concat(identityFields(style), stateFields(), timeFields(style.Now), resourceFields(style.Units), shared,
		constants[job](null, "BurstBuffer BURST_BUFFER",
			"BurstBufferState BURST_BUFFER_STATE", "ClusterFeature CLUSTER_FEATURES", "Container CONTAINER",
			"ContainerID CONTAINER_ID", "MCSLabel MCSLABEL", "Network NETWORK", "system_comment SYSTEM_COMMENT"),
		constants[job](notAvailable, "CoreSpec CORE_SPEC X",
			"NTPerCore NTASKS_PER_CORE", "ResizeTime RESIZE_TIME", "ResvPort RESERVED_PORTS",
			"SLUID SLUID", "tres-freq TRES_FREQ", "tres-per-socket TRES_PER_SOCKET"),
		constants[job]("NA", "Origin ORIGIN", "OriginRaw ORIGIN_RAW", "SiblingsActive ACTIVE_SIBLINGS",
			"SiblingsActiveRaw ACTIVE_SIBLINGS_RAW", "SiblingsViable VIABLE_SIBLINGS", "SiblingsViableRaw VIABLE_SIBLINGS_RAW"),
		constants[job]("0", "AllocSID ALLOC_SID", "AssocID ASSOC_ID", "BoardsPerNode BOARDS_PER_NODE",
			"NTPerBoard NTASKS_PER_BOARD", "Reboot REBOOT", "SPerBoard SOCKETS_PER_BOARD"),
		constants[job]("0:00", "DelayBoot DELAY_BOOT"), constants[job]("NotSet", "Profile PROFILE"),
		constants[job]("No", "CronJob CRON_JOB"), constants[job]("", "SelectJobInfo  s"),
	)
}
