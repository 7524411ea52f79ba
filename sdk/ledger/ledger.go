// Package ledger keeps the spent time of accounts, users and QOS in an automation's state. The automation "budget"
// writes it, and the controllers read it for sshare.
package ledger

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The keys of the state.
const (
	Prefix     = "spent/"   // followed by a holder: "AT SINCE HALF_LIFE PARENT RESOURCE=SECONDS ..."
	PeriodKey  = "period"   // the start of the period, in Unix milliseconds
	NoDecayKey = "no_decay" // set if no usage decays
)

// A record has further amounts for a resource whose usage was imported. They decay like the usage.
const (
	ImportedPrefix = "in/"  // the usage that another system last reported
	WaivedPrefix   = "out/" // the part of it that a reset has removed
)

// reserve is the part of the state that new records leave free, so that the others can grow.
const reserve = 32 << 10

// record is the usage of one holder. Times are in Unix seconds.
type record struct {
	at, since int64 // of the amounts; of the last reset
	halfLife  int64
	parent    string
	seconds   map[string]float64
}

// Ledger reads and changes the records. Changes reach the state with Save.
type Ledger struct {
	data    *abi.Data
	period  int64
	decays  bool
	records map[string]*record // nil: the state has none
	changed map[string]bool    // true: keep it even if the state is half full
}

// Open returns the ledger in a state.
func Open(data *abi.Data) *Ledger {
	period, _ := strconv.ParseInt(string(data.Get(PeriodKey)), 10, 64) // 0 without periods
	return &Ledger{
		data: data, period: period / 1000, decays: len(data.Get(NoDecayKey)) == 0,
		records: map[string]*record{}, changed: map[string]bool{},
	}
}

// Begin forgets all usage, and starts a period at a time in Unix milliseconds.
func (l *Ledger) Begin(start int64) {
	for _, key := range l.data.Keys(Prefix) {
		l.data.Delete(key)
	}
	l.data.Set(PeriodKey, strconv.AppendInt(nil, start, 10))
	*l = *Open(l.data)
}

