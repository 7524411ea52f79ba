package core

// AttemptsBetweenRestores is the step by which each restore or recovery raises attempt numbers. A saved job may have
// been started since, and an agent accepts no attempt number twice.
const AttemptsBetweenRestores = 1000

// RestartCount returns how often a job with this attempt number was started before, since the last restore.
func RestartCount(attempt uint32) uint32 { return (max(attempt, 1) - 1) % AttemptsBetweenRestores }
