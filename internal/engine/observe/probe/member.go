package probe

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Serving reports whether a status shows that the member has quorum.
func Serving(l cluster.Known[cluster.LiveMember]) bool {
	return l.OK && l.Value.Linearizable.OK && l.Value.Linearizable.Value
}

// LiveTimeout is how long a member may take to answer all status requests.
const LiveTimeout = 6 * time.Second
