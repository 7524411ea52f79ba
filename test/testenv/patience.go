package testenv

import "time"

// Patience is how long a test waits for a condition about whose timing it asserts nothing. It is far longer than any
// step takes, because compiling one plugin can take half a minute under the race detector on a busy machine.
const Patience = 3 * time.Minute
