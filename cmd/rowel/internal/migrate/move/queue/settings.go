package queue

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

// superseded lists the options whose present value Slurm prints, or that had their effect when the job was submitted.
var superseded = strings.Fields(`account begin chdir clusters comment constraint contiguous deadline dependency error exclude exclusive
	export export-file get-user-env gid hold input job-name licenses mail-type nice no-requeue nodefile nodelist output oversubscribe
	partition prefer propagate qos requeue reservation time time-min tmp uid wckey wrap`)

// settings collects options as NAME=value.
type settings []string

func (s *settings) add(name string, value any) { *s = append(*s, fmt.Sprintf("%s=%v", name, value)) }

func (s *settings) addIf(condition bool, name string, value any) {
	if condition {
		s.add(name, value)
	}
}

// applyTo applies each by itself, so that it replaces its rivals.
func (s settings) applyTo(request *batch.Request) error {
	for _, text := range s {
		option, value, _, err := batch.Lookup("--" + text)
		if err == nil {
			err = request.Apply([]batch.Setting{{Option: option, Value: value}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// presentSettings returns the options that give a job the values of its record, apart from dependencies. original is
// the job as its own options describe it.
func presentSettings(r *record, d details, original *core.Submission, now time.Time) (s settings, _ error) {
	switch {
	case d["CronJob"] != "":
		return nil, errors.New("it comes from scrontab, and moves with its table: repeat the import")
	case d["BurstBuffer"] != "" || d["Reboot"] == "1":
		return nil, errors.New("it needs a burst buffer or a reboot, which Rowel does not provide")
	}
	for _, text := range slurmjob.Texts {
		if text.Option != "" {
			s.add(text.Option, d[text.Key])
		}
	}
	s.add("partition", d["Partition"])
	s.add("nice", d["Nice"])
	s.add("job-name", r.get("Name"))
	s.add("comment", r.get("Comment"))
	s.add("chdir", r.get("WorkDir"))
	s.addIf(!strings.HasPrefix(r.get("WCKey"), "*"), "wckey", r.get("WCKey")) // the star marks a default
	s.addFiles(r)
	s.add("time", strings.Replace(d["TimeLimit"], "Partition_Limit", "UNLIMITED", 1))
	s.addIf(d["TimeMin"] != "", "time-min", d["TimeMin"])
	s.addIf(slurmlive.ParseTime(d["EligibleTime"]).After(now), "begin", d["EligibleTime"])
	s.addIf(d["Deadline"] != "", "deadline", d["Deadline"])
	s.addIf(d["Requeue"] == "1", "requeue", "")
	s.addIf(d["Requeue"] == "0", "no-requeue", "")
	s.addIf(d["Contiguous"] == "1", "contiguous", "")
	s.addIf(d["KillOnInvalidDependent"] != "", "kill-on-invalid-dep", strings.ToLower(d["KillOnInvalidDependent"]))
	s.addIf(d["MailType"] != "", "mail-type", strings.ReplaceAll(d["MailType"], ",STAGE_OUT", ""))
	s.addIf(d["MailType"] != "", "mail-user", d["MailUser"])
	s.addIf(mebibytes(d["MinTmpDiskNode"]) > 0, "tmp", mebibytes(d["MinTmpDiskNode"]))
	s.add("exclusive", sharing(d))
	s.addMemory(d, &original.Spec)
	s.addCounts(d, original)
	return s, s.addGres(d, &original.Spec)
}

// addFiles omits the default name, in which older versions have replaced the ID.
func (s *settings) addFiles(r *record) {
	output, errorFile := r.get("StdOut"), r.get("StdErr")
	standard := fmt.Sprintf("%s/slurm-%d.out", r.get("WorkDir"), r.raw())
	s.addIf(output != standard, "output", output)
	s.addIf(errorFile != output && errorFile != standard, "error", errorFile)
	s.addIf(r.get("StdIn") != "/dev/null", "input", r.get("StdIn"))
}

// sharing returns the value of --exclusive. Newer versions print it apart from OverSubscribe.
func sharing(d details) string {
	word := d["OverSubscribe"]
	switch exclusive := d["Exclusive"]; {
	case exclusive == "NODE":
		return "true"
	case exclusive != "" && exclusive != "NO":
		return exclusive
	case exclusive == "NO" && word == "NO":
		return "false"
	}
	return cmp.Or(map[string]string{"OK": "false", "NO": "true", "YES": "oversubscribe"}[word], word)
}

// mebibytes reads sizes such as 100M and 1.50G.
func mebibytes(text string) uint64 { return slurmattr.ParseTRES("mem=" + text).MemoryMiB }

func (s *settings) addMemory(d details, original *core.JobSpec) {
	perCPU, perNode := mebibytes(d["MinMemoryCPU"]), mebibytes(d["MinMemoryNode"])
	switch {
	case d["MemPerTres"] != "":
		s.add("mem-per-gpu", lastNumber(d["MemPerTres"]))
	case perCPU > 0:
		s.add("mem-per-cpu", perCPU)
	case perNode > 0 || original.RequestsMemory():
		s.add("mem", perNode)
	}
}

func lastNumber(text string) uint64 { return number(text[strings.LastIndexAny(text, ":=")+1:]) }

// addCounts sets only the counts that differ, because Slurm also prints those that it has derived, and an option such as
// --ntasks changes the job's variables. NumNodes starts with an estimate, so the minimum comes from the TRES.
func (s *settings) addCounts(d details, original *core.Submission) {
	spec, given := &original.Spec, func(name string) bool { return slices.Contains(original.Options, name) }
	tres := slurmattr.ParseTRES(cmp.Or(d["ReqTRES"], d["TRES"]))
	_, upper, bounded := strings.Cut(d["NumNodes"], "-")
	nodes := max(1, tres.Nodes)
	most := max(nodes, number(upper))
	if !bounded && nodes > uint64(spec.Nodes) { // an update has set only the minimum
		s.add("nodes", fmt.Sprintf("%d-%d", nodes, max(nodes, number(d["NumTasks"]))))
		s.add("use-min-nodes", "")
	}
	s.addIf(bounded && (nodes != uint64(spec.Nodes) || most != uint64(spec.MostNodes())), "nodes", fmt.Sprintf("%d-%d", nodes, most))
	perNodeText, _, _ := strings.Cut(d["NtasksPerN:B:S:C"], ":")
	perNode, perTask, tasks := number(perNodeText), max(1, number(d["CPUs/Task"])), max(nodes, number(d["NumTasks"]))
	s.addIf(perNode > 0 && perNode != uint64(spec.On().TasksPerNode), "ntasks-per-node", perNode)
	s.addIf(perTask != uint64(spec.CPUsPerTask), "cpus-per-task", perTask)
	if tasks != uint64(spec.Tasks) && (given("ntasks") || tasks > nodes*max(1, perNode) && !given("ntasks-per-gpu")) {
		s.add("ntasks", tasks)
	} else {
		tasks = max(uint64(spec.Tasks), nodes*max(1, perNode))
	}
	cpus, perGPU := number(d["MinCPUsNode"]), lastNumber(d["CpusPerTres"])
	if tres.CPUs > tasks*perTask && perGPU == 0 { // as after an update of NumCPUs
		cpus = max(cpus, (tres.CPUs+nodes-1)/nodes)
	}
	s.addIf(cpus > perTask*max(1, perNode) || cpus > 0 && given("mincpus"), "mincpus", cpus)
	s.addIf(perGPU > 0 && perGPU != uint64(spec.On().CPUsPerGPU), "cpus-per-gpu", perGPU)
}

// addGres reads the spellings of all versions: gpu:2, gres:gpu:2, gres/gpu:2 and gres/gpu=2.
func (s *settings) addGres(d details, original *core.JobSpec) error {
	plain := strings.NewReplacer("gres:", "", "gres/", "", "=", ":").Replace
	if perNode, _ := core.ParseGres(plain(d["TresPerNode"])); perNode != original.Gres || perNode == "" {
		s.add("gpus-per-node", "")
		s.add("gres", plain(d["TresPerNode"]))
	}
	for _, pair := range [][2]string{{"gpus", "TresPerJob"}, {"gpus-per-task", "TresPerTask"}, {"gpus-per-socket", "TresPerSocket"}} {
		var gpus []string
		for item := range strings.SplitSeq(plain(d[pair[1]]), ",") {
			switch name, amount, _ := strings.Cut(item, ":"); name {
			case "gpu":
				gpus = append(gpus, cmp.Or(amount, "1"))
			case "", "cpu":
			default:
				return fmt.Errorf("%s=%s is not supported: request it per node", pair[1], d[pair[1]])
			}
		}
		s.add(pair[0], strings.Join(gpus, ","))
	}
	return nil
}
