package rules

import (
	"sort"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for API objects that are missing, stale or stuck.
const (
	EndpointsStale    Code = "kubernetes-endpoints-stale"
	PVCsLost          Code = "volume-claims-lost"
	EssentialsMissing Code = "kube-system-objects-missing"
	QuarantineLong    Code = "quarantine-not-lifted"
	NamespaceStuck    Code = "namespace-stuck-terminating"
)

// objectRules detects API objects that are missing, stale or stuck.
func objectRules() []rule {
	return []rule{
		{
			code: EndpointsStale, severity: Warning, needs: []Need{NeedObjects, NeedAPIServers},
			causes: []Code{APIDown, APIHangs, APINotReady, APIOverloaded},
			find:   findEndpointsStale, params: []string{"dead", "deadNames", "missing", "missingNames"},
			transient:  true,
			title:      "Service \"kubernetes\" does not match the running API servers",
			finding:    "The endpoints of the Service \"kubernetes\" do not match the ready API servers.{ {dead} {has|have} no ready API server ({deadNames}).}{ {missing} ready API {server is|servers are} missing ({missingNames}).} Some connections from pods fail.",
			repair:     "Wait a minute. If nothing changes, delete the key /registry/masterleases/ADDRESS of the API server that is gone, and check the one that is missing.",
			wrong:      "Deleting the Service \"kubernetes\": it comes back with the same list.",
			messages:   []string{"dial tcp 10.96.0.1:443: i/o timeout"},
			references: []string{"kubernetes/kubernetes#86812", "kubernetes/kops#9327", "lf-edge/eve#5927"},
		},
		{
			code: PVCsLost, severity: Critical, needs: []Need{NeedObjects},
			find: findObjectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.LostClaims }, i18n.Textf("lost PVC")), params: []string{"count", "names"},
			transient:  true,
			title:      "PersistentVolumeClaims have lost their volumes",
			finding:    "{count} {PersistentVolumeClaim is|PersistentVolumeClaims are} Lost: {names}. The PersistentVolume object is gone; the data may still be in the storage system.",
			repair:     "Find the volume in the storage system. Recreate its PersistentVolume with reclaim policy Retain, and with the PVC's name and UID in claimRef.",
			wrong:      "Deleting the PVC to get a new one: the new volume is empty.",
			messages:   []string{"Bound claim has lost its PersistentVolume. Data on the volume is lost!"},
			references: []string{"openshift/openshift-docs#33930"},
		},
		{
			code: EssentialsMissing, severity: Warning, needs: []Need{NeedObjects},
			find: findObjectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.Missing }, i18n.Textf("missing object")), params: []string{"count", "names"},
			transient: true,
			title:     "kubeadm's objects are missing from kube-system",
			finding:   "{count} {object|objects} that kubeadm created {is|are} missing: {names}. {count:It is|They are} not recreated automatically. Joins, upgrades or name resolution can fail without {count:it|them}.",
			repair:    "Bring them back from a backup (`salvor undelete KIND/NAME -n kube-system --source vault:newest`, or `--source FILE`), or create them again with `kubeadm init phase upload-config all`, `addon coredns` and `bootstrap-token`.",
			wrong:     "Restoring the whole cluster for a few objects.",
			messages:  []string{"configmaps \"kubeadm-config\" not found", "configmaps \"kubelet-config\" not found", "server misbehaving", "configmaps \"cluster-info\" not found"},
		},
		{
			code: QuarantineLong, severity: Warning, needs: []Need{NeedObjects},
			find: findObjectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.Quarantine }, i18n.Textf("not lifted")), params: []string{"count", "names"},
			transient: true,
			title:     "Quarantine not lifted",
			finding:   "{count} {wave|waves} of Salvor's quarantine {has|have} been in effect for over an hour: {names}.",
			repair:    "`salvor workloads quarantine show` shows what lifting each wave would do, and `salvor workloads quarantine lift WAVE` lifts it.",
			wrong:     "Deleting its policies by hand: its changes to role bindings, webhooks and pods are not undone.",
			messages:  []string{"held by Salvor since case"},
		},
		{
			code: NamespaceStuck, severity: Warning, needs: []Need{NeedObjects},
			causes: []Code{AggregatedAPIDown, ControllersDown},
			find:   findObjectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.Terminating }, i18n.Textf("terminating namespace")), params: []string{"count", "names"},
			transient: true,
			title:     "Namespace stuck in Terminating",
			finding:   "{count} {namespace has|namespaces have} been Terminating for minutes: {names}.",
			repair:    "Find what they wait for: an aggregated API that does not respond, or a finalizer whose controller is not running.",
			wrong:     "Removing the namespace's finalizers: its objects stay behind in etcd, hidden.",
			messages:  []string{"NamespaceDeletionDiscoveryFailure", "NamespaceContentRemaining", "NamespaceFinalizersRemaining"},
		},
	}
}

