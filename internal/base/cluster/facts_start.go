package cluster

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// NextStart is the configuration that a member would next start with, according to its unit or
// manifest. A change to those files has no effect while the member runs, but can break its next
// start.
type NextStart struct {
	// DataDir is the host path of the data dir that etcd would use. It is empty if unknown.
	DataDir string `json:"dataDir,omitempty"`
	// UnexpectedDir is the data dir or WAL directory that etcd would use, if it differs from salvor.yaml.
	UnexpectedDir string `json:"other,omitempty"`
	// PeerURLs are the peer URLs that it would advertise.
	PeerURLs []string `json:"peerURLs,omitempty"`
	// ListenURLs are the client and peer URLs that it would listen on, client URLs first.
	ListenURLs []string `json:"listenURLs,omitempty"`
	// Unmounted is true if no volume of its static pod covers the data dir, so the data would be lost
	// with the container.
	Unmounted bool `json:"unmounted,omitempty"`
	// WALUnmounted is its separate WAL directory, if no volume covers that.
	WALUnmounted string `json:"walUnmounted,omitempty"`
	// Astray is true if it would start, or has started, as a new cluster in another directory, while its own
	// data dir has the Kubernetes cluster's data.
	Astray bool `json:"astray,omitempty"`
	// Uses lists other paths inside the data dir that etcd needs in order to start.
	Uses []string `json:"uses,omitempty"`
	// Forced lists the files that start it with --force-new-cluster, which would remove all other
	// members.
	Forced []string `json:"forced,omitempty"`
	// Deletes lists commands that run whenever etcd starts or stops, and that delete or move its data.
	Deletes []string `json:"deletes,omitempty"`
	// MissingFiles lists the missing files that are needed to start the member: its manifest or unit, and its
	// certificates if they are missing too.
	MissingFiles []string `json:"gone,omitempty"`
	// Reset is true if both the member's manifest or unit and its certificates are missing, as they are
	// after kubeadm reset.
	Reset bool `json:"reset,omitempty"`
	// Changed is the time of the last change to its unit or manifest, its binary, its certificates, or
	// the owners and modes of its data.
	Changed time.Time `json:"changed,omitzero"`
	// Refuses explains why the member cannot be configured to join a running cluster, which it must do
	// after losing its data. It is empty if it can.
	Refuses string `json:"refuses,omitempty"`
	// RefusesText is Refuses as a translatable message. It can be absent even if Refuses is set.
	RefusesText i18n.Text `json:"refusesText,omitzero"`
	// Server is set for an embedded member.
	Server ServerStart `json:"server,omitzero"`
}

// ExplainRefuses returns Refuses, for printing.
func (n NextStart) ExplainRefuses() i18n.Text { return i18n.Recorded(n.Refuses, n.RefusesText) }

// OwnCommand is the file name that is reported for a member whose start command is in salvor.yaml.
const OwnCommand = "salvor.yaml"

// ResetFiles returns the files that are missing from a host that was reset, as by kubeadm reset. No
// member can be started there without them. It returns nil unless every member on the host is
// stopped and has lost its files.
func (h HostFacts) ResetFiles() []string {
	var out []string
	for _, m := range h.Members {
		if !m.Start.Value.Reset || m.Live.OK || m.Process.Value.Running {
			return nil
		}
		out = append(out, m.Start.Value.MissingFiles...)
	}
	return out
}
