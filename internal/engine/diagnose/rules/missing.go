package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ListUnjudged lists the facts that could not be read, with the checks that need them. Unreachable hosts
// are reported in Diagnosis.Unknown instead.
func ListUnjudged(v view.Cluster) []Unjudged {
	codes := map[Need][]Code{}
	var order []Need
	for _, r := range rulesFor(v) {
		for _, n := range r.needs {
			if codes[n] == nil {
				order = append(order, n)
			}
			codes[n] = append(codes[n], r.code)
		}
	}
	var out []Unjudged
	for _, n := range order {
		for _, m := range missingFacts(v, n) {
			u := newUnjudged(n, m.subject, m.why, codes[n])
			h, _ := v.Facts.Host(m.subject)
			u.Unavailable = isUnavailable(h.Node, n)
			out = append(out, u)
		}
	}
	if v.Facts.Config.Managed != nil {
		return out
	}
	return append(out, skippedFacts(v, codes)...)
}

// isUnavailable reports whether a host never provides the fact n.
func isUnavailable(node cluster.NodeFacts, n Need) bool {
	reasons := map[Need]cluster.Reason{
		NeedKernel:   node.Kernel.Reason,
		NeedPressure: node.Pressure.Value.CPU.Reason,
		NeedRuntime:  node.Kubernetes.Value.Runtime.Value.Answers.Reason,
	}
	return reasons[n] == cluster.ReasonUnavailable
}

func newUnjudged(fact Need, subject string, why i18n.Text, codes []Code) Unjudged {
	u := Unjudged{Fact: fact, Subject: subject, Why: why.String(), Codes: codes}
	if why.IsTranslatable() {
		u.WhyText = why
	}
	return u
}

// skippedFacts lists the facts that were left out on purpose.
func skippedFacts(v view.Cluster, codes map[Need][]Code) []Unjudged {
	var out []Unjudged
	for _, m := range v.Members {
		if why := m.Facts.Live.Value.HashSkipped; m.Facts.Live.OK && why != "" {
			out = append(out, Unjudged{Fact: NeedHash, Subject: m.Config.Name, Why: why, WhyText: m.Facts.Live.Value.HashSkippedText, Codes: codes[NeedHash], Skipped: true})
		}
	}
	if onlyEncryptedBackups(v) {
		why := i18n.Textf("the backups are encrypted and were not inspected; fetch one with `salvor vault get`")
		u := newUnjudged(NeedHazards, "vault", why, []Code{CRDDeleted, NamespaceDeleted})
		u.Skipped = true
		out = append(out, u)
	}
	return out
}

// missingFact is a subject for which a fact could not be read, and the reason.
type missingFact struct {
	subject string
	why     i18n.Text
}

// missingFacts returns the subjects for which the fact n could not be read. An unknown fact without a
// reason was never requested, and is left out.
func missingFacts(v view.Cluster, n Need) []missingFact {
	var out []missingFact
	for _, m := range v.Members {
		onlyServerRuns := m.Config.Embedded() && m.Facts.Live.Reason == cluster.ReasonRefused
		if !m.Reached || onlyServerRuns && (n == NeedLive || n == NeedHealth) {
			continue
		}
		if ok, why := memberFactKnown(m.Facts, n); !ok && !why.IsZero() {
			out = append(out, missingFact{m.Config.Name, why})
		}
	}
	if n == NeedVault {
		if v.VaultUnreadable() {
			out = append(out, missingFact{"vault", v.Facts.Backups.Explain()})
		} else if why := v.Facts.Identity.Explain(); !why.IsZero() {
			out = append(out, missingFact{"vault", why})
		} else if id := v.Facts.Identity.Value; id.Partial && id.Backup == "" {
			out = append(out, missingFact{"vault", i18n.Textf("a target did not respond")})
		}
		return out
	}
	if n == NeedOutside {
		for _, a := range v.Facts.Outside {
			if a.Layer == "" {
				out = append(out, missingFact{a.URL, a.Explain()})
			}
		}
		return out
	}
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK || n == NeedObjects && serverIsDown(v, h.Name) {
			continue
		}
		for _, why := range whyHostFactUnknown(v, h, n) {
			out = append(out, missingFact{h.Name, why})
		}
	}
	return out
}

func knownOrWhy[T any](k cluster.Known[T]) (bool, i18n.Text) { return k.OK, k.Explain() }

