package diagnose

import "slices"

// lostFiles reports whether a host lacks a manifest, or a file that a manifest names.
func (v view) lostFiles(host string, fs []Finding) bool {
	return slices.ContainsFunc(fs, func(f Finding) bool {
		missing := slices.Contains([]Code{NodeReset, ManifestMissing, ManifestFiles}, f.Code)
		return missing && v.hostOf(f.Subject) == host && !slices.Contains(f.CausedBy, ManifestBroken)
	})
}

// repairableNode returns a kubeadm control plane node that has lost keys or manifests, if
// another node has all of its own.
func (v view) repairableNode(fs []Finding) (host string, ok bool) {
	hasSource := false
	for _, m := range v.members {
		if n, _ := v.facts.Config.Node(m.cfg.Host); !m.reached || m.cfg.Run.StaticPod == "" || n.APIServer.StaticPod == "" {
			continue
		}
		lost := v.lostFiles(m.cfg.Host, fs)
		if hasSource = hasSource || !lost; lost && host == "" {
			host = m.cfg.Host
		}
	}
	return host, host != "" && hasSource
}

// nextWithLostFiles makes the repair of a node's files the next command, because no plan can
// start its member without them. An open case comes first, and so does a lost quorum that can
// be recovered without the node.
func (v view) nextWithLostFiles(d Diagnosis, next string) string {
	host, ok := v.repairableNode(d.Findings)
	h, _ := v.facts.Host(host)
	recoverFirst := !v.quorumServing && len(h.ResetFiles()) > 0
	if !ok || recoverFirst || has(d.Findings, LeftDisabled) {
		return next
	}
	return "salvor nodes repair " + host
}
