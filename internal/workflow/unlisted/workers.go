// Package unlisted connects to the workers and API servers that the cluster's data names and salvor.yaml does not.
// Data can be a copy of another cluster's, so a node is dialed only if the data shows that it reported
// to this control plane, and used only if its own files agree.
package unlisted

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow/login"
)

const (
	// LoginTimeout is the time that a login to one worker should get.
	LoginTimeout = 5 * time.Second
	// parallel is the number of workers that are dialed at once. By default, sshd on a jump host starts
	// to drop connections when more than 10 are logging in (MaxStartups).
	parallel = 10
	// maxLeaseLag is how far a worker's lease may be behind the control plane's. Kubelets renew theirs
	// every 10 seconds. In a restored copy, the leases of the original's workers stop at the backup.
	maxLeaseLag = time.Minute
)

// WorkerSearch finds the workers of one cluster.
type WorkerSearch struct {
	Fleet  *rpc.Fleet
	Facts  cluster.Facts
	Dialer *login.Dialer
	// Case is the case for which the workers are locked. If it is empty, they are not.
	Case string
}

// Workers is the result of a search. The caller closes the hosts.
type Workers struct {
	Hosts []*rpc.Host
	Nodes []cluster.Node
	// Skipped names the workers that cannot be used, and Why is the reason for the first.
	Skipped []string
	Why     error

	// unlistedServers are the control plane nodes of a distribution that have no configured member.
	unlistedServers []string
	unit            string
}

// Connect connects to the nodes that the fleet lacks, until ctx is done. It finds nothing unless a
// reachable control plane node is among the nodes, with its name and address.
func (s WorkerSearch) Connect(ctx context.Context, nodes []cluster.StoredNode) (found Workers) {
	anchor, renewed := s.anchor(nodes)
	nodes = slices.DeleteFunc(slices.Clone(nodes), s.isListed)
	found.unit = s.Fleet.Config.Profile().WorkerUnit
	for _, n := range nodes {
		if n.ControlPlane && s.Fleet.Config.Embedded() {
			found.unlistedServers = append(found.unlistedServers, n.Name)
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n cluster.StoredNode) bool { return slices.Contains(found.unlistedServers, n.Name) })
	if anchor == nil || len(nodes) == 0 {
		return found
	}
	ctx, cancel := context.WithCancelCause(timelimit.Share(ctx)) // the uploads to some workers slow down the logins to others
	defer cancel(nil)
	c := &connector{WorkerSearch: s, model: anchor.Host, renewed: renewed, slots: make(chan struct{}, parallel), giveUp: cancel}
	var err error
	if c.controlPlane, err = anchor.Kubelet(ctx); err != nil {
		cancel(err)
	}
	for i, w := range wait.Parallel(nodes, func(n cluster.StoredNode) worker { return c.connect(ctx, n) }) {
		if w.err != nil {
			found.Skipped, found.Why = append(found.Skipped, nodes[i].Name), cmp.Or(found.Why, w.err)
		} else {
			found.Hosts, found.Nodes = append(found.Hosts, w.host), append(found.Nodes, w.node)
		}
	}
	return found
}

// Unlisted names the nodes that Connect would try. It reports false if one is a control plane node, of which the
// operator must be warned in advance.
func (s WorkerSearch) Unlisted(nodes []cluster.StoredNode) (names []string, onlyWorkers bool) {
	anchor, _ := s.anchor(nodes)
	for _, n := range nodes {
		switch {
		case s.isListed(n):
		case n.ControlPlane:
			return nil, false
		case anchor != nil:
			names = append(names, n.Name)
		}
	}
	return names, true
}

// anchor returns a reachable control plane host that is in the data, preferably one with SSH settings,
// and the newest lease renewal of all that are in the data.
func (s WorkerSearch) anchor(nodes []cluster.StoredNode) (host *rpc.Host, renewed time.Time) {
	cfg := s.Fleet.Config
	for _, n := range cfg.APIServers() {
		i := slices.IndexFunc(nodes, func(x cluster.StoredNode) bool { return discover.IsConfiguredAs(x, cfg, n) && !x.Renewed.IsZero() })
		if i < 0 {
			continue
		}
		if nodes[i].Renewed.After(renewed) {
			renewed = nodes[i].Renewed
		}
		if seen, _ := s.Facts.Host(n.Host); seen.Reached.OK && (host == nil || !host.IsRemote()) {
			host, _ = s.Fleet.Host(n.Host)
		}
	}
	return host, renewed
}

func (s WorkerSearch) isListed(n cluster.StoredNode) bool {
	_, isHost := s.Fleet.Config.Host(n.Name)
	return isHost || slices.ContainsFunc(s.Fleet.Config.Kubernetes.Nodes, func(o cluster.Node) bool { return o.NodeName() == n.Name })
}

// Drop closes all hosts, and counts them as skipped.
func (f *Workers) Drop(why error) {
	for _, h := range f.Hosts {
		_ = h.Close()
		f.Skipped, f.Why = append(f.Skipped, h.Name), cmp.Or(f.Why, why)
	}
	f.Hosts, f.Nodes = nil, nil
}

// Warnings returns one warning for all skipped workers, and one for all unlisted servers.
func (f *Workers) Warnings() (warnings []i18n.Text) {
	const shown = 5
	if len(f.unlistedServers) > 0 {
		warnings = append(warnings, i18n.Textf("The data names servers that this plan does not stop: %s. If they still belong to this cluster, stop them before you continue, or they will keep acting on the old data.",
			strings.Join(f.unlistedServers, ", ")))
	}
	if len(f.Skipped) == 0 {
		return warnings
	}
	names := strings.Join(f.Skipped[:min(len(f.Skipped), shown)], ", ")
	if len(f.Skipped) > shown {
		names += ", …"
	}
	return append(warnings, i18n.Textf("The plan leaves out %s (%s), whose running pods are not counted. After the recovery, run `systemctl restart %s` on each that belongs to this cluster. %s: %s",
		i18n.Plural(len(f.Skipped), "%d worker", "%d workers"), names, f.unit, f.Skipped[0], f.Why))
}
