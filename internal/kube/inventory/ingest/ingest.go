// Package ingest decodes stored objects and adds them to an inventory. It links every Kubernetes API
// version, which the code that only reads an inventory does not need.
package ingest

import (
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Add adds the object stored under an etcd key to an inventory. value is not retained.
func Add(in *inventory.Inventory, key string, value []byte) {
	if prefix, ok := strings.CutSuffix(key, "/namespaces/kube-system"); ok && mayBeNamespace(key, value) {
		in.Prefixes = append(in.Prefixes, prefix)
	}
	place, ok := kube.Split(key)
	if place.Resource == "masterleases" {
		in.APIServers = append(in.APIServers, place.Name)
	}
	r, served := kube.ResourceAt(place.Resource)
	if !ok || !served || r.Name == "events" {
		return
	}
	o, err := kube.Decode(key, value)
	if err != nil || o.Encoding == kube.Encrypted {
		in.Unread[r.Name]++
		if err == nil {
			in.Encrypted[r.Name] = true
		}
		in.AddUnreadable(inventory.ObjectName{Group: r.Group, Kind: r.Kind, Namespace: place.Namespace, Name: place.Name})
		return
	}
	for _, owner := range o.OwnerRefs {
		group, _ := kube.SplitAPIVersion(owner.APIVersion)
		in.AddOwner(string(owner.UID), inventory.ObjectName{Group: group, Kind: owner.Kind, Namespace: place.Namespace, Name: owner.Name})
	}
	m := inventory.Meta{Ref: edit.Ref{Group: r.Group, Resource: r.Name, Namespace: place.Namespace, Name: place.Name}, UID: o.UID, Created: o.Created, Deleting: o.Deleting, Owners: o.Owners}
	in.All = append(in.All, m)
	addDeployAccount(in, m, value)
	if err := addContent(in, m, value, o.Labels[inventory.QuarantineLabel] != ""); err != nil {
		in.Unread[r.Name]++
	}
}

// mayBeNamespace reports false for another object whose key only ends like that of a Namespace.
func mayBeNamespace(key string, value []byte) bool {
	o, err := kube.Decode(key, value)
	return err != nil || o.Kind == "" || o.Group == "" && o.Kind == "Namespace"
}

// addContent adds the content of an object, if the inventory needs it. marked means that it has QuarantineLabel.
func addContent(in *inventory.Inventory, m inventory.Meta, value []byte, marked bool) error {
	isBackup := m.Group == "velero.io" || m.Group == "snapshot.storage.k8s.io"
	if !marked && !isBackup && !needsContent(m.Resource) {
		return nil
	}
	obj, err := api.Decode(value, 0)
	if err != nil {
		return err
	}
	addTyped(in, m, api.ToPreferredVersion(obj))
	if !marked && !isBackup {
		return nil
	}
	whole, err := api.Map(obj)
	if isBackup {
		in.Backups = append(in.Backups, inventory.FullObject{Meta: m, Object: whole})
	} else {
		in.Marked = append(in.Marked, inventory.FullObject{Meta: m, Object: whole})
	}
	return err
}

// needsContent reports whether the inventory reads more than the metadata of this resource's objects.
func needsContent(resource string) bool {
	switch resource {
	case "nodes", "pods", "persistentvolumes", "persistentvolumeclaims", "volumeattachments", "jobs", "cronjobs", "horizontalpodautoscalers", "leases", "configmaps", "secrets",
		"endpointslices", "statefulsets", "validatingwebhookconfigurations", "mutatingwebhookconfigurations", "roles", "clusterroles", "rolebindings", "clusterrolebindings":
		return true
	}
	return false
}

func addTyped(in *inventory.Inventory, m inventory.Meta, obj runtime.Object) {
	switch o := obj.(type) {
	case *corev1.Node:
		in.Nodes = append(in.Nodes, nodeOf(m, o))
	case *corev1.Pod:
		addPod(in, m, o)
	case *corev1.ConfigMap:
		addConfigMap(in, m, o.Data)
	case *corev1.Secret:
		if o.Type == corev1.SecretTypeServiceAccountToken {
			in.Tokens = append(in.Tokens, m.ID())
		}
	case *corev1.PersistentVolume:
		in.Volumes = append(in.Volumes, volumeOf(m, o))
	case *corev1.PersistentVolumeClaim:
		in.Claims[m.ID()] = inventory.Claim{Meta: m, Volume: o.Spec.VolumeName, Phase: string(o.Status.Phase)}
	case *storagev1.VolumeAttachment:
		name := valueOrZero(o.Spec.Source.PersistentVolumeName)
		in.Attached[name] = append(in.Attached[name], o.Spec.NodeName)
	case *batchv1.Job:
		addJob(in, m, o)
	case *batchv1.CronJob:
		addCronJob(in, m, o)
	case *autoscalingv2.HorizontalPodAutoscaler:
		in.Autoscalers = append(in.Autoscalers, autoscalerOf(m, o))
	case *appsv1.StatefulSet:
		in.Revisions[m.UID] = o.Status.UpdateRevision
	case *coordinationv1.Lease:
		in.Leases = append(in.Leases, inventory.Lease{Meta: m, Holder: valueOrZero(o.Spec.HolderIdentity), Renewed: valueOrZero(o.Spec.RenewTime).Time})
	case *discoveryv1.EndpointSlice:
		addBackends(in, o)
	case *admissionv1.ValidatingWebhookConfiguration:
		w := inventory.Webhooks{Meta: m}
		for _, h := range o.Webhooks {
			addHook(&w, h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds)
		}
		in.Webhooks = append(in.Webhooks, w)
	case *admissionv1.MutatingWebhookConfiguration:
		w := inventory.Webhooks{Meta: m}
		for _, h := range o.Webhooks {
			addHook(&w, h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds)
		}
		in.Webhooks = append(in.Webhooks, w)
	case *rbacv1.Role:
		addRole(in, m, o.Rules)
	case *rbacv1.ClusterRole:
		addRole(in, m, o.Rules)
	case *rbacv1.RoleBinding:
		addBinding(in, m, o.RoleRef, o.Subjects, o.Annotations)
	case *rbacv1.ClusterRoleBinding:
		addBinding(in, m, o.RoleRef, o.Subjects, o.Annotations)
	}
}

func valueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
