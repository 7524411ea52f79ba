package simulation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// setUp gives the state its nodes, its specification, its automations and what the workload begins with.
func (s *simulation) setUp() error {
	s.timers = timers{due: none, repeating: none}
	if err := s.registerNodes(); err != nil {
		return err
	}
	spec, err := s.specification(s.config.Spec)
	if err != nil {
		return err
	}
	if err := s.replaceSpec(spec); err != nil {
		return fmt.Errorf("apply the specification: %w", err)
	}
	if err := s.beginOperations(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.config.Feeds)) {
		content := s.config.Feeds[name]
		if _, err := s.apply(core.PutFeed{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Content: content}); err != nil {
			return err
		}
	}
	s.timeline.add(s.opens, s.importUsage)
	s.planOutages()
	return nil
}

func (s *simulation) registerNodes() error {
	number := 0
	for _, nodes := range s.config.Nodes {
		for range nodes.Count {
			node := core.RegisterNode{Name: fmt.Sprintf("n%06d", number+1), Agent: "simulated", Capacity: nodes.Capacity.Divided()}
			if given := s.config.Identities; number < len(given) {
				node.Name, node.Labels = cmp.Or(given[number].Name, node.Name), given[number].Labels
			}
			number++
			if _, err := s.apply(node); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *simulation) replaceSpec(spec core.ClusterSpec) error {
	_, index := s.store.View().Spec()
	_, err := s.apply(core.ReplaceSpec{Spec: spec, Seen: index, By: "simulation", Bills: spec.Priority.FairShare > 0 || s.config.Spec != nil})
	return err
}

// specification returns a given one, which may be nil, without plugins, and with what the workload needs and it does not
// speak of. It also sets the twins.
func (s *simulation) specification(given *core.ClusterSpec) (spec core.ClusterSpec, _ error) {
	if given != nil {
		spec = *given
		spec.Plugins, spec.Partitions, spec.FirstJobID = nil, slices.Clone(given.Partitions), 0
		spec.Slurm.DefaultOptions.OneTaskPerCore = false // a record has the CPUs that this gave
		for i := range spec.Partitions {
			spec.Partitions[i].Plugins = nil
		}
		spec.Nodes, spec.OnlyDeclaredNodes = slices.Clone(given.Nodes), false // Config has the nodes of a replay
		for i := range spec.Nodes {
			spec.Nodes[i].Static = core.StaticNode{}
		}
	} else {
		spec.Partitions = s.openPartitions()
	}
	if len(spec.QOS) == 0 {
		for _, name := range s.namesOf(func(job *core.JobSpec) []string { return []string{job.QOS} }) {
			spec.QOS = append(spec.QOS, core.QOS{Name: name})
		}
		if len(spec.QOS) > 0 && s.config.Spec != nil {
			s.account.notes.Add("the specification has no QOS, so those of the jobs have no priority and no limits", 0)
		}
	}
	if len(spec.Accounts) == 0 && s.needsAccounts() {
		for _, name := range s.namesOf(func(job *core.JobSpec) []string { return []string{job.Account} }) {
			spec.Accounts, spec.OptionalAccounts = append(spec.Accounts, core.Account{Name: name}), true
		}
		if len(spec.Accounts) > 0 && s.config.Spec != nil {
			s.account.notes.Add("the specification has no accounts, so those of the jobs have equal shares and no limits", 0)
		}
	}
	s.workload.listRemovedNodes(&spec)
	if x := s.workload.exemptions; x != nil {
		var added twins
		spec, added = x.addTwins(x.restore(spec))
		s.useTwins(added)
	}
	s.addReservations(&spec)
	return spec, s.config.Operations.addHighPartition(s, &spec)
}

// openPartitions returns the partitions of a cluster without a specification. A policy that declares the input "peers"
// may requeue their jobs.
func (s *simulation) openPartitions() (all []core.Partition) {
	named := s.namesOf((*core.JobSpec).Partitions)
	named = slices.DeleteFunc(named, func(name string) bool { return name == core.DefaultPartition })
	for i, name := range append([]string{core.DefaultPartition}, named...) {
		all = append(all, core.Partition{Name: name, Default: i == 0, Preempt: core.PreemptRequeue, PreemptPeers: true})
	}
	return all
}

// namesOf returns the valid names that a field of the requests has, sorted.
func (s *simulation) namesOf(field func(*core.JobSpec) []string) []string {
	seen := map[string]bool{}
	for part := range s.workload.parts() {
		for _, name := range field(&part.Spec) {
			seen[name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(seen)), func(name string) bool { return !isValidName(name) })
}

func (s *simulation) needsAccounts() bool {
	if spec := s.config.Spec; spec != nil && spec.Priority.FairShare > 0 {
		return true
	}
	return slices.ContainsFunc(s.automations(), setsAllowances)
}

// addReservations adds those of the workload. Their creation is not recorded, so they exist from the start.
func (s *simulation) addReservations(spec *core.ClusterSpec) {
	users := map[string][]string{}
	for part := range s.workload.parts() {
		name, user := part.Spec.On().Reservation, part.Spec.User
		known := len(spec.Users) == 0 || (name != "" && slices.ContainsFunc(spec.Users, func(u core.User) bool { return u.Name == user }))
		if name != "" && known && !slices.Contains(users[name], user) {
			users[name] = append(users[name], user)
		}
	}
	spec.Reservations = slices.Clip(spec.Reservations)
	for _, r := range s.workload.Reservations {
		r.Users, r.Overlap = slices.Concat([]string{"root"}, r.Users, users[plainReservation(r.Name)]), true
		r.Users = slices.Compact(slices.Sorted(slices.Values(r.Users)))
		trial := core.ClusterSpec{Licenses: spec.Licenses, Reservations: []core.Reservation{r}}
		if trial.Normalize(); trial.Validate() != nil {
			s.account.notes.Add(fmt.Sprintf("the past reservation %.80q is invalid in Rowel, and is left out", plainReservation(r.Name)), 0)
			continue
		}
		spec.Reservations = append(spec.Reservations, r)
	}
}

// importUsage gives the cluster the earlier usage, in commands of a size that the log takes.
func (s *simulation) importUsage() error {
	const batch = 500
	var commands []core.ImportUsage
	for bills := range slices.Chunk(s.workload.Usage.Bills, batch) {
		commands = append(commands, core.ImportUsage{Bills: bills})
	}
	spent := slices.Clone(s.workload.Usage.Budgets)
	if earlier := s.workload.earlier; earlier != nil && s.config.Spec != nil {
		spent = earlier.spentBudgets(cluster.New(s.config.Spec))
	}
	needed := slices.DeleteFunc(spent, func(b core.ImportedBudget) bool { // an automation's state is small
		return strings.HasPrefix(b.Holder, core.UserHolder) && s.store.View().Rules().Holder(b.Holder).Minutes == ""
	})
	for budgets := range slices.Chunk(needed, batch) {
		commands = append(commands, core.ImportUsage{Budgets: budgets})
	}
	for _, command := range commands {
		if _, err := s.apply(command); err != nil {
			return fmt.Errorf("import the earlier usage: %w", err)
		}
	}
	return nil
}

// planOutages drains nodes when the record has them out of service. A node that was down is only drained too: the replay
// has other jobs on it than the record, and those were not harmed.
func (s *simulation) planOutages() {
	open := map[string]int{}
	for _, outage := range s.workload.Outages {
		over := !outage.End.IsZero() && !outage.End.After(s.workload.Start)
		if over || s.store.View().Node(outage.Node) == nil {
			continue
		}
		begins := max(s.nearestStep(outage.Start.Sub(s.epoch)), s.opens)
		s.timeline.add(begins, func() error {
			open[outage.Node]++
			_, err := s.apply(core.DrainNode{Name: outage.Node, Drain: true, Reason: "recorded outage", By: "simulation"})
			return err
		})
		if x := s.workload.exemptions; x != nil && outage.End.IsZero() { // a job that ran earlier may need the node
			outage.End = x.end
		}
		if outage.End.IsZero() {
			continue
		}
		s.timeline.add(max(s.nearestStep(outage.End.Sub(s.epoch)), begins), func() (err error) {
			if open[outage.Node]--; open[outage.Node] == 0 {
				_, err = s.apply(core.DrainNode{Name: outage.Node})
			}
			return err
		})
	}
}
