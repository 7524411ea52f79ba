package dependencies

import "github.com/rowelhq/rowel/core"

// checkCounterparts returns which index an array lacks, or nil.
func (r *Resolver) checkCounterparts(indices core.IndexSet, array core.JobID) error {
	for index := range indices.All() {
		if _, err := r.Tables.Jobs.ResolveElement(array, index); err != nil {
			return err
		}
	}
	return nil
}
