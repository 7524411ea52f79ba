package batch

import "slices"

// Options returns every option of sbatch, and of srun those about the whole job: what is
// offered first, in the order in which help lists it.
func Options() []Option {
	return slices.Concat(resourceOptions(), bindingOptions(), nodeOptions(), hintOptions(), timeOptions(), queueOptions(), ownerOptions(), runOptions(), containerOptions(), newsOptions(), stepOptions(), allocOptions(), foreignOptions())
}
