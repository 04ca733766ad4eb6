package recreate

import (
	"encoding/base64"
	"slices"
	"strings"
	"time"
)

// Why is a reason for which an object is left alone.
type Why string

// The reasons; they are stable, and each has its sentence ("undelete.why.REASON").
const (
	// WhyPassing: events, leases and endpoints are made by who they are about.
	WhyPassing Why = "passing"
	// WhyNode: it belongs to a machine, whose kubelet makes it.
	WhyNode Why = "node"
	// WhyToken: a service account's token is signed for an account that is gone.
	WhyToken Why = "token"
	// WhyExpired: a bootstrap token has expired, and the cluster would delete it again.
	WhyExpired Why = "expired"
	// WhyChild: its controller makes it.
	WhyChild Why = "child"
	// WhyMade: the control plane makes it in every namespace, or for itself.
	WhyMade Why = "made"
	// WhyFinished: a job or a pod that has ended would run once more.
	WhyFinished Why = "finished"
	// WhyCanary: Salvor made it to try the cluster after a recovery, and took it away again.
	WhyCanary Why = "canary"
	// WhyUnreadable: its value could not be opened.
	WhyUnreadable Why = "unreadable"
	// WhyVolumeGone: the claim's volume is gone, and a new one would be empty.
	WhyVolumeGone Why = "volume-gone"
	// WhyClaim: its claim cannot be made now, and it would make an empty one.
	WhyClaim Why = "claim"
	// WhySame: it is there as it was.
	WhySame Why = "same"
	// WhyExists: one of that name is there, and differs.
	WhyExists Why = "exists"
	// WhyEnding: one of that name is still being deleted.
	WhyEnding Why = "ending"
	// WhyNotServed: this API server does not know that kind, or not that version of it.
	WhyNotServed Why = "not-served"
	// WhyRefused: the API server refuses it, or a webhook, or a quota.
	WhyRefused Why = "refused"
)

// Left tells why an object is not to be made again, by what it is; empty when it is.
// withChildren takes those that a controller makes, too.
func Left(o Object, withChildren bool) Why {
	switch {
	case o.is("/Event", "events.k8s.io/Event", "coordination.k8s.io/Lease"), o.is("/Endpoints") && !byHand(o.Body),
		o.is("discovery.k8s.io/EndpointSlice") && len(owners(o.Body, o.Namespace)) > 0:
		return WhyPassing
	case o.is("/Node", "storage.k8s.io/CSINode", "storage.k8s.io/VolumeAttachment", "storage.k8s.io/CSIStorageCapacity", "resource.k8s.io/ResourceSlice"),
		o.is("/Pod") && field(o.Body, "metadata", "annotations", "kubernetes.io/config.mirror") != nil:
		return WhyNode
	case o.is("/Secret") && text(o.Body, "type") == "kubernetes.io/service-account-token":
		return WhyToken
	case expiredBootstrapToken(o):
		return WhyExpired
	case o.is("/ConfigMap") && o.Name == "kube-root-ca.crt", o.is("networking.k8s.io/IPAddress"), givenAccount(o) && plain(o.Body),
		field(o.Body, "metadata", "labels", "kube-aggregator.kubernetes.io/automanaged") != nil:
		return WhyMade
	case o.Namespace == "kube-system" && (field(o.Body, "metadata", "labels", "salvor-canary") != nil || strings.HasPrefix(o.Name, "salvor-canary-")):
		return WhyCanary
	case !withChildren && !o.Named && controlled(o):
		return WhyChild
	case !o.Named && ended(o):
		return WhyFinished
	}
	return ""
}

// controlled tells what one of Kubernetes' own controllers makes again from its owner.
// What an operator has made for a custom resource is brought back: it may hold what the
// operator would make up anew, such as passwords.
func controlled(o Object) bool {
	return slices.ContainsFunc(owners(o.Body, o.Namespace), func(w owner) bool {
		builtIn := slices.Contains([]string{"apps", "batch", ""}, w.Group)
		return w.controller && (builtIn || o.is("/Pod"))
	})
}

// byHand tells endpoints that people have written, for a service without a selector:
// nobody makes those again.
func byHand(endpoints map[string]any) bool {
	writers := list(endpoints, "metadata", "managedFields")
	return len(writers) > 0 && len(list(endpoints, "subsets")) > 0 &&
		!slices.ContainsFunc(writers, func(w any) bool { return strings.HasPrefix(text(w, "manager"), "kube-") })
}

// expiredBootstrapToken reports whether o is a kubeadm join token that has expired.
// kube-controller-manager deletes such tokens as soon as it sees them.
func expiredBootstrapToken(o Object) bool {
	if !o.is("/Secret") || text(o.Body, "type") != "bootstrap.kubernetes.io/token" {
		return false
	}
	value, err := base64.StdEncoding.DecodeString(text(o.Body, "data", "expiration"))
	if err != nil {
		return false
	}
	expiration, err := time.Parse(time.RFC3339, string(value))
	return err == nil && expiration.Before(time.Now())
}

func ended(o Object) bool {
	if o.is("/Pod") {
		phase := text(o.Body, "status", "phase")
		return phase == "Succeeded" || phase == "Failed"
	}
	return o.is("batch/Job") && slices.ContainsFunc(list(o.Body, "status", "conditions"), func(c any) bool {
		return text(c, "status") == "True" && (text(c, "type") == "Complete" || text(c, "type") == "Failed")
	})
}

// givenAccount tells the account that every namespace gets by itself.
func givenAccount(o Object) bool { return o.is("/ServiceAccount") && o.Name == "default" }

// plain tells an account to which nobody has added anything.
func plain(account map[string]any) bool {
	return account["imagePullSecrets"] == nil && field(account, "metadata", "labels") == nil && field(account, "metadata", "annotations") == nil
}
