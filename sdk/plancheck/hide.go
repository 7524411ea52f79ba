package plancheck

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Hide returns the input that a policy with the given inputs gets in place of another policy's. One without
// abi.InputComponents sees no heterogeneous jobs, and one without abi.InputAlternatives a single row of each job.
// restore makes its plan refer to the rows of p.
func Hide(p *abi.Picture, inputs []string) (shown *abi.Picture, restore func(*abi.Plan)) {
	if p.Components.Len()+p.Alternatives.Len() == 0 {
		return p, func(*abi.Plan) {}
	}
	hidden := make([]bool, p.Jobs.Len())
	if !slices.Contains(inputs, abi.InputComponents) {
		for _, row := range p.Components.Job {
			hidden[row] = true
		}
	}
	if !slices.Contains(inputs, abi.InputAlternatives) {
		for i, row := range p.Alternatives.Job {
			hidden[row] = row != p.Alternatives.Default[i]
		}
	}
	if !slices.Contains(hidden, true) {
		return p, func(*abi.Plan) {}
	}
	var rows []uint32
	for row := range hidden {
		if !hidden[row] {
			rows = append(rows, uint32(row))
		}
	}
	return withJobs(p, rows), func(plan *abi.Plan) {
		original := func(row *uint32) {
			if int(*row) < len(rows) {
				*row = rows[*row]
			} else { // it stays out of range
				*row = max(*row, uint32(len(hidden)))
			}
		}
		for i := range plan.Proposals {
			original(&plan.Proposals[i].Job)
		}
		for i := range plan.Order {
			original(&plan.Order[i])
		}
		for i := range plan.VictimOrders {
			original(&plan.VictimOrders[i].Job)
		}
	}
}

// withJobs returns a picture with only some pending jobs, given by their rows in ascending order.
func withJobs(p *abi.Picture, rows []uint32) *abi.Picture {
	shown := *p
	j := &shown.Jobs
	j.ID, j.Submitted, j.Override = pick(j.ID, rows), pick(j.Submitted, rows), pick(j.Override, rows)
	j.AgesSince = pick(j.AgesSince, rows)
	for _, column := range []*[]uint32{
		&j.Priority, &j.Nodes, &j.CPUs, &j.Memory, &j.Limit, &j.Set, &j.Count, &j.User, &j.Demand, &j.Takes, &j.Level,
		&j.Account, &j.QOS, &j.Partition, &j.Name, &j.Comment, &j.Hints, &j.Licenses, &j.Peers, &j.Split, &j.Preference,
	} {
		*column = pick(*column, rows)
	}
	shown.Components.Job, shown.Components.Leader = pickGroups(p.Components.Job, p.Components.Leader, rows)
	shown.Alternatives.Job, shown.Alternatives.Default = pickGroups(p.Alternatives.Job, p.Alternatives.Default, rows)
	shown.Promises, shown.Reclaims.Job = abi.PromiseColumns{}, nil
	for _, job := range p.Reclaims.Job {
		if row, kept := slices.BinarySearch(rows, job); kept {
			shown.Reclaims.Job = append(shown.Reclaims.Job, uint32(row))
		}
	}
	from, to := &p.Promises, &shown.Promises
	for i, job := range from.Job {
		row, kept := slices.BinarySearch(rows, job)
		if !kept {
			continue
		}
		to.Node = append(to.Node, from.Nodes(i)...)
		to.Job, to.At, to.End = append(to.Job, uint32(row)), append(to.At, from.At[i]), append(to.End, uint32(len(to.Node)))
		if end := int(from.End[i]); len(from.Tasks) > 0 {
			first := end - len(from.Nodes(i))
			to.Tasks, to.Gres = append(to.Tasks, from.Tasks[first:end]...), append(to.Gres, from.Gres[first:end]...)
		}
	}
	return &shown
}

// pickGroups renumbers two columns of job rows, and leaves out the pairs that are not among the rows.
func pickGroups(jobs, keys, rows []uint32) (pickedJobs, pickedKeys []uint32) {
	for i, job := range jobs {
		row, kept := slices.BinarySearch(rows, job)
		key, known := slices.BinarySearch(rows, keys[i])
		if kept && known {
			pickedJobs, pickedKeys = append(pickedJobs, uint32(row)), append(pickedKeys, uint32(key))
		}
	}
	return pickedJobs, pickedKeys
}

// pick returns some rows of a column. An omitted column stays omitted.
func pick[T any](column []T, rows []uint32) (picked []T) {
	if len(column) == 0 {
		return nil
	}
	for _, row := range rows {
		picked = append(picked, column[row])
	}
	return picked
}
