//go:build mutants

package wait

import "time"

// StallLimit is short under make mutants, where many tests are expected to get stuck.
// It must stay below the minute after which a mutation counts as not noticed.
const StallLimit = 30 * time.Second
