package batch

import (
	"slices"
	"sync"
)

// Options returns every option of sbatch, and of srun those about the whole job: what is
// offered first, in the order in which help lists it.
func Options() []Option { return slices.Clone(sharedOptions()) }

var (
	optionsOnce sync.Once
	allOptions  []Option
)

// sharedOptions is Options without the copy. Callers must not change it.
func sharedOptions() []Option {
	optionsOnce.Do(func() { allOptions = buildOptions() })
	return allOptions
}

func buildOptions() []Option {
	return slices.Concat(resourceOptions(), bindingOptions(), nodeOptions(), hintOptions(), timeOptions(), queueOptions(), ownerOptions(), runOptions(), containerOptions(), notificationOptions(), stepOptions(), broadcastOptions(), allocOptions(), foreignOptions())
}
