package cluster

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// family is the bounds that Slurm names alike.
type family uint8

const (
	qosGroup family = iota
	qosPerUser
	qosPerJob
	accountGroup
	accountPerUser
	accountPerJob
	qosPerAccount
	qosMinPerJob
)

// reasons are Slurm's names for a limit that is reached, by family.
var reasons = map[Measure][8]core.Reason{
	Jobs: {"QOSGrpJobsLimit", "QOSMaxJobsPerUserLimit", "", "AssocGrpJobsLimit", "AssocMaxJobsLimit", "", "MaxJobsPerAccount"},
	Submitted: {
		"QOSGrpSubmitJobsLimit", "QOSMaxSubmitJobPerUserLimit", "",
		"AssocGrpSubmitJobsLimit", "AssocMaxSubmitJobLimit", "", "MaxSubmitJobsPerAccount",
	},
	Nodes: {
		"QOSGrpNodeLimit", "QOSMaxNodePerUserLimit", "QOSMaxNodePerJobLimit",
		"AssocGrpNodeLimit", "AssocGrpNodeLimit", "AssocMaxNodePerJobLimit", "MaxNodePerAccount", "QOSMinNode",
	},
	CPUs: {
		"QOSGrpCpuLimit", "QOSMaxCpuPerUserLimit", "QOSMaxCpuPerJobLimit",
		"AssocGrpCpuLimit", "AssocGrpCpuLimit", "AssocMaxCpuPerJobLimit", "MaxCpuPerAccount", "QOSMinCpuNotSatisfied",
	},
	MemoryMiB: {
		"QOSGrpMemLimit", "QOSMaxMemoryPerUser", "QOSMaxMemoryPerJob",
		"AssocGrpMemLimit", "AssocGrpMemLimit", "AssocMaxMemPerJob", "MaxMemoryPerAccount", "QOSMinMemory",
	},
	Gres: {
		"QOSGrpGRES", "QOSMaxGRESPerUser", "QOSMaxGRESPerJob",
		"AssocGrpGRES", "AssocGrpGRES", "AssocMaxGRESPerJob", "MaxGRESPerAccount", "QOSMinGRES",
	},
	Licenses: {
		"QOSGrpLicense", "QOSMaxLicensePerUser", "QOSMaxLicensePerJob",
		"AssocGrpLicense", "AssocGrpLicense", "AssocMaxLicensePerJob", "MaxLicensePerAccount", "QOSMinLicense",
	},
	Billing: {
		"QOSGrpBilling", "QOSMaxBillingPerUser", "QOSMaxBillingPerJob",
		"AssocGrpBilling", "AssocGrpBilling", "AssocMaxBillingPerJob", "MaxBillingPerAccount", "QOSMinBilling",
	},
	Wall: {"", "", "QOSMaxWallDurationPerJobLimit", "", "", "AssocMaxWallDurationPerJobLimit"},
}

// limitsOf returns the limits that bounds set to a count, in which Scope, Name and User
// are given.
func limitsOf(b *core.Bounds, of Count, as family) []Limit {
	var limits []Limit
	add := func(measure Measure, item core.GresItem, most uint64) {
		l := Limit{Count: of, Most: most, Reason: reasons[measure][as], item: item, perJob: as == qosPerJob || as == accountPerJob}
		if measure == GPUs {
			l.Reason = reasons[Gres][as]
		}
		l.Measure, l.Gres = measure, gresName(item)
		limits = append(limits, l)
	}
	for _, bound := range []struct {
		measure Measure
		most    *uint32
	}{{Jobs, b.Jobs}, {Submitted, b.Submitted}, {Nodes, b.Nodes}, {CPUs, b.CPUs}, {GPUs, b.GPUs}, {Accruing, b.Accruing}} {
		if bound.most != nil {
			add(bound.measure, core.GresItem{}, uint64(*bound.most))
		}
	}
	if b.MemoryMiB != nil {
		add(MemoryMiB, core.GresItem{}, *b.MemoryMiB)
	}
	for _, item := range b.Gres.Items() {
		add(Gres, item, uint64(item.Count))
	}
	if b.Wall > 0 {
		add(Wall, core.GresItem{}, uint64(time.Duration(b.Wall)/time.Second))
	}
	for _, amount := range b.TRES.Items() {
		if measure, item := measureOf(amount.Name); amount.Name == "gres/gpu" {
			add(GPUs, core.GresItem{}, amount.Count)
		} else {
			add(measure, item, amount.Count)
		}
	}
	return slices.Concat(limits, derivedLimits(b.Minutes, Minutes, of, as), derivedLimits(b.PerNode, PerNode, of, as))
}

func gresName(item core.GresItem) string {
	if item.Type == "" {
		return item.Name
	}
	return item.Name + ":" + item.Type
}

func licenseLimits(licenses core.Gres) []Limit {
	var limits []Limit
	for _, item := range licenses.Items() {
		limits = append(limits, Limit{
			Count: Count{Scope: OfLicense, Name: gresName(item), Measure: Licenses}, Most: uint64(item.Count), Reason: core.ReasonLicenses, item: item,
		})
	}
	return limits
}

// addLimits brings a class under the limits of a QOS or account.
func (c *Class) addLimits(l *core.Limits, scope Scope, name string, key Key) {
	group, perUser, perJob := accountGroup, accountPerUser, accountPerJob
	if scope == OfQOS {
		group, perUser, perJob = qosGroup, qosPerUser, qosPerJob
	}
	all, own := Count{Scope: scope, Name: name}, Count{Scope: scope, Name: name, User: key.User}
	if scope == OfMember { // whose jobs are one user's anyway
		all = own
	}
	perAccount := limitsOf(&l.PerAccount, Count{Scope: OfAccountInQOS, Name: name + ":" + key.Account}, qosPerAccount)
	for _, limit := range slices.Concat(limitsOf(&l.Group, all, group), limitsOf(&l.PerUser, own, perUser), perAccount) {
		list := c.listOf(limit.Measure)
		*list = append(*list, limit)
	}
	c.perJob = append(c.perJob, limitsOf(&l.PerJob, all, perJob)...)
	c.least = append(c.least, limitsOf(&l.MinPerJob, all, qosMinPerJob)...)
}

// listOf returns the class's shared limits of a measure.
func (c *Class) listOf(measure Measure) *[]Limit {
	switch measure {
	case Submitted:
		return &c.queued
	case Accruing:
		return &c.accruing
	}
	return &c.held
}
