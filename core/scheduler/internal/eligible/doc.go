// Package eligible is the first stage of a scheduling cycle. It finds the pending jobs that only busy resources or other
// jobs can keep from starting, and gives the others their pending reason: a hold, a dependency, a begin time, a limit,
// or too few suitable nodes. Package window takes its Queue.
//
// Few jobs of a long queue change between two cycles, so the Queue caches at three levels. A record holds the facts
// about one job, a cohort those about all jobs with the same owner and request, and an association the priority shared
// by one user in one account, partition and QOS. An update visits only the records that may have changed.
//
// The Queue combines these types:
//
//   - Assessor decides where and how often one request may start.
//   - Table holds the records and the entries of eligible jobs, in order. Its records track which must be visited.
//   - claims, freed, partClaims and licenseClaims keep resources for jobs that the policy cannot reserve for.
//
// Queue.Update has three phases. It first marks the records that the changes since the last one may concern. It then
// assesses those, and gives each job an entry or a pending reason. Last it finds the claims, and removes the entries that
// would delay a claimant. Queue.Expand later turns an entry into a Candidate, without the nodes that are claimed.
package eligible