// memberFactKnown reports whether a member's fact n is known, and if not, why. A part of an unknown fact
// counts as known, so that the failure is reported only once.
func memberFactKnown(m cluster.MemberFacts, n Need) (bool, i18n.Text) {
	live, disk := m.Live.Value, m.Disk.Value
	switch n {
	case NeedProcess:
		return knownOrWhy(m.Process)
	case NeedDisk:
		return knownOrWhy(m.Disk)
	case NeedLive:
		return m.Live.OK || !m.Process.OK || !m.Process.Value.Running, m.Live.Explain() // a stopped member cannot respond
	case NeedSpace:
		if !m.Space.OK {
			return knownOrWhy(m.Space)
		}
		return knownOrWhy(m.WALSpace)
	case NeedMount:
		return knownOrWhy(m.Mount)
	case NeedStart:
		return knownOrWhy(m.Start)
	case NeedMetrics:
		return m.Metrics.OK || !m.Live.OK, m.Metrics.Explain()
	case NeedHazards:
		return knownOrWhy(m.Hazards)
	case NeedHealth:
		return m.Live.OK || len(m.Health) == 0 || slices.ContainsFunc(m.Health, func(h cluster.EtcdHealth) bool { return h.Health.OK }), whyHealthUnknown(m)
	case NeedCertificates:
		for _, c := range m.Certificates {
			if !c.OK {
				return knownOrWhy(c)
			}
		}
	}
	if disk.State == cluster.DirData && m.Disk.OK {
		switch n {
		case NeedLog:
			return knownOrWhy(disk.Log)
		case NeedDB:
			return disk.DB.OK || m.Live.OK || len(disk.Damage) > 0, disk.DB.Explain()
		}
	}
	if m.Live.OK {
		switch n {
		case NeedLinearizable:
			return knownOrWhy(live.Linearizable)
		case NeedMembers:
			return knownOrWhy(live.Members)
		case NeedAlarms:
			return knownOrWhy(live.Alarms)
		case NeedHash:
			wasNotNeeded := live.CommonHash.Why == "" // otherwise its own hash is at another revision than the others'
			return live.CommonHash.OK || live.HashKV.OK && wasNotNeeded, whyHashUnknown(live)
		}
	}
	return true, i18n.Text{}
}

// whyHashUnknown explains why a member's hashes are unknown.
func whyHashUnknown(live cluster.LiveMember) i18n.Text {
	own, common := live.HashKV.Explain(), live.CommonHash.Explain()
	if own.IsZero() || common.IsZero() {
		return view.FirstText(own, common)
	}
	return i18n.Join([]i18n.Text{own, common}, "; ")
}

// whyHealthUnknown explains why a member's first health endpoint gave no result.
func whyHealthUnknown(m cluster.MemberFacts) i18n.Text {
	if len(m.Health) == 0 {
		return i18n.Text{}
	}
	return view.Prefixed(m.Health[0].URL, m.Health[0].Health.Explain())
}

// whyHostFactUnknown returns the reasons why a host's fact n is unknown.
func whyHostFactUnknown(v view.Cluster, h cluster.HostFacts, n Need) []i18n.Text {
	var out []i18n.Text
	note := func(ok bool, why i18n.Text) {
		if !ok && !why.IsZero() {
			out = append(out, why)
		}
	}
	node, k := h.Node, h.Node.Kubernetes
	switch n {
	case NeedPressure:
		return whyPressureUnknown(v, h)
	case NeedClock:
		note(knownOrWhy(node.Clock))
	case NeedAddresses:
		note(knownOrWhy(node.Addresses))
	case NeedKernel:
		note(knownOrWhy(node.Kernel))
	case NeedKubernetes:
		note(knownOrWhy(k))
	case NeedFileSystems:
		for _, f := range node.FileSystems {
			note(knownOrWhy(f))
		}
	case NeedLogs:
		for _, l := range node.Logs {
			note(l.Signs.OK, view.Prefixed(l.Source, l.Signs.Explain()))
		}
	case NeedSnapshots:
		for _, s := range h.Snapshots {
			note(s.DB.OK || mayStayUnread(v, s), view.Prefixed(s.Path, s.DB.Explain()))
		}
	case NeedPlaces:
		for _, p := range node.Places {
			note(p.Files.OK, view.Prefixed(p.Path, p.Files.Explain()))
			note(p.Parts.OK || p.Parts.Why == "" || !p.Files.OK, view.Prefixed(p.Path, p.Parts.Explain()))
		}
	case NeedPods:
		note(knownOrWhy(node.Pods))
	case NeedRuns:
		note(knownOrWhy(node.Units))
		note(knownOrWhy(node.Containers))
	case NeedNeighbours:
		note(knownOrWhy(node.Neighbours))
		note(knownOrWhy(node.Hardware))
	case NeedObjects:
		note(knownOrWhy(node.Objects))
		for _, u := range objectReadFailures(node.Objects.Value) {
			note(false, u.Why)
		}
	case NeedHazards:
		noteSnapshotHazards(h, note)
	}
	if n == NeedAPIServers && v.Facts.Config.Managed != nil {
		for _, a := range node.APIServers {
			note(a.Ready.OK, view.FirstText(a.Ready.Explain(), a.Explain()))
		}
	}
	if k.OK && k.Value.Present {
		noteKubeFact(node, n, note)
	}
	return out
}

