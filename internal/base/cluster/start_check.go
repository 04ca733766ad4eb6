package cluster

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Harm says how this start would damage the member's data or bypass it. It is zero if it would not.
func (n NextStart) Harm(member string) i18n.Text {
	switch {
	case len(n.Deletes) > 0:
		return i18n.Textf("every start of %s would remove its data with `%s`; see `salvor explain etcd-start-deletes-data`", member, n.Deletes[0])
	case n.Unmounted:
		return i18n.Textf("the static pod of %s has no mount for its --data-dir %s, so etcd would write inside the container; see `salvor explain static-pod-data-not-mounted`", member, n.DataDir)
	case n.WALUnmounted != "":
		return i18n.Textf("the static pod of %s has no mount for its --wal-dir %s, so etcd would write inside the container; see `salvor explain static-pod-data-not-mounted`", member, n.WALUnmounted)
	case n.UnexpectedDir != "":
		return i18n.Textf("%s would start with %s, which does not match salvor.yaml; see `salvor explain etcd-starts-on-other-data`", member, n.UnexpectedDir)
	case n.Server.Datastore == DatastoreExternal:
		return i18n.Textf("%s is set to use an external datastore instead of its embedded etcd; remove datastore-endpoint from its settings", member)
	}
	return i18n.Text{}
}

// Elsewhere reports whether this start would use other directories than the member's own.
func (n NextStart) Elsewhere() bool {
	return n.Unmounted || n.WALUnmounted != "" || n.UnexpectedDir != ""
}

// CheckStart returns an error if a member must not be started with the settings n. Every step that can
// start etcd passes this check, both when it is planned and when it runs.
func (c Config) CheckStart(member string, n NextStart) error {
	if harm := n.Harm(member); !harm.IsZero() {
		return i18n.Errorf("%s", harm)
	}
	if len(n.Forced) > 0 && len(c.Members) > 1 {
		return i18n.Errorf("at its next start, %s would remove all other members because of %s; see `salvor explain etcd-force-new-cluster-left`", member, n.Forced[0])
	}
	return nil
}

// RunsAstray reports whether a new etcd responds in the member's place, because its settings name another directory.
func (m MemberFacts) RunsAstray() bool {
	return m.Start.Value.Astray && m.Live.Reason == ReasonOtherEtcd
}
