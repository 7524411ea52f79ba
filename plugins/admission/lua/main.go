// Lua is an admission rule that runs a Slurm job_submit.lua script. Its module is also the interpreter of the
// plugins that package luascript makes.
package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/plugins/luascript"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// site is the configuration.
var site struct {
	json.Value
	files      *interp.Files
	script     string
	gresPrefix string
	version    string // of the Slurm that the script is for, as YY.MM; empty: unknown
}

// currentVersion is the version of Slurm that Rowel reports.
const currentVersion = "24.11"

var rule = sdk.Admission{
	Info: sdk.Info{
		Name: "lua", Version: "0.3.2", ConfigSchema: schema, Description: "Runs a Slurm job_submit.lua script.",
	},
	Inputs:    []string{abi.InputSubmitted, abi.InputEnvironment, abi.InputGroups, abi.InputAccess},
	Configure: configure, OnFailure: abi.OnFailureDeny, Judge: judge,
}

func init() { sdk.Register(luascript.StampedOr(rule)) }

func main() {}

func configure(v json.Value) (err error) {
	text := map[string]string{}
	for _, name := range v.Get("files").Keys() {
		text[name] = v.Get("files").Get(name).Text("")
	}
	site.Value = v
	if err := chooseVersion(text); err != nil {
		return err
	}
	if site.files, err = interp.NewFiles(text); err != nil {
		return err
	}
	if site.script, err = findScript(text); err != nil {
		return err
	}
	c := newCall(&abi.AdmissionRequest{})
	defer c.Close()
	if _, err := c.Run("dofile", lua.LString(site.script)); err != nil {
		return err
	}
	if c.GetGlobal(submitFunction).Type() != lua.LTFunction {
		return fmt.Errorf("%s does not define the function %s", site.script, submitFunction)
	}
	return nil
}

func findScript(text map[string]string) (string, error) {
	if name := site.files.Find(site.Get("script").Text("job_submit.lua")); name != "" {
		return name, nil
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(text)), func(name string) bool {
		return len(text) > 1 && !strings.Contains(text[name], submitFunction)
	})
	switch {
	case site.Get("script").Exists():
		return "", fmt.Errorf("script %.80q not found: pass it with --file", site.Get("script").Text(""))
	case len(names) == 0:
		return "", errors.New("no script: pass it with --file job_submit.lua")
	case len(names) > 1:
		return "", fmt.Errorf("several scripts (%s): name the main one in the key script", strings.Join(names, ", "))
	}
	return names[0], nil
}

// chooseVersion sets the version and the GRES prefix. Either implies the other.
func chooseVersion(text map[string]string) error {
	version, prefix := site.Get("slurm_version").Text(""), ""
	switch {
	case version == "":
		prefix = detectGresPrefix(text)
	case !regexp.MustCompile(`^\d\d\.\d\d(\.|$)`).MatchString(version):
		return fmt.Errorf(`invalid slurm_version %.40q: expected a version such as "22.05"`, version)
	case version >= "23.11":
		prefix = "gres/"
	case version >= "21.08":
		prefix = "gres:"
	}
	site.gresPrefix = site.Get("gres_prefix").Text(prefix)
	site.version = cmp.Or(version, map[string]string{"gres:": "22.05", "gres/": currentVersion}[site.gresPrefix])
	return nil
}

// detectGresPrefix returns the spelling that the scripts expect: Slurm has used gpu:2, gres:gpu:2 and gres/gpu:2.
func detectGresPrefix(text map[string]string) (prefix string) {
	slash := regexp.MustCompile(`gres(%?/|\[[:%]*/|(\.|%p)gpu)`)
	colon := regexp.MustCompile(`\^gres%?:|gres%?:(gpu|[(\[]|%[aw])`)
	for _, source := range text {
		for _, literal := range interp.StringLiterals(source) {
			switch {
			case !strings.Contains(literal, "gres") || strings.Contains(literal, " "): // a message, not a pattern
			case slash.MatchString(literal):
				return "gres/"
			case colon.MatchString(literal):
				prefix = "gres:"
			}
		}
	}
	return prefix
}

// judge runs the script. Many scripts compare job_desc.partition with one name, which a list would bypass, so the
// script must also accept each partition that remains of the user's list.
func judge(r *abi.AdmissionRequest) abi.AdmissionAnswer {
	answer := runScript(r)
	if answer.Verdict == abi.VerdictReject || r.Job.PartitionList == "" || !site.Get("each_partition").Bool(true) ||
		r.Update != nil && !slices.Contains(r.Update.Fields, "partition") {
		return answer
	}
	listed := strings.Split(r.Job.PartitionList, ",")
	remaining := listed
	if answer.Set != nil && answer.Set.Partition != nil {
		remaining = strings.Split(*answer.Set.Partition, ",")
	}
	for _, p := range r.Partitions {
		if !slices.Contains(listed, p.Name) || !slices.Contains(remaining, p.Name) {
			continue
		}
		alone := *r
		alone.Job.Partition, alone.Job.PartitionList = p.Name, ""
		if refusal := runScript(&alone); refusal.Verdict == abi.VerdictReject {
			return sdk.Reject("in partition " + p.Name + ": " + refusal.Message)
		}
	}
	return answer
}
