package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
)

// Invitation is the command for some machines.
type Invitation struct {
	Hosts   []string `json:"hosts"`   // names of the machines
	As      string   `json:"as"`      // their comma-separated roles
	Address string   `json:"address"` // of this controller
	Token   string   `json:"token"`   // the secret join token
	Command string   `json:"command"` // to run on each of them as root; it reads the token from standard input
	Running bool     `json:"running"` // the machines are running members, and get no token
}

// invite completes the specification, and creates a token for each controller and for each set of other roles, unless
// those machines are running members.
func (m *Machine) invite(ctx context.Context, p Plan, roles map[string][]string) ([]Invitation, error) {
	local, err := m.local()
	if err != nil {
		return nil, err
	}
	defer local.Close()
	if err := m.setUpName(ctx, local, p); err != nil {
		return nil, err
	}
	if _, err = local.EditSpec(ctx, client.SpecFilter{}, func(spec *core.ClusterSpec) error { return m.trustLoginNodes(spec, p) }); err != nil {
		return nil, err
	}
	controllers, agents, err := local.RunningMembers(ctx, slices.Sorted(maps.Keys(roles)))
	if err != nil {
		return nil, err
	}
	all := groupHosts(roles, controllers, agents)
	for i := range all {
		v := &all[i]
		v.Address = m.config.AdvertiseAPI()
		v.Command = fmt.Sprintf("rowel join %s --as %s", v.Address, v.As)
		if v.Running {
			continue
		}
		token := client.TokenRequest{Role: string(pki.Agent), Name: core.FoldHosts(v.Hosts), Life: p.TokenLife, Comment: core.SetupTokenComment}
		if strings.HasPrefix(v.As, Controller) {
			token.Role = string(pki.Controller)
		}
		if _, v.Token, err = local.CreateToken(ctx, token); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// namingDueName is a file in the directory of the configuration. It exists from the founding of a cluster until Slurm's
// commands know its name, so that the repetition of an interrupted "rowel init" sets the name, and no later one does.
const namingDueName = "naming-due"

// needsName is false for a backup and for an import, which have the cluster's name.
func (p *Plan) needsName() bool { return p.Rebuild == nil && p.From == "" }

// planName is called before the controller starts.
func (m *Machine) planName(p Plan) error {
	if m.hasData || !p.needsName() {
		return nil
	}
	return m.write(m.etc(namingDueName), nil, 0o644)
}

// setUpName only warns of a name that Slurm's commands cannot use.
func (m *Machine) setUpName(ctx context.Context, local *client.Client, p Plan) error {
	if !exists(m.etc(namingDueName)) {
		return nil
	}
	if p.needsName() {
		err := nameCluster(ctx, local, strings.ToLower(m.Holder.Cluster))
		if core.KindOf(err) == core.Invalid {
			m.Warn("Slurm's commands cannot call the cluster by its name: " + err.Error())
		} else if err != nil {
			return err
		}
	}
	return m.Disk.Remove(m.etc(namingDueName))
}

// nameCluster gives a new cluster its name in Slurm's commands. An edit cannot set that key.
func nameCluster(ctx context.Context, local *client.Client, name string) error {
	const attempts = 5 // the controller may be activating its first plugins
	for attempt := 1; ; attempt++ {
		spec, seen, err := local.Spec(ctx)
		if err != nil || spec.Slurm.ClusterName != "" || spec.Slurm.Name() == name {
			return err
		}
		spec.Slurm.ClusterName = name
		if _, err = local.ReplaceSpec(ctx, spec, seen, false); core.KindOf(err) != core.Conflict || attempt == attempts {
			return err
		}
	}
}

func (m *Machine) trustLoginNodes(spec *core.ClusterSpec, p Plan) error {
	known, _ := core.ExpandHosts(spec.Rights.LoginNodes) // it may be empty
	added := slices.DeleteFunc(slices.Clone(p.Hosts[Login]), func(name string) bool { return slices.Contains(known, name) })
	if len(added) > 0 {
		spec.Rights.LoginNodes, m.Changed = core.FoldHosts(append(known, added...)), true
	}
	return nil
}

// groupHosts returns the invitations without their commands. controllers and agents are the running members, sorted.
func groupHosts(roles map[string][]string, controllers, agents []string) []Invitation {
	all := []Invitation{}
	for _, host := range slices.Sorted(maps.Keys(roles)) {
		_, controls := slices.BinarySearch(controllers, host)
		_, hasAgent := slices.BinarySearch(agents, host)
		isController := roles[host][0] == Controller
		next := Invitation{Hosts: []string{host}, As: strings.Join(roles[host], ","), Running: controls || (hasAgent && !isController)}
		at := slices.IndexFunc(all, func(v Invitation) bool { return v.As == next.As && v.Running == next.Running })
		if at >= 0 && (next.Running || !isController) {
			all[at].Hosts = append(all[at].Hosts, host)
		} else {
			all = append(all, next)
		}
	}
	slices.SortStableFunc(all, func(a, b Invitation) int { return cmp.Compare(a.As, b.As) })
	return all
}