// Holders returns the holders that have a record, sorted.
func (l *Ledger) Holders() []string {
	names := slices.Collect(maps.Keys(l.changed))
	for _, key := range l.data.Keys(Prefix) {
		names = append(names, key[len(Prefix):])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Spent returns a holder's usage in resource-seconds at a time in Unix milliseconds. It is nil without a record.
func (l *Ledger) Spent(holder string, at int64) map[string]float64 {
	r := l.find(holder)
	if r == nil {
		return nil
	}
	later := *r
	later.seconds = maps.Clone(r.seconds)
	later.decay(at / 1000)
	return later.seconds
}

// Full reports whether the state has no room for another record.
func (l *Ledger) Full() bool { return l.data.Free() < reserve }

// Charge adds a run of so many seconds that ended at a time, without what lies before a reset or the period.
func (l *Ledger) Charge(charge *abi.Charge, seconds uint64, end int64) {
	end /= 1000
	l.followMoves(charge.Holders, end)
	reset := int64(0) // a reset of an association has also taken its usage off those above it
	for _, h := range charge.Holders {
		if r := l.find(h.Name); r != nil && !isQOS(h.Name) {
			reset = max(reset, r.since)
		}
	}
	for _, h := range charge.Holders {
		r, since := l.edit(h, end), reset
		if isQOS(h.Name) {
			since = r.since
		}
		counted := float64(max(min(int64(seconds), end-max(since, l.period)), 0))
		if r.halfLife > 0 { // the integral of the decay over the run
			counted = (r.left(r.at-end) - r.left(r.at-end+int64(counted))) * float64(r.halfLife) / math.Ln2
		}
		for resource, amount := range charge.Resources {
			r.seconds[resource] += amount * counted
		}
	}
}

// Reset sets the usage of the first holder of a reset, and changes that of the others by as much. If the resources
// have ImportedPrefix, it changes only the imported usage of the first.
func (l *Ledger) Reset(reset *abi.UsageReset, at int64) {
	at /= 1000
	l.followMoves(reset.Holders, at)
	own := reset.Holders[0]
	own.Budgeted = true
	r, next := l.edit(own, at), reset.Seconds
	if len(next) == 0 {
		next, r.since = map[string]float64{}, at
		for resource := range r.seconds {
			if isUsage(resource) {
				next[resource] = 0
			}
		}
		l.clearBelow(own.Name, at)
	}
	for resource, seconds := range next {
		if resource, imported := strings.CutPrefix(resource, ImportedPrefix); imported {
			r.follow(resource, seconds)
			continue
		}
		for _, h := range reset.Holders[1:] {
			above := l.edit(h, at)
			above.seconds[resource] = max(above.seconds[resource]+seconds-r.seconds[resource], 0)
			above.waive(resource, r.included(resource))
		}
		r.seconds[resource] = seconds
		r.waive(resource, r.included(resource))
	}
}

func isUsage(key string) bool {
	return !strings.HasPrefix(key, ImportedPrefix) && !strings.HasPrefix(key, WaivedPrefix)
}

// included returns the part of a resource's usage that was imported.
func (r *record) included(resource string) float64 {
	return max(r.seconds[ImportedPrefix+resource]-r.seconds[WaivedPrefix+resource], 0)
}

func (r *record) waive(resource string, seconds float64) {
	if seconds = min(seconds, r.included(resource)); seconds > 0 {
		r.seconds[WaivedPrefix+resource] += seconds
	}
}

// follow takes the usage that another system reports. A decrease first cancels what was waived, so it never removes
// the usage of Rowel's own jobs.
func (r *record) follow(resource string, seconds float64) {
	own := max(r.seconds[resource]-r.included(resource), 0)
	decrease := max(r.seconds[ImportedPrefix+resource]-seconds, 0)
	r.seconds[WaivedPrefix+resource] = max(r.seconds[WaivedPrefix+resource]-decrease, 0)
	r.seconds[ImportedPrefix+resource] = seconds
	r.seconds[resource] = own + r.included(resource)
}

// clear forgets the usage, and remembers what was imported.
func (r *record) clear() {
	for _, resource := range slices.Collect(maps.Keys(r.seconds)) {
		if isUsage(resource) {
			r.waive(resource, r.included(resource))
			delete(r.seconds, resource)
		}
	}
}

func (l *Ledger) clearBelow(account string, at int64) {
	if !strings.HasPrefix(account, "account:") {
		return
	}
	names := l.Holders()
	for _, name := range names {
		r := l.find(name)
		for above, depth := r, 0; above != nil && above.parent != "" && depth < len(names); depth++ { // moves can leave a cycle
			if above.parent == account {
				r.clear()
				r.since, l.changed[name] = at, true
				break
			}
			above = l.find(above.parent)
		}
	}
}

// Raise makes a holder's usage of a resource at least so many seconds.
func (l *Ledger) Raise(holder, resource string, seconds float64, at int64) {
	h := abi.Holder{Name: holder}
	if r := l.find(holder); r != nil {
		h.Parent, h.HalfLife = r.parent, r.halfLife
	}
	if l.Spent(holder, at)[resource] < seconds {
		l.edit(h, at/1000).seconds[resource] = seconds
	}
}

// Follow gives a holder's record, if it has one, the holder's present half-life.
func (l *Ledger) Follow(h abi.Holder, at int64) {
	if r := l.find(h.Name); r != nil && r.halfLife != l.halfLife(h) {
		l.edit(h, at/1000)
	}
}

// Save writes the changed records. A user without a budget gets none once the state is half full.
func (l *Ledger) Save() {
	for _, name := range slices.Sorted(maps.Keys(l.changed)) {
		entry := abi.Entry{Key: Prefix + name, Value: l.records[name].encode()}
		if len(entry.Key) > abi.MaxKeySize {
			continue
		}
		old := abi.Entry{Key: entry.Key, Value: l.data.Get(entry.Key)}
		free := l.data.Free()
		if old.Size() == 0 && (free < reserve || !l.changed[name] && free < abi.MaxStateSize/2) {
			continue
		}
		if entry.Size()-old.Size() <= free {
			l.data.Set(entry.Key, entry.Value)
		}
	}
	clear(l.changed)
	clear(l.records)
}

func isQOS(holder string) bool { return strings.HasPrefix(holder, "qos:") }

func (l *Ledger) halfLife(h abi.Holder) int64 {
	if !l.decays {
		return 0
	}
	return h.HalfLife
}

func (l *Ledger) find(holder string) *record {
	r, known := l.records[holder]
	if !known && len(Prefix+holder) <= abi.MaxKeySize {
		r = decode(string(l.data.Get(Prefix + holder)))
		l.records[holder] = r
	}
	return r
}

// edit returns a holder's record as of a time or later, a new one if it has none.
func (l *Ledger) edit(h abi.Holder, at int64) *record {
	r := l.find(h.Name)
	if r == nil {
		r = &record{seconds: map[string]float64{}}
		l.records[h.Name] = r
	}
	r.decay(at)
	r.parent, r.halfLife = h.Parent, l.halfLife(h)
	l.changed[h.Name] = l.changed[h.Name] || h.Budgeted || !strings.HasPrefix(h.Name, "user:")
	return r
}

// left returns the part of usage that is left after so many seconds.
func (r *record) left(seconds int64) float64 {
	if r.halfLife <= 0 {
		return 1
	}
	return math.Exp2(-float64(seconds) / float64(r.halfLife))
}

func (r *record) decay(at int64) {
	if at <= r.at {
		return
	}
	left := r.left(at - r.at)
	for resource := range r.seconds {
		r.seconds[resource] *= left
	}
	r.at = at
}

func (r *record) encode() (text []byte) {
	for _, n := range []int64{r.at, r.since, r.halfLife} {
		text = append(strconv.AppendInt(text, n, 10), ' ')
	}
	text = append(text, r.parent...)
	for _, resource := range slices.Sorted(maps.Keys(r.seconds)) {
		if seconds := math.Round(r.seconds[resource]*1e4) / 1e4; seconds > 0 {
			text = strconv.AppendFloat(append(text, " "+resource+"="...), seconds, 'f', -1, 64)
		}
	}
	return text
}

// decode returns nil for a text that is no record, and skips invalid amounts.
func decode(text string) *record {
	fields := strings.Split(strings.Trim(text, `"`), " ") // a Lua script stores a JSON string
	if len(fields) < 4 {
		return nil
	}
	r := &record{parent: fields[3], seconds: map[string]float64{}}
	for i, n := range []*int64{&r.at, &r.since, &r.halfLife} {
		*n, _ = strconv.ParseInt(fields[i], 10, 64)
	}
	for _, item := range fields[4:] {
		resource, digits, _ := strings.Cut(item, "=")
		if seconds, err := strconv.ParseFloat(digits, 64); err == nil && seconds > 0 && seconds < 1e30 {
			r.seconds[resource] = seconds
		}
	}
	return r
}
