package operator

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// tenant is the Rowel identity of a namespace.
type tenant struct {
	user     string   // empty: the cluster decides
	accounts []string // empty: every account of the user
}

// tenantOf reads a namespace's annotations, which the namespace's own admins cannot change.
func (r *Jobs) tenantOf(ctx context.Context, name string) (tenant, error) {
	var namespace corev1.Namespace
	// A cache can lag behind a new namespace; the caller retries.
	if err := r.Get(ctx, client.ObjectKey{Name: name}, &namespace); err != nil {
		return tenant{}, fmt.Errorf("read namespace %s: %w", name, err)
	}
	t := tenant{user: strings.TrimSpace(namespace.Annotations[v1alpha1.UserAnnotation])}
	if t.user == "" && !r.RequireTenant {
		t.user = r.DefaultUser
	}
	for account := range strings.SplitSeq(namespace.Annotations[v1alpha1.AccountsAnnotation], ",") {
		if account = strings.TrimSpace(account); account != "" {
			t.accounts = append(t.accounts, account)
		}
	}
	return t, nil
}

// claim makes a job of the namespace the tenant's.
func (t tenant) claim(spec *core.JobSpec, namespace string) error {
	if t.user != "" {
		spec.User, spec.UID = t.user, core.DelegatedUID
	}
	switch {
	case len(t.accounts) == 0:
	case spec.Account == "":
		spec.Account = t.accounts[0]
	case !slices.Contains(t.accounts, spec.Account):
		return core.Errorf(core.Denied, "permission denied: namespace %s cannot use account %.80q; its annotation %s allows %s",
			namespace, spec.Account, v1alpha1.AccountsAnnotation, strings.Join(t.accounts, ", "))
	}
	return nil
}
