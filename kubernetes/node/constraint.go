package node

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// A constraint can require features but cannot say "no taint other than these". So a job's constraint names its set
// of tolerations by a hash, and a tainted node registers one feature for each set in use that covers its taints.
const (
	featurePrefix    = "rowel.dev/feature."
	featureUntainted = featurePrefix + "untainted"
	featureTolerated = featurePrefix + "tolerated-" // followed by the hash of a set of tolerations
	featureLongKey   = featurePrefix + "label-"     // followed by the hash of a label key

	maxFeatureName    = 64  // bytes, in core.ParseConstraint
	maxTolerationSets = 256 // per node, to stay below the controller's label limit
)

// Constraint returns the Rowel constraint for the nodes that match a RowelJob's nodeSelector and whose NoSchedule and
// NoExecute taints it tolerates. Only nodes of a Fleet satisfy it. An invalid selector gives a core.Invalid error.
func Constraint(spec *v1alpha1.RowelJobSpec) (string, error) {
	terms := []string{featureUntainted, Selector + "=true"}
	if feature := tolerationFeature(spec); feature != "" {
		terms[0] = "(" + featureUntainted + "|" + feature + ")"
	}
	for _, key := range slices.Sorted(maps.Keys(spec.NodeSelector)) {
		value := spec.NodeSelector[key]
		if problems := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)...); len(problems) > 0 {
			return "", core.Errorf(core.Invalid, "invalid nodeSelector %.320q: %.80q: %s", key, value, problems[0])
		}
		term := featureName(key)
		if value != "" {
			term += "=" + value
		}
		terms = append(terms, term)
	}
	constraint := strings.Join(terms, "&")
	if len(constraint) > core.MaxCommentBytes {
		return "", core.Errorf(core.Invalid, "nodeSelector too long: it makes a constraint of %d bytes and the limit is %d; "+
			"select by fewer labels", len(constraint), core.MaxCommentBytes)
	}
	return constraint, nil
}

// featureName returns the name that stands for a label key in constraints.
func featureName(key string) string {
	if len(key) > maxFeatureName {
		return featureLongKey + hash(key)
	}
	return key
}

// tolerationFeature returns the feature of the tainted nodes that a job tolerates, or "" if it tolerates no taint.
func tolerationFeature(spec *v1alpha1.RowelJobSpec) string {
	var set []string
	for _, t := range tolerations(spec, "gpu") { // the resource's name is the same for all jobs
		set = append(set, fmt.Sprintf("%q %q %q %q", t.Key, t.Operator, t.Value, t.Effect))
	}
	if len(set) == 0 {
		return ""
	}
	slices.Sort(set)
	return featureTolerated + hash(fmt.Sprint(spec.GPUs > 0, slices.Compact(set)))
}

func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// tolerations returns the tolerations of a job's pods. A job with GPUs tolerates the taint that is named after the
// GPU resource, as it would with Kubernetes' ExtendedResourceToleration admission plugin.
func tolerations(spec *v1alpha1.RowelJobSpec, gpu corev1.ResourceName) []corev1.Toleration {
	all := slices.Clone(spec.Tolerations)
	if spec.GPUs > 0 {
		all = append(all, corev1.Toleration{
			Key: string(gpu), Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule,
		})
	}
	return all
}

// untolerated returns the first taint that keeps pods with these tolerations off a node, or nil. It skips the taints
// that mirror a cordon or the Ready condition, for which the node is drained instead.
func untolerated(node *corev1.Node, tolerations []corev1.Toleration) *corev1.Taint {
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		switch taint.Key {
		case corev1.TaintNodeUnschedulable, corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable:
			continue
		}
		tolerates := func(t corev1.Toleration) bool { return t.ToleratesTaint(logr.Discard(), taint, true) }
		if taint.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(tolerations, tolerates) {
			return taint
		}
	}
	return nil
}

// tolerationSet is the tolerations that some RowelJobs share, and the feature that their constraint names.
type tolerationSet struct {
	feature     string
	tolerations []corev1.Toleration
}

// tolerationSets returns the distinct sets of the jobs, those of unfinished jobs first. Finished jobs count so that
// nodes need not register again for each of a series of similar jobs.
func tolerationSets(jobs []v1alpha1.RowelJob, gpu corev1.ResourceName) []tolerationSet {
	var sets []tolerationSet
	seen := map[string]bool{"": true}
	for _, finished := range []bool{false, true} {
		start := len(sets)
		for i := range jobs {
			if (jobs[i].Status.EndedAt != nil) != finished {
				continue
			}
			if feature := tolerationFeature(&jobs[i].Spec); !seen[feature] {
				seen[feature] = true
				sets = append(sets, tolerationSet{feature, tolerations(&jobs[i].Spec, gpu)})
			}
		}
		slices.SortFunc(sets[start:], func(a, b tolerationSet) int { return strings.Compare(a.feature, b.feature) })
	}
	return sets
}

// nodeLabels returns the labels that a node registers: its own, and the features that Constraint refers to.
func nodeLabels(node *corev1.Node, sets []tolerationSet) map[string]string {
	labels := make(map[string]string, len(node.Labels)+1)
	for key, value := range node.Labels {
		if !strings.HasPrefix(key, featurePrefix) {
			labels[key], labels[featureName(key)] = value, value
		}
	}
	if untolerated(node, nil) == nil {
		labels[featureUntainted] = ""
		return labels
	}
	limit := len(labels) + maxTolerationSets
	for _, set := range sets {
		if len(labels) < limit && untolerated(node, set.tolerations) == nil {
			labels[set.feature] = ""
		}
	}
	return labels
}
