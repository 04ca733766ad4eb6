package recreate

import (
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Why is the reason that an object is skipped.
type Why string

// The reasons. Their values are stable, and each has the message "undelete.why.REASON".
const (
	// WhyEphemeral is for events, leases and endpoints, which are recreated automatically.
	WhyEphemeral Why = "passing"
	// WhyNode is for objects that belong to a node, whose kubelet creates them.
	WhyNode Why = "node"
	// WhyToken is for the token Secrets that Kubernetes up to 1.23 generates for each service account.
	WhyToken Why = "token"
	// WhyExpired is for expired bootstrap tokens, which the cluster would delete again.
	WhyExpired Why = "expired"
	// WhyUploadedKeys is for kubeadm's temporary copy of the CA keys. It expires only with the bootstrap
	// token that owns it.
	WhyUploadedKeys Why = "uploaded-keys"
	// WhyChild is for objects that their controller recreates.
	WhyChild Why = "child"
	// WhyAutomatic is for objects that the control plane creates in each namespace or for itself.
	WhyAutomatic Why = "made"
	// WhyFinished is for finished Jobs and pods, which would run again.
	WhyFinished Why = "finished"
	// WhyCanary is for the objects of the canary that Salvor creates and removes after a recovery.
	WhyCanary Why = "canary"
	// WhyUnreadable is for values that could not be decrypted or decoded.
	WhyUnreadable Why = "unreadable"
	// WhyVolumeGone is for a PVC whose volume is gone, so that it would get an empty one.
	WhyVolumeGone Why = "volume-gone"
	// WhyClaim is for a StatefulSet whose PVC cannot be created now, so that it would create an
	// empty one.
	WhyClaim Why = "claim"
	// WhySame is for objects that already exist unchanged.
	WhySame Why = "same"
	// WhyExists is for objects that already exist with different content.
	WhyExists Why = "exists"
	// WhyTerminating is for objects whose predecessor or namespace is still being deleted.
	WhyTerminating Why = "ending"
	// WhyNotServed is for a kind or version that the API server does not serve.
	WhyNotServed Why = "not-served"
	// WhyMissing is for objects that a workload needs, but that are neither in the cluster nor in the source.
	WhyMissing Why = "missing"
	// WhyRefused is for objects that the API server, a webhook or a quota rejects.
	WhyRefused Why = "refused"
	// WhyHeld is for objects that could harm the source, and cannot be paused.
	WhyHeld Why = "held"
	// WhyTarget is for objects of which another cluster has its own, such as its provider's settings.
	WhyTarget Why = "target"
	// WhyExcluded is for objects that an exclusion matches.
	WhyExcluded Why = "excluded"
	// WhyNoVolume is for a PVC whose PersistentVolume is not available in the target. Its disk may exist.
	WhyNoVolume Why = "no-volume"
	// WhyRebind is for a PVC that exists without its former volume, which it could be bound to again.
	WhyRebind Why = "rebind"
	// WhyOtherVolume is for a PVC that exists without its former volume, which is not available.
	WhyOtherVolume Why = "other-volume"
	// WhyInUse is for a PVC that cannot be rebound while a pod uses it.
	WhyInUse Why = "in-use"
	// WhyNoContent is for a VolumeSnapshot that has no content to bind to.
	WhyNoContent Why = "no-content"
	// WhySameDirectory is for the PVC of a copy whose new volume may be the source's directory.
	WhySameDirectory Why = "same-directory"
	// WhyImmutable is for an edit of a field that cannot be changed.
	WhyImmutable Why = "immutable"
)

// SkipReason returns why an object should not be recreated, based only on the object itself, or ""
// if it should be. If withChildren is true, objects that a controller creates are not skipped.
func SkipReason(o Object, withChildren bool) Why {
	switch {
	case o.Is("/Event", "events.k8s.io/Event", "coordination.k8s.io/Lease", "coordination.k8s.io/LeaseCandidate"),
		o.Is("certificates.k8s.io/CertificateSigningRequest", "certificates.k8s.io/PodCertificateRequest") && !o.Named,
		o.Is("storagemigration.k8s.io/StorageVersionMigration") && !o.Named,            // it would rewrite a whole resource again
		o.IsSnapshotContent() && o.Body["spec"] != nil && snapshotHandle(o.Body) == "", // it would take a new snapshot
		o.Custom() && !o.Named && isOwnedBy(o, "Pod"),
		o.Is("/Endpoints") && !isManualEndpoints(o.Body),
		o.Is("discovery.k8s.io/EndpointSlice") && len(owners(o.Body, o.Namespace)) > 0:
		return WhyEphemeral
	case o.Is("/Node", "storage.k8s.io/CSINode", "storage.k8s.io/VolumeAttachment", "storage.k8s.io/CSIStorageCapacity", "resource.k8s.io/ResourceSlice"),
		o.Is("/Pod") && edit.Get(o.Body, "metadata", "annotations", "kubernetes.io/config.mirror") != nil:
		return WhyNode
	case isAccountToken(o) && (accountOf(o) == "" || isGeneratedToken(o.Name, accountOf(o))):
		return WhyToken
	case expiredBootstrapToken(o):
		return WhyExpired
	case o.Is("/Secret") && o.Namespace == "kube-system" && o.Name == "kubeadm-certs" && !o.Named:
		return WhyUploadedKeys
	case o.Is("/ConfigMap") && o.Name == "kube-root-ca.crt", o.Is("networking.k8s.io/IPAddress"), isDefaultAccount(o) && isUnmodifiedAccount(o.Body),
		edit.Get(o.Body, "metadata", "labels", "kube-aggregator.kubernetes.io/automanaged") != nil, isGeneratedProfile(o.Ref),
		isTokenTracking(o) && !o.Named:
		return WhyAutomatic
	case o.Namespace == "kube-system" && (edit.Get(o.Body, "metadata", "labels", "salvor-canary") != nil || strings.HasPrefix(o.Name, "salvor-canary-")):
		return WhyCanary
	case !withChildren && !o.Named && isRecreatedByController(o):
		return WhyChild
	case !o.Named && isFinished(o):
		return WhyFinished
	}
	return ""
}

// isRecreatedByController reports whether a controller will recreate the object from its owner. Except for pods,
// objects owned by a custom resource do not count. They may hold data that the operator would
// generate differently, such as passwords.
func isRecreatedByController(o Object) bool {
	return slices.ContainsFunc(owners(o.Body, o.Namespace), func(w owner) bool {
		if o.Is("/PersistentVolumeClaim", "/Secret", "/ConfigMap", "/Service") { // no built-in controller recreates their content
			return w.controller && w.Kind == "Pod"
		}
		builtIn := slices.Contains([]string{"apps", "batch", ""}, w.Group)
		return w.controller && (builtIn || o.Is("/Pod"))
	})
}

// isTokenTracking reports whether o is the API server's record of when it began to track legacy tokens.
func isTokenTracking(o Object) bool {
	return o.Is("/ConfigMap") && o.Namespace == "kube-system" && o.Name == "kube-apiserver-legacy-service-account-token-tracking"
}

// isManualEndpoints reports whether Endpoints were written by a user, for a Service without a
// selector. Nothing recreates those.
func isManualEndpoints(endpoints map[string]any) bool {
	writers := edit.List(endpoints, "metadata", "managedFields")
	return len(writers) > 0 && len(edit.List(endpoints, "subsets")) > 0 &&
		!slices.ContainsFunc(writers, func(w any) bool { return isComponent(edit.Text(w, "manager")) })
}

// expiredBootstrapToken reports whether o is a kubeadm join token that has expired.
// kube-controller-manager deletes such tokens as soon as it sees them.
func expiredBootstrapToken(o Object) bool {
	if !o.Is("/Secret") || edit.Text(o.Body, "type") != "bootstrap.kubernetes.io/token" {
		return false
	}
	value, err := base64.StdEncoding.DecodeString(edit.Text(o.Body, "data", "expiration"))
	if err != nil {
		return false
	}
	expiration, err := time.Parse(time.RFC3339, string(value))
	return err == nil && expiration.Before(time.Now())
}

func isFinished(o Object) bool {
	if o.Is("/Pod") {
		phase := edit.Text(o.Body, "status", "phase")
		return phase == "Succeeded" || phase == "Failed"
	}
	return o.Is("batch/Job") && slices.ContainsFunc(edit.List(o.Body, "status", "conditions"), func(c any) bool {
		return edit.Text(c, "status") == "True" && (edit.Text(c, "type") == "Complete" || edit.Text(c, "type") == "Failed")
	})
}

func isDefaultAccount(o Object) bool { return o.Is("/ServiceAccount") && o.Name == "default" }

func isUnmodifiedAccount(account map[string]any) bool {
	return account["imagePullSecrets"] == nil && account["automountServiceAccountToken"] == nil &&
		edit.Get(account, "metadata", "labels") == nil && edit.Get(account, "metadata", "annotations") == nil
}

func isAccountToken(o Object) bool {
	return o.Is("/Secret") && edit.Text(o.Body, "type") == "kubernetes.io/service-account-token"
}

func accountOf(token Object) string {
	return edit.Text(token.Body, "metadata", "annotations", "kubernetes.io/service-account.name")
}

// isGeneratedToken reports whether the token controller chose a Secret's name (k8s.io/apiserver
// pkg/storage/names).
func isGeneratedToken(name, account string) bool {
	prefix := account + "-token-"
	random, found := strings.CutPrefix(name, prefix[:min(len(prefix), 58)])
	return found && len(random) == 5 && strings.Trim(random, "bcdfghjklmnpqrstvwxz2456789") == ""
}

// IsBootstrapped reports whether an object, such as a default role, was created by the API server at
// startup and has no other field manager.
func IsBootstrapped(body map[string]any) bool {
	writers := edit.List(body, "metadata", "managedFields")
	for _, w := range writers {
		if !bootstraps(edit.Text(w, "manager"), edit.Text(body, "kind")) {
			return false
		}
	}
	return len(writers) > 0
}

// ExplainWhy says why the object is not restored.
func (t Tried) ExplainWhy() i18n.Text {
	switch t.Why {
	case WhyEphemeral:
		return i18n.Textf("the components they describe recreate them")
	case WhyNode:
		return i18n.Textf("they belong to a node, whose kubelet recreates them")
	case WhyToken:
		return i18n.Textf("tokens of a deleted service account; create a new one with: kubectl create token")
	case WhyExpired:
		return i18n.Textf("expired bootstrap tokens; create a new one with: kubeadm token create")
	case WhyUploadedKeys:
		return i18n.Textf("a temporary copy of the CA keys; to join a control plane node, run: kubeadm init phase upload-certs --upload-certs")
	case WhyChild:
		return i18n.Textf("their controllers recreate them")
	case WhyAutomatic:
		return i18n.Textf("the control plane creates them automatically")
	case WhyFinished:
		return i18n.Textf("they had finished and would run again; specify one by name to restore it")
	case WhyCanary:
		return i18n.Textf("Salvor created them to test the cluster, and then deleted them")
	case WhyUnreadable:
		return i18n.Textf("their content cannot be read{: %[1]s}", t.ExplainDetail())
	case WhyVolumeGone:
		return i18n.Textf("the PersistentVolume{ %[1]s} was deleted or serves another PVC; if its disk still exists, restore pv/NAME first, or else specify the PVC by name to get a new, empty volume",
			t.ExplainDetail())
	case WhyClaim:
		return i18n.Textf("the PVC %s must be restored first, or an empty one would be created in its place", t.ExplainDetail())
	case WhySame:
		return i18n.Textf("they already exist and are identical")
	case WhyExists:
		return i18n.Textf("they already exist but differ; use --conflict merge or replace to change them")
	case WhyTerminating:
		return i18n.Textf("they{, or the namespace %[1]s,} are still being deleted; run this again when that has finished", t.ExplainDetail())
	case WhyNotServed:
		return i18n.Textf("this API server does not serve that kind or version{; in that group it serves %[1]s}", t.ExplainDetail())
	case WhyMissing:
		return i18n.Textf("%s cannot start without them, and they are neither in the cluster nor in the source", t.ExplainDetail())
	case WhyRefused:
		return i18n.Textf("the API server rejects them: %s", t.ExplainDetail())
	case WhyHeld:
		return i18n.Textf("held back, because the source may still use the volume or resource")
	case WhyTarget:
		return i18n.Textf("the target cluster keeps its own")
	case WhyExcluded:
		return i18n.Textf("you excluded them")
	case WhyNoVolume:
		return i18n.Textf("the PersistentVolume %s is not restored or serves another PVC; whether its disk exists is unknown", t.ExplainDetail())
	case WhyRebind:
		return i18n.Textf("it exists, but its former data is on the released volume %s; to bind it to that again, add --rebind",
			t.ExplainDetail())
	case WhyOtherVolume:
		return i18n.Textf("it exists, but not on its former volume %s, which is not available in this cluster", t.ExplainDetail())
	case WhyInUse:
		return i18n.Textf("it cannot be rebound: %s", t.ExplainDetail())
	case WhySameDirectory:
		return i18n.Textf("the StorageClass %[1]s names directories after PVCs, so a new volume may be the source's; use --map-storage-class, or if it is not, add --release storageclass/%[1]s", t.ExplainDetail())
	case WhyImmutable:
		return i18n.Textf("a field is immutable; to delete the object and create it again, add --allow-delete")
	case WhyNoContent:
		return i18n.Textf("their VolumeSnapshotContent is not available; if the snapshot still exists, restore the content by name first")
	}
	return i18n.Verbatim(string(t.Why))
}
