package cluster

import "time"

// NextStart is what a member's next start would be given, by the files from which
// it is started: what is harmless while it runs decides then.
type NextStart struct {
	// DataDir is where etcd would look for its data, by the machine's own path;
	// empty when nothing tells.
	DataDir string `json:"dataDir,omitempty"`
	// Other is the folder, of data or of its log, that the next start would use and
	// that is not the one in salvor.yaml; empty when they are the same.
	Other string `json:"other,omitempty"`
	// PeerURLs are the peer URLs that it would advertise.
	PeerURLs []string `json:"peerURLs,omitempty"`
	// ListenURLs are the client and peer URLs that it would listen on, client URLs first.
	ListenURLs []string `json:"listenURLs,omitempty"`
	// Unmounted tells that no mount of its static pod carries the data dir: what
	// etcd writes there is gone with its container.
	Unmounted bool `json:"unmounted,omitempty"`
	// WALUnmounted is its own folder for the log, where no mount carries that.
	WALUnmounted string `json:"walUnmounted,omitempty"`
	// Uses are paths in the data dir, beside etcd's data, without which it does not start.
	Uses []string `json:"uses,omitempty"`
	// Forced are the files that have it start with --force-new-cluster: it would
	// throw every other member out.
	Forced []string `json:"forced,omitempty"`
	// Deletes are commands that run beside etcd at every start or stop, and take its
	// data away.
	Deletes []string `json:"deletes,omitempty"`
	// Gone are the files without which nothing starts the member: its manifest or unit,
	// and its certificates where they are gone too.
	Gone []string `json:"gone,omitempty"`
	// Reset tells that nothing of the member's files is left on its machine, neither
	// what starts it nor its certificates, as after kubeadm reset.
	Reset bool `json:"reset,omitempty"`
	// Changed is when its unit or manifest, its program, its certificates, or the owners and
	// modes of its data were last changed.
	Changed time.Time `json:"changed,omitzero"`
	// Refuses says why the member cannot be told to join a living cluster, as one
	// that has lost its data must be; empty when it can.
	Refuses string `json:"refuses,omitempty"`
}

// OwnCommand stands among the files that start a member for its command in salvor.yaml.
const OwnCommand = "salvor.yaml"

// Reset gives the files of which a machine was rid, so that no member can be made there
// from what is left; none where that did not happen.
func (h HostFacts) Reset() []string {
	var out []string
	for _, m := range h.Members {
		if !m.Start.Value.Reset || m.Live.OK || m.Process.Value.Running {
			return nil
		}
		out = append(out, m.Start.Value.Gone...)
	}
	return out
}