func noteSnapshotHazards(h cluster.HostFacts, note func(ok bool, why i18n.Text)) {
	for _, s := range h.Snapshots {
		if !s.DB.OK {
			continue
		}
		for _, why := range distinctReasons(s.Hazards.Explain(), s.Hazards.Value.Namespaces.Explain(), s.Hazards.Value.Definitions.Explain()) {
			note(false, view.Prefixed(s.Path, why))
		}
	}
}

// objectReadFailures returns the reasons why some of the objects could not be read from the API server.
func objectReadFailures(o cluster.APIObjects) []view.ReadFailure {
	var out []view.ReadFailure
	for _, u := range []view.ReadFailure{view.FailureOf(o.Nodes), view.FailureOf(o.Endpoints), view.FailureOf(o.LostClaims), view.FailureOf(o.Terminating), view.FailureOf(o.Unavailable), view.FailureOf(o.FailClosedWebhooks), view.FailureOf(o.WebhookNames),
		view.FailureOf(o.Pods), view.FailureOf(o.Leases), view.FailureOf(o.Missing), view.FailureOf(o.KubeadmForces), view.FailureOf(o.Quarantine), view.FailureOf(o.Namespaces), view.FailureOf(o.Definitions), view.FailureOf(o.System)} {
		if !u.Why.IsZero() {
			out = append(out, view.ReadFailure{Why: view.Prefixed(o.URL, u.Why), Reason: u.Reason})
		}
	}
	return out
}

// noteKubeFact calls note with the state of each part of the Kubernetes fact n of a host.
func noteKubeFact(node cluster.NodeFacts, n Need, note func(ok bool, why i18n.Text)) {
	k := node.Kubernetes
	switch n {
	case NeedSetup:
		note(knownOrWhy(node.Setup))
	case NeedManifests:
		note(knownOrWhy(k.Value.Manifests))
		note(knownOrWhy(k.Value.DisabledManifests))
		note(knownOrWhy(node.DisabledUnits))
	case NeedKubelet:
		note(knownOrWhy(k.Value.Kubelet))
		note(knownOrWhy(k.Value.Kubelet.Value.Answers))
	case NeedRuntime:
		note(knownOrWhy(k.Value.Runtime))
		note(knownOrWhy(k.Value.Runtime.Value.Answers))
	case NeedEncryption:
		note(knownOrWhy(k.Value.Encrypt))
	case NeedImages:
		note(knownOrWhy(k.Value.Images))
	case NeedKubeCerts:
		for _, c := range k.Value.Certs {
			note(c.Certificate.OK, view.Prefixed(c.Path, c.Certificate.Explain()))
		}
	case NeedIdentity:
		for _, f := range k.Value.Identity {
			note(f.Digest.OK, view.Prefixed(f.Path, f.Digest.Explain()))
		}
	case NeedAPIServers:
		for _, a := range node.APIServers {
			if a.Layer == "" {
				note(false, view.Prefixed(a.URL, a.Explain()))
			} else if !a.Ready.OK && a.Layer == cluster.LayerHTTP {
				note(false, view.Prefixed(a.URL, a.Ready.Explain()))
			}
		}
	}
}

// mayStayUnread reports whether a file is no backup, is packed, or is older than a snapshot that was read.
func mayStayUnread(v view.Cluster, s cluster.SnapshotFacts) bool {
	return s.Stray || s.Unfinished || s.Packed != "" || view.IsUnread(s) && v.NoNeedToRead(s)
}
