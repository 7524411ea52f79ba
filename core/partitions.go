package core

import "strings"

// Partitions returns the partitions in which the job may run.
func (s *JobSpec) Partitions() []string {
	if list := s.On().Partitions; list != "" {
		return strings.Split(list, ",")
	}
	return []string{s.Partition}
}

// Reservations returns the reservations that a job names. A list becomes one name when the job starts.
func (s *JobSpec) Reservations() []string {
	if s.On().Reservation == "" {
		return nil
	}
	return strings.Split(s.On().Reservation, ",")
}

// SplitPartitions parses the value of --partition. It returns the job's own partition until it starts and,
// for a comma-separated list of several, the whole list.
func SplitPartitions(text string) (own, several string) {
	own, _, listed := strings.Cut(text, ",")
	if listed {
		several = text
	}
	return own, several
}

// InPartition returns a shallow copy of the job that requests only one partition, for lists with a row for each.
func (j *Job) InPartition(partition string) *Job {
	record, spec, terms := *j, *j.Spec, *j.Spec.On()
	record.Spec, spec.Terms, spec.Partition, terms.Partitions = &spec, &terms, partition, ""
	return &record
}
