package cluster

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// LeftHistory is data in the vault that the cluster lacks, because it went back to an earlier state
// without Salvor: its disks were reverted, or it was restored by hand.
type LeftHistory struct {
	// Backup is the last backup of that history.
	Backup string `json:"backup"`
	// Timeline names the shipped log that continues the backup. It is absent if none does.
	Timeline string `json:"timeline,omitempty"`
	// Revision is the last revision of that history in the vault.
	Revision int64 `json:"revision"`
	// Until is the time of that revision.
	Until time.Time `json:"until"`
}

// Is reports whether both are the same history. The backup on which a timeline is best replayed can change.
func (h LeftHistory) Is(other LeftHistory) bool {
	return h.Timeline == other.Timeline && (h.Backup == other.Backup || h.Timeline != "" && h.Revision == other.Revision)
}

// Source returns the source with all the data of that history. Unlike vault:newest, it stays the same
// when the cluster is backed up again.
func (h LeftHistory) Source() Source {
	if h.Timeline == "" {
		return VaultSource(h.Backup)
	}
	return VaultSource(h.Backup).At("end")
}

// Text describes the loss, and both ways to end it.
func (h LeftHistory) Text() i18n.Text {
	return i18n.New("history.left-behind",
		"The cluster went back to an earlier state without Salvor. The vault has newer data from before that, up to %s. To recover it, run `salvor restore %s`, which discards the writes since. To accept the loss instead, run `salvor backup --new-cluster`.",
		h.Until.UTC().Format(time.DateTime+" UTC"), h.Source().String())
}

// Builds lists the etcd clusters that Salvor has built, according to the journals on the hosts.
type Builds struct {
	// Built has their IDs.
	Built []ID `json:"built,omitempty"`
	// RolledBack has those whose case was rolled back.
	RolledBack []ID `json:"rolledBack,omitempty"`
	// Shown has the histories that had been left behind, and that the operator saw when choosing the source of another case.
	Shown []LeftHistory `json:"shown,omitempty"`
}

// Add adds what another host knows.
func (b *Builds) Add(more Builds) {
	b.Built, b.RolledBack = append(b.Built, more.Built...), append(b.RolledBack, more.RolledBack...)
	b.Shown = append(b.Shown, more.Shown...)
}

// Builds returns what all hosts know of the clusters that Salvor has built.
func (f Facts) Builds() (all Builds) {
	for _, h := range f.Hosts {
		all.Add(Builds{h.BuiltClusters, h.RolledBackClusters, h.ShownHistories})
	}
	return all
}
