package plugin

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// maxWrittenOptions exceeds the number of options that exist.
const maxWrittenOptions = 256

// WrittenOptions returns [abi.AdmissionRequest.Options]. It leaves out a list of resources, nodes, array indices or
// dependencies that does not describe the job, because the client is wrong or a rule has amended it.
func WrittenOptions(s *core.Submission) (options []string) {
	w := written{}
	for _, option := range s.Options {
		if name, value, ok := strings.Cut(option, "="); ok && len(value) <= core.MaxCommentBytes && len(w) < maxWrittenOptions {
			w[name] = value
		}
	}
	if len(w) == 0 {
		return nil
	}
	spec, terms := &s.Spec, s.Spec.On()
	w.checkResources(spec)
	array, err := parseArray(w["array"])
	w.keepIf(err == nil && array != nil && spec.Array != nil && array.MaxAtOnce == spec.Array.MaxAtOnce &&
		slices.Equal(array.Indices.Ranges(), spec.Array.Indices.Ranges()), "array")
	if text, given := w["dependency"]; given {
		list, err := parseDependencies(regexp.MustCompile(`(^|[,?])(\d)`).ReplaceAllString(text, "${1}"+core.AfterAny+":$2"))
		parsed := core.Terms{Dependencies: list, AnyOf: strings.Contains(text, "?")}
		w.keepIf(err == nil && parsed.DependencyText() == terms.DependencyText(), "dependency")
	}
	if delete(w, "nodelist"); terms.NodeList != "" {
		w["nodelist"] = core.FoldHosts(slices.Clone(terms.Where().Listed()))
	}
	for _, name := range slices.Sorted(maps.Keys(w)) {
		options = append(options, name+"="+w[name])
	}
	return options
}

// written holds the values of options by name.
type written map[string]string

func (w written) keepIf(agrees bool, names ...string) {
	if !agrees {
		maps.DeleteFunc(w, func(name, _ string) bool { return slices.Contains(names, name) })
	}
}

// gres parses an option with a prefix before each item, and drops it if it is invalid.
func (w written) gres(name, prefix string) core.Gres {
	gres, err := core.ParseGres(prefix + strings.ReplaceAll(w[name], ",", ","+prefix))
	if err != nil || w[name] == "" || strings.EqualFold(w[name], "none") {
		delete(w, name)
		return ""
	}
	return gres
}

func (w written) checkResources(spec *core.JobSpec) {
	terms := spec.On()
	perNode := w.gres("gres", "").Plus(w.gres("gpus-per-node", "gpu:")).Plus(w.gres("gpus-per-socket", "gpu:").Times(terms.Layout.Sockets))
	w.keepIf(perNode == spec.Gres, "gres", "gpus-per-node", "gpus-per-socket")
	total := w.gres("gpus", "gpu:")
	w.keepIf(total == terms.GresPerJob ||
		terms.GresPerJob == "" && (total == terms.GresPerTask.Times(spec.Tasks) || total == spec.Gres.Times(spec.Nodes)), "gpus")
	w.keepIf(w.gres("licenses", "") == terms.Licenses, "licenses")
	perGPU, _ := strconv.ParseUint(w["ntasks-per-gpu"], 10, 16)
	gpus := uint64(terms.GresPerJob.Count("gpu"))
	w.keepIf(perGPU > 0 && (gpus == 0 || gpus == (uint64(spec.Tasks)+perGPU-1)/perGPU), "ntasks-per-gpu")
}
