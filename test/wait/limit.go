//go:build !mutants

package wait

import "time"

// StallLimit is how long a state may stay the same before it counts as stuck. It is
// far longer than anything that a test waits for takes on a slow, busy host.
const StallLimit = 3 * time.Minute
