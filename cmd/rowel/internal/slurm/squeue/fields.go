package squeue

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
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
	column   = slurmjob.Column
	jobField = columns.Field[job]
)

// Slurm's placeholders for missing values.
const (
	null         = "(null)"
	notAvailable = "N/A"
)

// defaultWidth is that of a column of --Format.
const defaultWidth = -20

// field is a column with the default width.
func field[T any](c column, value func(T) string) columns.Field[T] {
	return columns.Field[T]{Name: c.Name, Aliases: c.Aliases, Title: c.Title, Letter: c.Letter, Width: defaultWidth, Value: value}
}

// text is a field whose value a user chooses, or else empty.
func text[T any](c column, empty string, value func(T) string) columns.Field[T] {
	f := field(c, func(record T) string { return cmp.Or(value(record), empty) })
	f.UserText = true
	return f
}

// optional is a field that prints empty in place of "".
func optional[T any](c column, empty string, value func(T) string) columns.Field[T] {
	return field(c, func(record T) string { return cmp.Or(value(record), empty) })
}

// ordered is a field that sorts by its value, not by its text.
func ordered[T any, V cmp.Ordered](c column, format func(V) string, value func(T) V) columns.Field[T] {
	f := field(c, func(record T) string { return format(value(record)) })
	f.Compare = func(a, b T) int { return cmp.Compare(value(a), value(b)) }
	return f
}

func number[T any, N ~int64 | ~uint32 | ~uint64](c column, value func(T) N) columns.Field[T] {
	return ordered(c, func(n N) string { return strconv.FormatUint(uint64(n), 10) }, value)
}

// timestamp is a field in SLURM_TIME_FORMAT. Unknown times sort last.
func timestamp[T any](c column, now time.Time, value func(T) time.Time) columns.Field[T] {
	return ordered(c, func(seconds int64) string {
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

func duration[T any](c column, value func(T) time.Duration) columns.Field[T] {
	return ordered(c, func(d time.Duration) string {
		if d == forever {
			return "UNLIMITED"
		}
		return notation.Elapsed(d)
	}, value)
}

// constants returns fields for concepts that Rowel does not have. They all print the given value.
func constants[T any](value string, all ...column) []columns.Field[T] {
	return view.List(all, func(c column) columns.Field[T] { return field(c, func(T) string { return value }) })
}

// JobFields returns the fields of --format and --Format.
func JobFields(style Style) []columns.Field[*slurmjob.Job] {
	var shared []jobField
	for _, a := range slurmjob.Texts {
		if a.UserText {
			shared = append(shared, text(a.Column, a.Empty, a.Of))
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
		constants[job](null,
			column{Name: "BurstBuffer", Title: "BURST_BUFFER"},
			column{Name: "BurstBufferState", Title: "BURST_BUFFER_STATE"},
			column{Name: "ClusterFeature", Title: "CLUSTER_FEATURES"},
			column{Name: "Container", Title: "CONTAINER"},
			column{Name: "ContainerID", Title: "CONTAINER_ID"},
			column{Name: "MCSLabel", Title: "MCSLABEL"},
			column{Name: "Network", Title: "NETWORK"},
			column{Name: "system_comment", Title: "SYSTEM_COMMENT"},
		),
		constants[job](notAvailable,
			column{Name: "CoreSpec", Title: "CORE_SPEC", Letter: "X"},
			column{Name: "NTPerCore", Title: "NTASKS_PER_CORE"},
			column{Name: "ResizeTime", Title: "RESIZE_TIME"},
			column{Name: "ResvPort", Title: "RESERVED_PORTS"},
			column{Name: "SLUID", Title: "SLUID"},
			column{Name: "tres-freq", Title: "TRES_FREQ"},
			column{Name: "tres-per-socket", Title: "TRES_PER_SOCKET"},
		),
		constants[job]("NA",
			column{Name: "Origin", Title: "ORIGIN"},
			column{Name: "OriginRaw", Title: "ORIGIN_RAW"},
			column{Name: "SiblingsActive", Title: "ACTIVE_SIBLINGS"},
			column{Name: "SiblingsActiveRaw", Title: "ACTIVE_SIBLINGS_RAW"},
			column{Name: "SiblingsViable", Title: "VIABLE_SIBLINGS"},
			column{Name: "SiblingsViableRaw", Title: "VIABLE_SIBLINGS_RAW"},
		),
		constants[job]("0",
			column{Name: "AllocSID", Title: "ALLOC_SID"},
			column{Name: "AssocID", Title: "ASSOC_ID"},
			column{Name: "BoardsPerNode", Title: "BOARDS_PER_NODE"},
			column{Name: "NTPerBoard", Title: "NTASKS_PER_BOARD"},
			column{Name: "Reboot", Title: "REBOOT"},
			column{Name: "SPerBoard", Title: "SOCKETS_PER_BOARD"},
		),
		constants[job]("0:00", column{Name: "DelayBoot", Title: "DELAY_BOOT"}), constants[job]("NotSet", column{Name: "Profile", Title: "PROFILE"}),
		constants[job]("No", column{Name: "CronJob", Title: "CRON_JOB"}), constants[job]("", column{Name: "SelectJobInfo", Letter: "s"}),
	)
}
