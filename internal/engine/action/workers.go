package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindRestartWorkers is the Kind of RestartWorkers.
const KindRestartWorkers Kind = "restart-workers"

// RestartWorkers connects to the workers that salvor.yaml lacks, and restarts the kubelets of those that
// prove to belong to the cluster. The coordinator runs it.
type RestartWorkers struct {
	Workers []string `json:"workers"`
	// Nodes are all nodes in the source's data.
	Nodes []cluster.StoredNode `json:"nodes"`
	// Restart runs on each worker.
	Restart RestartKubelet `json:"restart"`
}

// Kind implements Action.
func (RestartWorkers) Kind() Kind { return KindRestartWorkers }

// Risk implements Action.
func (RestartWorkers) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartWorkers) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a RestartWorkers) Text() i18n.Text {
	return i18n.New("action.restart-workers", "%s (workers: %s)", a.Restart.Text(), strings.Join(a.Workers, ", "))
}

func (a RestartWorkers) adapt(host string, l Remaining) (Action, string) { return a, l.apiHost(host) }
