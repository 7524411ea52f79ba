package acctfields

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// Imported records have Slurm's own values for some fields, as "sacct --noconvert" printed them.

// measurement says where a field's value is among the TRESUsage columns.
type measurement struct{ column, resource string }

var measurements = func() map[string]measurement {
	all := map[string]measurement{}
	for name, in := range map[string]measurement{
		"RSS": {"In", "mem"}, "VMSize": {"In", "vmem"}, "Pages": {"In", "pages"}, "CPU": {"In", "cpu"},
		"DiskRead": {"In", "fs/disk"}, "DiskWrite": {"Out", "fs/disk"},
	} {
		for _, kind := range []string{"Ave", "Max", "Min"} {
			for _, suffix := range []string{"", "Node", "Task"} {
				all[kind+name+suffix] = measurement{"TRESUsage" + in.column + kind + suffix, in.resource}
			}
		}
	}
	return all
}()

// The powers of 1024 of the units in which Slurm counts.
const (
	inBytes = 0
	inKilo  = 1
	inMega  = 2
)

// imported returns a field's value if the record was imported with it.
func (o *Options) imported(r view.Record, name string) (string, bool) {
	columns := r.Job.Imported()
	if columns == "" {
		return "", false
	}
	if r.Step != nil {
		columns = r.Step.Imported
	}
	amount := !strings.HasSuffix(name, "Node") && !strings.HasSuffix(name, "Task")
	if m, measured := measurements[name]; measured && r.Step != nil {
		list, found := columns.Get(m.column)
		_, value, _ := strings.Cut(","+list, ","+m.resource+"=")
		value, _, _ = strings.Cut(value, ",")
		if bytes, err := strconv.ParseFloat(value, 64); amount && m.resource == "fs/disk" && err == nil {
			return o.diskAmount(bytes), found
		}
		if amount {
			value = o.convert(value, inBytes, 1024)
		}
		return strings.TrimPrefix(value, "(null)"), found // an unknown node
	}
	value, found := columns.Get(name)
	switch {
	case name == "JobID" && r.Job.ArrayID != 0 && r.Step == nil && !r.Job.ArrayMaster(): // one of a range, with --array
		return "", false
	case name == "AllocTRES", name == "ReqTRES":
		value = convertItems(value, func(resource, n string) string {
			if resource == "mem" || strings.HasPrefix(resource, "bb/") {
				return o.convert(n, inMega, 1024)
			}
			return n
		})
	case strings.HasPrefix(name, "TRESUsage") && amount:
		value = convertItems(value, func(_, n string) string { return o.convert(n, inBytes, 1024) })
	case name == "ReqMem":
		size := strings.TrimRight(value, "cn") // before Slurm 21.08: for each CPU or node
		value = o.convert(size, inMega, 1024) + value[len(size):]
	case name == "AveCPUFreq":
		value = o.convert(value, inKilo, 1000)
	case name == "ConsumedEnergy":
		value, found = columns.Get("ConsumedEnergyRaw")
		value = o.convert(value, inBytes, 1000)
	}
	return value, found
}

// importedTime returns a column in Unix seconds, or zero if it is a word such as Unknown.
func importedTime(j job, name string) (_ time.Time, found bool) {
	text, found := j.Imported().Get(name)
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.Unix(seconds, 0), found
	}
	return time.Time{}, found
}

func convertItems(list string, convert func(resource, amount string) string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		if resource, amount, found := strings.Cut(item, "="); found {
			items[i] = resource + "=" + convert(resource, amount)
		}
	}
	return strings.Join(items, ",")
}

var unitSuffixes = [...]string{"", "K", "M", "G", "T", "P"}

// convert gives an amount the unit that the options ask for. Any other text stays as it is.
func (o *Options) convert(text string, unit int, base float64) string {
	amount, err := strconv.ParseFloat(strings.TrimSuffix(text, unitSuffixes[unit]), 64)
	if err != nil {
		return text
	}
	return o.withUnit(amount, unit, base)
}

// withUnit follows Slurm: by default it takes a larger unit only where at most a half remains, or if the base is 1000.
func (o *Options) withUnit(amount float64, unit int, base float64) string {
	if amount < 1 {
		return "0"
	}
	if fixed := 1 + strings.IndexByte("KMGTP", o.Units.Fixed); fixed > 0 {
		amount, unit = amount*math.Pow(base, float64(unit-fixed)), fixed
	} else if !o.Units.NoConvert {
		for ; amount >= base && (base == 1000 || uint64(amount)%512 == 0) && unit < len(unitSuffixes)-1; unit++ {
			amount /= base
		}
	}
	decimals := 2
	if amount == math.Trunc(amount) {
		decimals = 0
	}
	return strconv.FormatFloat(amount, 'f', decimals, 64) + unitSuffixes[unit]
}

func (o *Options) diskAmount(bytes float64) string {
	if mib := bytes / (1 << 20); mib > 1 || mib == 0 {
		return o.withUnit(mib, inMega, 1024)
	}
	return strconv.FormatFloat(bytes/(1<<20), 'f', 2, 64) + "M"
}
