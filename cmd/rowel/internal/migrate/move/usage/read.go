package usage

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Slurm is the usage that Slurm has counted for the accounts, users and QOS of a specification.
type Slurm struct {
	Bills  map[cluster.Payer]uint64     // billed seconds; of an account, only what its members do not explain
	Totals map[cluster.Payer]uint64     // likewise, but an account has all that is below it
	Spent  map[string]map[string]uint64 // seconds by holder and resource

	RowelShares []cluster.FairShare
	RowelSpent  map[string]map[string]float64
	drift       float64 // the part by which Slurm's stepwise decay may differ from Rowel's
}

// Read asks both systems. It returns nil if Slurm has no database, and so counts no usage.
func Read(ctx context.Context, run *move.Run, spec *core.ClusterSpec) (*Slurm, error) {
	settings, err := run.Slurm.Settings(ctx)
	if err != nil || !settings.HasDatabase() {
		return nil, err
	}
	shares, unread := run.Rowel.Shares(ctx, false)
	spent, uncounted := run.Rowel.SpentTime(ctx, false)
	s, err := ReadSlurm(ctx, run, settings, spec)
	if err := cmp.Or(err, unread, uncounted); err != nil {
		return nil, err
	}
	s.RowelShares, s.RowelSpent = shares, spent
	return s, nil
}

// ReadSlurm reads only the usage in Slurm, which has a database.
func ReadSlurm(ctx context.Context, run *move.Run, settings slurmlive.Settings, spec *core.ClusterSpec) (*Slurm, error) {
	s, names := &Slurm{}, namesOf(spec)
	if halfLife := settings.Duration("prioritydecayhalflife"); halfLife > 0 {
		s.drift = 1 - math.Exp2(-2*float64(settings.Duration("prioritycalcperiod"))/float64(halfLife))
	}
	out, err := run.Slurm.Output(ctx, "scontrol", "show", "assoc_mgr", "flags=assoc,qos")
	if err != nil {
		return nil, err
	}
	if err := names.addSpellings(ctx, run, out); err != nil {
		return nil, err
	}
	s.Spent = parseSpent(out, names)
	out, err = run.Slurm.Output(ctx, "sshare", "--all", "--noheader", "--parsable2", "--format=Account,User,RawUsage")
	if err != nil && strings.HasSuffix(settings["prioritytype"], "basic") { // old versions refuse it then
		return s, nil
	} else if err != nil {
		return nil, err
	}
	s.Bills, s.Totals, err = parseShares(out, names)
	return s, err
}

// Differs reports whether two amounts are at least so many seconds further apart than decay explains, for a total of
// which they are a part.
func (s *Slurm) Differs(slurm uint64, rowel float64, total uint64, seconds float64) bool {
	return math.Abs(float64(slurm)-rowel) >= seconds+s.drift*float64(total)
}

// holderNames has the holders of a specification by their names in lower case, as Slurm's database may spell them.
type holderNames map[string]string

func namesOf(spec *core.ClusterSpec) holderNames {
	names := holderNames{}
	add := func(holder string) { names[strings.ToLower(holder)] = holder }
	for _, q := range spec.QOS {
		add(core.QOSHolder + q.Name)
	}
	for _, a := range spec.Accounts {
		add(core.AccountHolder + a.Name)
	}
	for _, u := range spec.Users {
		for _, m := range u.Accounts {
			add(core.HolderOf(m.Account, u.Name, m.Partition))
			add(core.HolderOf(m.Account, u.Name, ""))
		}
	}
	return names
}

// addSpellings adds the associations in the output of "scontrol show assoc_mgr" whose user has another name in Rowel.
func (n holderNames) addSpellings(ctx context.Context, run *move.Run, text string) error {
	var associations [][]string
	var users []string
	for line := range strings.Lines(text) {
		if m := associationLine.FindStringSubmatch(line); m != nil {
			associations = append(associations, m)
			users = append(users, m[2])
		}
	}
	names, err := run.UserNames(ctx, users...)
	for _, m := range associations {
		account, user := m[1], m[2]
		for _, partition := range []string{m[3], ""} {
			if holder := n.find(core.HolderOf(account, names.Of(user), partition)); holder != "" {
				n[strings.ToLower(core.HolderOf(account, user, partition))] = holder
			}
		}
	}
	return err
}

