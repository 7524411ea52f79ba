package slurmcmd

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
)

// The tests in this file look for each row of the attribute tables in Slurm's recorded output. TestAdministration in
// test/differential requires the same output of Rowel's commands, so a new row needs a new recording.

// recording is the output in one of that test's transcripts.
type recording struct {
	*testing.T
	lines []string
}

func readRecording(t *testing.T, name string) recording {
	text, err := os.ReadFile("../../../../../test/differential/testdata/admin/attributes-" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	isCommand := func(line string) bool { return strings.HasPrefix(line, "$ ") }
	return recording{T: t, lines: slices.DeleteFunc(strings.Split(string(text), "\n"), isCommand)}
}

// want requires a line that begins with prefix and contains text.
func (r recording) want(prefix, text string) {
	r.Helper()
	matches := func(line string) bool { return strings.HasPrefix(line, prefix) && strings.Contains(line+"\n", text) }
	if !slices.ContainsFunc(r.lines, matches) {
		r.Errorf("Slurm has printed no line that begins with %q and contains %q", prefix, text)
	}
}

var entities = map[slurmattr.Holder]string{slurmattr.Association: "assoc", slurmattr.QOS: "qos"}

func TestEachLimitIsRecorded(t *testing.T) {
	r := readRecording(t, "accounting")
	for holder, entity := range entities {
		for _, l := range slurmattr.Limits {
			if !holder.Takes(l) {
				continue
			}
			for _, name := range l.Names() {
				r.want(entity+" "+name+": ", "")
			}
			title := l.Name()[:min(len(l.Name()), l.Width)]
			r.want(entity+" "+l.Name()+": ", fmt.Sprintf(" %s|%d|", title, l.Width))
		}
		for _, l := range holder.Listed() {
			r.want(strings.ToLower(l.DumpKey())+": ", " "+l.Member(holder)+"=")
		}
	}
	var dumped []string
	for _, l := range slurmattr.Association.Listed() {
		dumped = append(dumped, regexp.QuoteMeta(":"+l.DumpKey()+"=")+"[^:]+")
	}
	inOrder := regexp.MustCompile("^Account - 'all'.*" + strings.Join(dumped, "") + "$")
	if !slices.ContainsFunc(r.lines, inOrder.MatchString) {
		t.Errorf("Slurm's dump has no line like %s", inOrder)
	}
}

func TestEachAccountingKeyIsRecorded(t *testing.T) {
	r := readRecording(t, "accounting")
	for _, key := range slurmattr.Keys {
		r.want(entities[key.Holder]+" "+key.Name+": ", " "+cmp.Or(key.Title, key.Name)+"|")
		for _, alias := range key.Aliases {
			r.want(entities[key.Holder]+" "+alias+": ", "")
		}
		r.want(strings.ToLower(key.Name)+": ", " "+key.Member+"=")
	}
	names, members := slurmattr.FlagsOf(nil)
	for i, name := range names {
		r.want("qos Flags: ", "|"+name+"\n")
		r.want("", " flags="+members[i]+"\n")
	}
}

func TestEachPartitionKeyIsRecorded(t *testing.T) {
	r := readRecording(t, "partitions")
	notInSlurm := []string{"DenyGroups", "AllowUsers", "DenyUsers", "Topology"} // the last is from 25.05
	// Slurm 24.11 has no flags in a partition's JSON and leaves JobDefaults out, and Rowel cannot set AllocNodes.
	withoutMember := []string{"Default", "Hidden", "LLN", "RootOnly", "ReqResv", "JobDefaults", "AllocNodes"}
	for _, key := range slurmattr.PartitionKeys {
		if slices.Contains(notInSlurm, key.Name) {
			continue
		}
		r.want("", key.Name+"=")
		if key.Member != "" && !slices.Contains(withoutMember, key.Name) {
			r.want("key-"+key.Name+": ", " "+key.Member+"=")
		}
	}
}

func TestEachReservationKeyIsRecorded(t *testing.T) {
	r := readRecording(t, "partitions")
	for _, key := range slurmattr.ReservationKeys {
		r.want("", key.Name+"=")
		if key.Member != "" {
			r.want("members: ", " "+key.Member+" ")
		}
	}
	for _, flag := range slurmattr.ReservationFlags {
		r.want(flag.Name+": ", `"`+flag.Name+`"`)
	}
}

func TestEachJobAttributeIsRecorded(t *testing.T) {
	r := readRecording(t, "jobs")
	check := func(key string, member any, c slurmjob.Column) {
		r.want("scontrol "+key+": ", "")
		r.want(fmt.Sprint("json ", member, ": "), "")
		names := append([]string{c.Name}, c.Aliases...)
		if c.Letter != "" {
			names = append(names, "%"+c.Letter)
		}
		for _, name := range names {
			r.want("squeue "+name+": "+c.Title+"|", "")
		}
	}
	for _, a := range slurmjob.Texts {
		check(a.Key, a.Member, a.Column)
		for _, field := range a.Fields {
			if field.Name != "ReqReservation" { // from Slurm 25.05
				r.want("sacct "+field.Name+": ", "|"+strings.Repeat("-", field.Width)+"|")
			}
		}
	}
	for _, a := range slurmjob.Times {
		check(a.Key, a.Member, a.Column)
	}
	for _, a := range slurmjob.Counts {
		check(a.Key, a.Member, a.Column)
	}
}
