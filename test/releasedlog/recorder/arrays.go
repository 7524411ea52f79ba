package main

// arraysLog keeps a short queue of small arrays that wait for each other, so that most commands concern a dependency.
func (r *recorder) arraysLog() {
	for len(r.log.Entries) < 3*snapshotEvery {
		r.advanceTime()
		switch n := r.IntN(20); {
		case n < 5:
			r.apply(r.submitDependentArray())
		case n < 10:
			r.apply(r.plan())
		case n < 14:
			r.apply(r.report())
		case n < 17:
			r.apply(r.control())
		case n < 18:
			r.apply(r.redirectArray())
		case n < 19:
			r.apply(r.forget())
		default:
			r.apply(r.cancelOldJobs())
		}
	}
}

func (r *recorder) submitDependentArray() object {
	spec := r.jobSpec("ann")
	set := pick(r, indices(0, 2, 1), indices(0, 2, 1), indices(0, 2, 1), indices(0, 1, 1), indices(0, 4, 2), indices(3, 4, 1))
	spec["array"], spec["terms"] = object{"indices": set}, object{}
	if !r.oneIn(3) {
		r.depend(spec)
		if r.oneIn(2) {
			spec["terms"].(object)["dependencies"] = []object{r.afterCorresponding()}
		}
	}
	return object{"submit_jobs": object{"request_key": r.key(), "jobs": []object{r.submission(spec)}}}
}

// afterCorresponding names a recent array in any state, and sometimes one of its elements.
func (r *recorder) afterCorresponding() object {
	on := object{"id": r.recent(records(r.store.View().Jobs())).GetArrayId()}
	return object{"kind": "aftercorr", "on": r.some(on, 5, object{"index": r.IntN(3)})}
}

func (r *recorder) redirectArray() object {
	return object{"update_jobs": object{
		"jobs":    object{"refs": []object{r.ref()}},
		"changes": object{"dependencies": object{"list": []object{r.afterCorresponding()}}},
		"by":      "root",
	}}
}

func (r *recorder) cancelOldJobs() object {
	const kept = 10
	pending := records(r.store.View().Pending())
	var refs []object
	for _, job := range pending[:max(0, len(pending)-kept)] {
		refs = append(refs, object{"id": job.GetId()})
	}
	return object{"cancel_jobs": object{"refs": refs, "by": "root"}}
}
