package batch

import "slices"

// AcceptsEmpty reports whether an option that is refused counts as not given if its value is empty.
func (o *Option) AcceptsEmpty() bool {
	return slices.Contains([]string{"bb", "cluster-constraint", "container", "container-id", "context", "extra", "mcs-label", "resv-ports"}, o.Name)
}

// applyEmpty handles an option with an empty value, as a template with an unset variable writes it, and reports whether
// Slurm accepts that. The option then counts as not given, also by an earlier source.
func (r *Request) applyEmpty(name string) (accepted bool) {
	texts := map[string]*string{
		"account": &r.spec.Account, "chdir": &r.chdir, "comment": &r.spec.Comment,
		"constraint": &r.terms.Constraint, "error": &r.spec.Error, "exclude": &r.terms.Exclude, "input": &r.terms.Input,
		"job-name": &r.spec.Name, "mail-user": &r.terms.MailTo, "nodelist": &r.terms.NodeList, "output": &r.spec.Output,
		"prefer": &r.terms.Prefer, "qos": &r.spec.QOS, "reservation": &r.terms.Reservation, "wckey": &r.terms.WCKey,
		"prolog": &r.steps.prolog, "epilog": &r.steps.epilog, "task-prolog": &r.steps.taskProlog, "task-epilog": &r.steps.taskEpilog,
		"bcast": &r.steps.broadcast.Destination,
	}
	switch name {
	case "partition":
		r.spec.Partition, r.terms.Partitions = "", ""
	case "array":
		r.spec.Array = nil
	case "dependency":
		r.terms.Dependencies, r.terms.AnyOf = nil, false
	case "gres":
		r.spec.Gres = ""
	case "gpus":
		r.gpus = ""
	case "gpus-per-node":
		r.gpusPerNode = ""
	case "gpus-per-socket":
		r.binding.gpusPerSocket = ""
	case "gpus-per-task":
		r.gpusPerTask = ""
	case "licenses":
		r.terms.Licenses = ""
	case "nice":
		r.spec.Nice = 0
	case "priority":
		r.terms.Priority = 0
	case "immediate":
		r.steps.immediate = 0
	case "kill-command":
		r.Alloc.KillSignal = 0
	case "kill-on-bad-exit":
		r.steps.killOnBadExit = false
	case "wait":
		r.steps.wait = 0
	case "bcast-exclude", "export", "extra-node-info", "get-user-env", "propagate", "wait-all-nodes", "wrap":
		return true // an earlier value stays
	default:
		if texts[name] == nil {
			return false
		}
		*texts[name] = ""
	}
	r.given = slices.Clone(r.given)
	for i := len(r.given) - 1; i >= 0; i-- {
		if r.given[i] == name {
			r.given = slices.Delete(r.given, i, i+1)
			if i < r.fromVariables {
				r.fromVariables--
			}
		}
	}
	return true
}
