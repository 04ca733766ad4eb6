package rules

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ClusterReplaced is the finding code for members that hold a different cluster than the expected one.
const ClusterReplaced Code = "etcd-cluster-replaced"

func replacedRules() []rule {
	return []rule{{
		code: ClusterReplaced, severity: Critical, needs: []Need{NeedLive, NeedHazards, NeedVault},
		find: findReplaced, params: []string{"members", "uid", "expected", "source", "accept"},
		title:   "The cluster was replaced by an empty or different one",
		finding: "The data on {members} is not this cluster's: its kube-system UID is {uid}, but {source} shows {expected}. This happens when etcd starts on empty data dirs. If you rebuilt the cluster on purpose, run `{accept}`.",
		repair:  "`salvor recover` stops the API servers and restores the real cluster. If the new cluster has been in use for a while, name the backup with `salvor restore SOURCE`. If one member still serves the real data, run `salvor restore survivor:MEMBER` instead. To keep the new cluster, run `salvor backup --new-cluster`, or without a vault `salvor setup init --new-cluster`.",
		wrong:   "Joining the other members to it because it is healthy.",
	}, {
		code: ManagedReplaced, severity: Critical, needs: []Need{NeedObjects, NeedVault},
		find: findManagedReplaced, params: []string{"uid", "expected", "source", "accept"},
		title:   "A managed cluster was replaced by a different one",
		finding: "The API of {subject} serves a different cluster: its kube-system UID is {uid}, but {source} shows {expected}. If you recreated it, restore its objects, then run `{accept}`.",
		repair:  "Check that the kubeconfig and any tunnel lead to the right cluster. If it was recreated, restore it with `salvor undelete --source vault:ID --all --mode replacement --kubeconfig FILE`, using the backup that the finding names. Then run `salvor backup --new-cluster`, or without a vault `salvor setup init --new-cluster`.",
		wrong:   "Accepting the new cluster before its objects are restored: backups of the empty cluster then count as good.",
	}}
}

func findManagedReplaced(v view.Cluster) (out []occurrence) {
	expected := v.Facts.ExpectedIdentity()
	// A target that is down may record that the new cluster was accepted after salvor.yaml was written.
	mayBeOutdated := expected.Partial && expected.Backup == ""
	if expected.KubeSystemUID == "" || mayBeOutdated {
		return nil
	}
	for _, h := range v.Facts.Hosts {
		if uid := h.Node.Objects.Value.System.Value; uid != "" && uid != expected.KubeSystemUID {
			out = append(out, occurrenceOf(h.Name, []any{uid, expected.KubeSystemUID, expected.Source(), v.Facts.Config.AcceptCommand()},
				i18n.Textf("%s has the kube-system UID %s", expected.Source(), expected.KubeSystemUID)))
		}
	}
	return out
}

func findReplaced(v view.Cluster) []occurrence {
	members, expected := v.Replaced(), v.Facts.ExpectedIdentity()
	if len(members) == 0 {
		return nil
	}
	found, source := "", expected.Source()
	evidence := []i18n.Text{i18n.Textf("%s has the kube-system UID %s", source, expected.KubeSystemUID)}
	if expected.KubeSystemUID == "" {
		source, evidence[0] = i18n.Textf("the age of the running pods"), i18n.Textf("all running pods are older than the kube-system namespace")
	}
	if v.Reinstalled() {
		evidence = append(evidence, i18n.Textf("no host has the CA that salvor.yaml records"))
	}
	for _, m := range members {
		uid, _ := view.DataUID(m)
		found = cmp.Or(found, uid)
		evidence = append(evidence, i18n.Textf("%s has the kube-system UID %q at revision %d", m.Config.Name, uid, m.Revision().Value))
	}
	foundUID := view.FirstText(i18n.Verbatim(found), i18n.Textf("missing"))
	expectedUID := view.FirstText(i18n.Verbatim(expected.KubeSystemUID), i18n.Textf("an earlier cluster"))
	return []occurrence{occurrenceOf("etcd", []any{view.Names(members), foundUID, expectedUID, source, v.Facts.Config.AcceptCommand()}, evidence...)}
}
