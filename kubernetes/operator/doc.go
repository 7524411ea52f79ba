// Package operator reconciles RowelJobs: it submits each to the Rowel cluster as its namespace's tenant, copies the
// job's state to the status, and cancels the job when the RowelJob is deleted. Package node runs the pods.
package operator