func (n holderNames) find(holder string) string { return n[strings.ToLower(holder)] }

// parseShares reads rows of ACCOUNT|USER|SECONDS, in which an account is indented by its depth. The usage of an association
// that the specification lacks stays with its parent.
func parseShares(text string, names holderNames) (bills, totals map[cluster.Payer]uint64, _ error) {
	bills, totals = map[cluster.Payer]uint64{}, map[cluster.Payer]uint64{}
	var path []cluster.Payer // the nearest known account at each depth
	for line := range strings.Lines(text) {
		cells := strings.Split(strings.TrimRight(line, "\n"), "|")
		seconds, err := strconv.ParseUint(cells[len(cells)-1], 10, 64)
		if len(cells) < 3 || err != nil {
			return nil, nil, fmt.Errorf("unexpected line from sshare: %.80q", line)
		}
		account := strings.TrimLeft(cells[0], " ")
		path = path[:min(len(path), len(cells[0])-len(account))]
		var parent cluster.Payer
		if len(path) > 0 {
			parent = path[len(path)-1]
		}
		holder := names.find(core.HolderOf(account, cells[1], ""))
		if len(cells) > 3 || holder == "" {
			path = append(path, parent)
			continue
		}
		count, memberOf := cluster.CountOf(holder)
		payer := cluster.Payer{Account: cmp.Or(memberOf, count.Name), User: count.User}
		bills[payer] += seconds
		totals[payer] += seconds
		if rest, known := bills[parent]; known {
			bills[parent] -= min(rest, seconds)
		}
		path = append(path, payer)
	}
	return bills, totals, nil
}

var (
	associationLine = regexp.MustCompile(`^ClusterName=\S* Account=(.*) UserName=(.*?)(?:\(\d+\))? Partition=(\S*) `)
	qosLine         = regexp.MustCompile(`^QOS=(.*)\(\d+\)\s*$`)
	rawUsage        = regexp.MustCompile(`^\s+UsageRaw[A-Za-z/]*=([\d.]+)`)
	usedWall        = regexp.MustCompile(` GrpWall=\w+\(([\d.]+)\)`)
	usedMinutes     = regexp.MustCompile(`([^=,]+)=\w+\((\d+)\)`)
)

// parseSpent reads "scontrol show assoc_mgr". That prints whole minutes, for which it takes the middle of the minute,
// or the billed seconds if they are in it.
func parseSpent(text string, names holderNames) map[string]map[string]uint64 {
	spent, holder, raw := map[string]map[string]uint64{}, "", uint64(0)
	set := func(resource string, seconds uint64) {
		if holder != "" && seconds > 0 && len(spent[holder]) < maxResources && core.Budget("").With(resource, 1).Validate() == nil {
			if spent[holder] == nil {
				spent[holder] = map[string]uint64{}
			}
			spent[holder][resource] = min(seconds, core.MaxAmount)
		}
	}
	number := func(digits string) float64 {
		n, _ := strconv.ParseFloat(digits, 64) // the patterns admit only digits
		return min(n, core.MaxAmount)
	}
	for line := range strings.Lines(text) {
		if m := associationLine.FindStringSubmatch(line); m != nil {
			holder = names.find(core.HolderOf(m[1], m[2], m[3]))
		} else if m := qosLine.FindStringSubmatch(line); m != nil {
			holder = names.find(core.QOSHolder + m[1])
		} else if m := rawUsage.FindStringSubmatch(line); m != nil {
			raw = uint64(number(m[1]))
		} else if m := usedWall.FindStringSubmatch(line); m != nil {
			set(core.ResourceWall, uint64(math.Round(60*number(m[1]))))
		} else if list, is := strings.CutPrefix(strings.TrimSpace(line), "GrpTRESMins="); is {
			for _, m := range usedMinutes.FindAllStringSubmatch(list, -1) {
				if minutes := uint64(number(m[2])); (m[1] == "cpu" || m[1] == "billing") && raw/60 == minutes {
					set(m[1], raw)
				} else if minutes > 0 {
					set(m[1], 60*minutes+30)
				}
			}
		}
	}
	if root := spent[core.AccountHolder+"root"]; root != nil {
		spent[core.AccountHolder] = root
	}
	return spent
}

// maxResources is the most that a core.Budget holds.
const maxResources = 64
