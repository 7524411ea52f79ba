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
		name, value, hasValue := strings.Cut(option, "=")
		if hasValue && len(value) <= core.MaxCommentBytes && len(w) < maxWrittenOptions {
			w[name] = value
		}
	}
	if len(w) == 0 {
		return nil
	}

	// Drop or correct the values that disagree with the job.
	spec := &s.Spec
	terms := spec.On()
	w.checkResources(spec)
	array, err := parseArray(w["array"])
	w.keepIf(err == nil && isSameArray(array, spec.Array), "array")
	if text, given := w["dependency"]; given {
		bareID := regexp.MustCompile(`(^|[,?])(\d)`) // means afterany
		list, err := parseDependencies(bareID.ReplaceAllString(text, "${1}"+core.AfterAny+":$2"))
		parsed := core.Terms{Dependencies: list, AnyOf: strings.Contains(text, "?")}
		w.keepIf(err == nil && parsed.DependencyText() == terms.DependencyText(), "dependency")
	}
	delete(w, "nodelist")
	if terms.NodeList != "" {
		w["nodelist"] = core.FoldHosts(slices.Clone(terms.Where().Listed()))
	}

	for _, name := range slices.Sorted(maps.Keys(w)) {
		options = append(options, name+"="+w[name])
	}
	return options
}

// isSameArray reports whether both arrays exist, and have the same indices and limit.
func isSameArray(a, b *core.ArraySpec) bool {
	if a == nil || b == nil {
		return false
	}
	return a.MaxAtOnce == b.MaxAtOnce && slices.Equal(a.Indices.Ranges(), b.Indices.Ranges())
}

// written holds the values of options by name.
type written map[string]string

// keepIf deletes the named options unless they agree with the job.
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

// checkResources deletes the options for GPUs, other resources and licenses that disagree with the job.
func (w written) checkResources(spec *core.JobSpec) {
	terms := spec.On()
	perNode := w.gres("gres", "").
		Plus(w.gres("gpus-per-node", "gpu:")).
		Plus(w.gres("gpus-per-socket", "gpu:").Times(terms.Layout.Sockets))
	w.keepIf(perNode == spec.Gres, "gres", "gpus-per-node", "gpus-per-socket")

	total := w.gres("gpus", "gpu:")
	isImplied := total == terms.GresPerTask.Times(spec.Tasks) || total == spec.Gres.Times(spec.Nodes)
	w.keepIf(total == terms.GresPerJob || (terms.GresPerJob == "" && isImplied), "gpus")

	w.keepIf(w.gres("licenses", "") == terms.Licenses, "licenses")

	perGPU, _ := strconv.ParseUint(w["ntasks-per-gpu"], 10, 16)
	gpus := uint64(terms.GresPerJob.Count("gpu"))
	w.keepIf(perGPU > 0 && (gpus == 0 || gpus == (uint64(spec.Tasks)+perGPU-1)/perGPU), "ntasks-per-gpu")
}