// hostObjects holds the objects that one host read from one API server.
type hostObjects struct {
	host string
	cluster.APIObjects
}

func objectsByHost(v view.Cluster) []hostObjects {
	out := make([]hostObjects, 0, len(v.Facts.Hosts))
	for _, h := range v.Facts.Hosts {
		if h.Reached.OK && h.Node.Objects.OK && !v.HasStrayServer(h.Name) {
			out = append(out, hostObjects{h.Name, h.Node.Objects.Value})
		}
	}
	return out
}

// findEndpointsStale compares the endpoints of the Service "kubernetes" with the API servers. An
// endpoint without a ready API server still receives its share of connections, and an API server
// without an endpoint receives none.
func findEndpointsStale(v view.Cluster) []occurrence {
	ready, hostByAddress := map[string]bool{}, map[string]string{}
	for _, a := range v.APIProbes(view.Direct) {
		address := urlHost(a.API.URL)
		hostByAddress[address] = a.Host
		ready[address] = ready[address] || view.Ready(a.API)
	}
	for _, o := range objectsByHost(v) {
		if !o.Endpoints.OK || len(hostByAddress) == 0 {
			continue
		}
		var dead []string
		var evidence []i18n.Text
		listed := map[string]bool{}
		for _, e := range o.Endpoints.Value {
			listed[e] = true
			host, ours := hostByAddress[e]
			switch {
			case ours && !ready[e]:
				dead = append(dead, e)
				evidence = append(evidence, i18n.Textf("%s lists %s; the API server there (%s) is not ready", o.URL, e, host))
			case !ours && allAPIServersProbed(v):
				dead = append(dead, e)
				evidence = append(evidence, i18n.Textf("%s lists %s, which is not an API server of this control plane", o.URL, e))
			}
		}
		var missing []string
		for a := range hostByAddress {
			if ready[a] && !listed[a] && !view.IsLoopback(a) {
				missing = append(missing, a)
			}
		}
		sort.Strings(missing)
		for _, a := range missing {
			evidence = append(evidence, i18n.Textf("%s does not list %s, where an API server is ready", o.URL, a))
		}
		if len(evidence) > 0 {
			return []occurrence{occurrenceOf("kubernetes", []any{len(dead), view.FirstFew(dead), len(missing), view.FirstFew(missing)}, evidence...)}
		}
	}
	return nil
}

// allAPIServersProbed reports whether every host was reached and every API server was probed. Only
// then is it certain that an unknown address is not one of them.
func allAPIServersProbed(v view.Cluster) bool {
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK {
			return false
		}
		for _, a := range h.Node.APIServers {
			if a.Layer == "" {
				return false
			}
		}
	}
	return true
}

// findObjectNames returns a detector for the list that selectNames picks, taken from the first API server
// that returned it. label precedes each name in the evidence.
func findObjectNames(selectNames func(cluster.APIObjects) cluster.Known[cluster.Names], label i18n.Text) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		for _, o := range objectsByHost(v) {
			n := selectNames(o.APIObjects)
			if !n.OK {
				continue
			}
			if n.Value.Count == 0 {
				return nil
			}
			s := occurrence{subject: "kubernetes", args: []any{n.Value.Count, view.FirstFew(n.Value.First)}}
			for _, name := range n.Value.First {
				s.evidence = append(s.evidence, i18n.Join([]i18n.Text{i18n.Verbatim(o.URL), label, i18n.Verbatim(name)}, ": "))
			}
			return []occurrence{s}
		}
		return nil
	}
}
