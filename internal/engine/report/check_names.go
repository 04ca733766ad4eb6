package report

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// checkName returns the display name of a check in a verdict.
func checkName(name string) i18n.Text {
	switch name {
	case "data-plane":
		return i18n.Textf("canary pods")
	case "applications":
		return i18n.Textf("application")
	case "velero":
		return i18n.Textf("volume data")
	case "links":
		return i18n.Textf("control plane")
	case "pod-links", "untested-dns", "untested-network":
		return i18n.Textf("pod network")
	case "controllers":
		return i18n.Textf("controllers")
	case "versions":
		return i18n.Textf("versions")
	case "newer-kubelets":
		return i18n.Textf("newer kubelets")
	case "hooks":
		return i18n.Textf("hook")
	case "release-node":
		return i18n.Textf("node released")
	case "replace-files", "readdress-files":
		return i18n.Textf("files written")
	case "finished":
		return i18n.Textf("all steps")
	case "deploy-agent":
		return i18n.Textf("agent deployed")
	case "undeploy-agent", "remove-agent":
		return i18n.Textf("agent removed")
	case "install-agent":
		return i18n.Textf("agent installed")
	case "start-agent":
		return i18n.Textf("agent running")
	case "edit-objects":
		return i18n.Textf("objects edited")
	case "await-field":
		return i18n.Textf("object ready")
	case "rebind-claims":
		return i18n.Textf("PVCs bound")
	case "await-workloads":
		return i18n.Textf("workloads ready")
	case "one-leader":
		return i18n.Textf("one leader")
	case "members":
		return i18n.Textf("members")
	case "cluster-id":
		return i18n.Textf("cluster ID")
	case "hash-equal":
		return i18n.Textf("member data match")
	case "alarms":
		return i18n.Textf("alarms")
	case "quota":
		return i18n.Textf("free quota")
	case "content":
		return i18n.Textf("content")
	case "source":
		return i18n.Textf("source")
	case "revision":
		return i18n.Textf("revision")
	case "canary":
		return i18n.Textf("canary write")
	case "next-start":
		return i18n.Textf("next start")
	case "old-watch":
		return i18n.Textf("old watches")
	case "put-files":
		return i18n.Textf("files in place")
	case "renew-certificates":
		return i18n.Textf("new certificates")
	case "await-certificates":
		return i18n.Textf("served certificates")
	case "make-listed-objects", "make-objects":
		return i18n.Textf("objects restored")
	case "api-ready":
		return i18n.Textf("API servers")
	case "api-identity":
		return i18n.Textf("kube-system")
	case "api-objects":
		return i18n.Textf("objects")
	case "api-token":
		return i18n.Textf("old tokens")
	case "api-watch":
		return i18n.Textf("old API watches")
	case "nodes":
		return i18n.Textf("nodes")
	case "endpoints":
		return i18n.Textf("API endpoints")
	case "load-balancer":
		return i18n.Textf("load balancer")
	}
	return i18n.Verbatim(name)
}
