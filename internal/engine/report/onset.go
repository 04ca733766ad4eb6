package report

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// hasDatedFacts reports whether the times in a case's facts can be compared with those of its journal.
func (t builder) hasDatedFacts() bool {
	return t.isIncident() && t.c.Facts != nil && t.c.Diagnosis != nil && !rules.Has(t.diagnosis.Findings, rules.ClockSkew)
}

// onset returns the first evidence of an outage, or the zero milestone. It is the last of the events that an
// outage follows: the last write, the expiry of a certificate, or the change that broke a node.
// If the cluster was idle or the record is incomplete, the outage began later.
func (t builder) onset() (last milestone) {
	if !t.hasDatedFacts() || !t.wasDown() {
		return last
	}
	change, _ := t.breakingChange()
	for _, m := range append(t.lastWrites(), t.certificateExpiry(), change) {
		if m.at.After(last.at) && m.at.Before(t.diagnosis.At) {
			last = m
		}
	}
	for _, b := range t.c.Facts.Backups.Value {
		if served := !b.Salvaged && !b.WithoutQuorum && !b.Foreign; served && t.hadNoQuorum() && !b.IsLogEnd() && b.Created.After(last.at) {
			return milestone{} // the cluster has worked since
		}
	}
	return last
}

// lastWrites returns the last write in each of the records that the facts have.
func (t builder) lastWrites() (all []milestone) {
	var recorded int64
	for _, h := range t.c.Facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && !w.At.IsZero() {
				all, recorded = append(all, milestone{w.At, MarkWarn, t.o.sayf("Last write that a witness recorded")}), max(recorded, w.Revision.Value)
			}
		}
	}
	if !t.hadNoQuorum() { // etcd goes on writing its log and its files
		return all
	}
	for _, b := range t.c.Facts.Backups.Value {
		if b.IsLogEnd() && !b.Foreign && !b.Superseded {
			all, recorded = append(all, milestone{b.Created, MarkWarn, t.o.sayf("End of the shipped log")}), max(recorded, b.Revision)
		}
	}
	return append(all, t.lastWriteToDisk(recorded))
}

// lastWriteToDisk returns the last write to the data dirs with the newest data, if that is above a revision.
// etcd changes its files whenever it starts, even empty ones, so only the data says which of them count.
func (t builder) lastWriteToDisk(above int64) (last milestone) {
	if t.diagnosis.Replaced() {
		return last
	}
	above = max(above, 1) // the revision of an empty etcd
	for _, c := range t.diagnosis.Candidates {
		if c.Stored() && c.Kind != selection.FromCopy && c.Integrity != selection.Unusable {
			above = max(above, c.Reached()-1)
		}
	}
	highest := above
	for _, m := range t.diagnosis.Members {
		facts, _ := t.c.Facts.Member(m.Name)
		disk := facts.Disk.Value
		revision := max(disk.DB.Value.Revision+disk.Log.Value.RevisionsBeyondDB, facts.Live.Value.Revision)
		if m.State == cluster.StateOtherCluster || m.State == cluster.StateLost || revision <= above || disk.Modified.IsZero() {
			continue
		}
		// Kubernetes renews its leases every few seconds, and a restart of etcd does not change them.
		at := earliest(disk.Modified, facts.Hazards.Value.Renewed)
		if revision > highest || revision == highest && at.Before(last.at) {
			last, highest = milestone{at, MarkWarn, t.o.sayf("Last write to a remaining data dir (%s)", m.Name)}, revision
		}
	}
	return last
}

// breakingChange returns the last change to the setup of a broken node, or the boot that applied it.
func (t builder) breakingChange() (last milestone, isBoot bool) {
	for _, x := range t.diagnosis.Outages {
		h, _ := t.c.Facts.Host(x.Host)
		for _, c := range x.Changes {
			m := milestone{c.At, MarkWarn, t.o.sayf("%s changed on %s", codeSpan(c.Name), x.Host)}
			if booted := h.Node.Clock.Value.Booted; !c.At.IsZero() && booted.After(c.At) {
				m = milestone{booted, MarkWarn, t.o.sayf("%s booted with a changed setup", x.Host)}
			}
			if m.at.After(last.at) {
				last, isBoot = m, m.at.After(c.At)
			}
		}
	}
	return last, isBoot
}

// certificateExpiry returns when a certificate expired, if that is the root cause.
func (t builder) certificateExpiry() milestone {
	const file, notAfter = 1, 3 // positions in the finding's arguments, which never change
	f, _ := t.rootCause()
	if !isExpiry(f.Code) || len(f.Text.Args) <= notAfter {
		return milestone{}
	}
	at, err := time.Parse(time.RFC3339, f.Text.Args[notAfter])
	if err != nil {
		return milestone{}
	}
	return milestone{at, MarkWarn, t.o.sayf("Certificate %s expired on %s", codeSpan(f.Text.Args[file]), f.Subject)}
}

func isExpiry(c rules.Code) bool { return strings.HasSuffix(string(c), "-expired") }

// exits returns the last exits of the members that are not running, oldest first.
func (t builder) exits() (all []milestone) {
	if !t.hasDatedFacts() {
		return nil
	}
	for _, m := range t.diagnosis.Members {
		host, _ := t.c.Facts.Host(m.Host)
		facts, _ := t.c.Facts.Member(m.Name)
		if m.State != cluster.StateServing && facts.Process.OK && !facts.Process.Value.Running {
			all = append(all, t.o.lastExit(host, m.Name))
		}
	}
	return inOrder(slices.DeleteFunc(all, func(m milestone) bool { return !m.at.Before(t.began()) }))
}

// lastExit returns the last exit of a member that systemd or the container runtime recorded.
func (o Options) lastExit(host cluster.HostFacts, member string) (last milestone) {
	for _, r := range slices.Concat(host.Node.Units.Value, host.Node.Containers.Value) {
		if end := r.Last.Value; r.Member == member && end.Ended.After(last.at) {
			last = milestone{end.Ended, MarkWarn, o.sayf("Last exit of member %s (exit code %d)", member, end.Exit)}
		}
	}
	return last
}

// downSince returns the time from which the cluster is known to have been down: the exit that left no
// quorum, or else the first observation.
func (t builder) downSince() time.Time {
	at := t.began()
	if exits, spare := t.exits(), (len(t.diagnosis.Members)-1)/2; t.hadNoQuorum() && len(exits) > spare {
		at = exits[spare].at
	}
	return latest(at, t.onset().at)
}

// maxEarlyEvidence is how many exits are shown.
const maxEarlyEvidence = 3

// earlyEvidence returns the dated traces of the failure, oldest first.
func (t builder) earlyEvidence() []milestone {
	if !t.hasDatedFacts() {
		return nil
	}
	all := t.exits()
	all = append(all[:min(len(all), maxEarlyEvidence)], t.onset())
	if expiry := t.certificateExpiry(); expiry.at.Before(t.began()) && expiry != t.onset() {
		all = append(all, expiry)
	}
	return inOrder(all)
}
