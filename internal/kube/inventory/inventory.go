// Package inventory summarizes the stored objects of a cluster, whether or not it is running: what
// runs where, on which volumes, and with which permissions. It does not evaluate them.
package inventory

import (
	"strings"
	"time"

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
)

// Meta is the metadata that is kept for every object.
type Meta struct {
	edit.Ref
	UID      string
	Created  time.Time
	Deleting bool
	// Owners holds the UIDs of the object's owners.
	Owners []string
}

// ID returns NAMESPACE/NAME.
func (m Meta) ID() string { return m.Namespace + "/" + m.Name }

// FullObject is an object with all its fields.
type FullObject struct {
	Meta
	Object edit.Object
}

// QuarantineLabel is the label on objects that a quarantine created or changed.
const QuarantineLabel = "salvor-quarantine"

// Inventory holds a cluster's objects, in the order in which they were added.
type Inventory struct {
	All         []Meta
	Nodes       []Node
	Pods        []Pod
	Volumes     []Volume
	Claims      map[string]Claim // by ID
	Jobs        []Meta           // only unfinished ones
	CronJobs    []CronJob        // only those that are not suspended
	Autoscalers []Autoscaler
	Webhooks    []Webhooks
	Bindings    []Binding
	Leases      []Lease
	// Backends maps a Service ID to the UIDs of its ready Pods. An endpoint that is not a Pod has an
	// empty UID.
	Backends map[string][]string
	// Attached maps a volume name to the nodes that it is attached to.
	Attached map[string][]string
	// Revisions maps a StatefulSet's UID to its update revision.
	Revisions map[string]string
	// APIServers lists the addresses of the API servers that have a master lease.
	APIServers []string
	// Marked holds the objects with QuarantineLabel, and Backups the Velero and volume snapshot objects.
	Marked, Backups []FullObject
	// CAConfigMaps lists the ConfigMaps that publish the cluster's CA. Tokens holds the IDs of service
	// account token Secrets.
	CAConfigMaps []CAConfigMap
	Tokens       []string
	// KubeadmConfig and KubeletConfig are the configurations that kubeadm has stored, as YAML.
	KubeadmConfig, KubeletConfig string
	// DeployAccounts holds the IDs of the service accounts that Flux or kapp-controller is told to deploy as.
	DeployAccounts []string
	// Prefixes has the --etcd-prefix of each cluster with a kube-system namespace. Only /registry is read.
	Prefixes []string
	// Unread counts the objects that are encrypted or cannot be decoded, by resource.
	Unread map[string]int
	// Encrypted has the resources of which an object is encrypted.
	Encrypted map[string]bool

	roleAllowsWrites map[edit.Ref]bool // whether each role allows writes
	roleImpersonates map[edit.Ref]Impersonation
	// An unreadable object has no known UID, so an owner is looked up among them by name.
	unreadable map[objectName]bool
	owners     map[string]objectName // by UID; the namespace is that of a dependent
}

// New returns an empty Inventory.
func New() *Inventory {
	return &Inventory{Claims: map[string]Claim{}, Backends: map[string][]string{}, Attached: map[string][]string{},
		Revisions: map[string]string{}, Unread: map[string]int{}, Encrypted: map[string]bool{}, roleAllowsWrites: map[edit.Ref]bool{},
		unreadable: map[objectName]bool{}, owners: map[string]objectName{}, roleImpersonates: map[edit.Ref]Impersonation{}}
}

// Add adds the object stored under an etcd key. value is not retained.
func (in *Inventory) Add(key string, value []byte) {
	if prefix, ok := strings.CutSuffix(key, "/namespaces/kube-system"); ok && mayBeNamespace(key, value) {
		in.Prefixes = append(in.Prefixes, prefix)
	}
	place, ok := kube.Split(key)
	if place.Resource == "masterleases" {
		in.APIServers = append(in.APIServers, place.Name)
	}
	r, served := api.ByPath(place.Resource)
	if !ok || !served || r.Name == "events" {
		return
	}
	o, err := kube.Decode(key, value)
	if err != nil || o.Encoding == kube.Encrypted {
		in.Unread[r.Name]++
		if err == nil {
			in.Encrypted[r.Name] = true
		}
		in.unreadable[objectName{r.Group, r.Kind, place.Namespace, place.Name}] = true
		return
	}
	for _, owner := range o.OwnerRefs {
		group, _ := kube.SplitAPIVersion(owner.APIVersion)
		in.owners[string(owner.UID)] = objectName{group, owner.Kind, place.Namespace, owner.Name}
	}
	m := Meta{edit.Ref{Group: r.Group, Resource: r.Name, Namespace: place.Namespace, Name: place.Name}, o.UID, o.Created, o.Deleting, o.Owners}
	in.All = append(in.All, m)
	in.addDeployAccount(m, value)
	if err := in.addContent(m, value, o.Labels[QuarantineLabel] != ""); err != nil {
		in.Unread[r.Name]++
	}
}

// mayBeNamespace reports false for another object whose key only ends like that of a Namespace.
func mayBeNamespace(key string, value []byte) bool {
	o, err := kube.Decode(key, value)
	return err != nil || o.Kind == "" || o.Group == "" && o.Kind == "Namespace"
}

// addContent adds the content of an object, if the inventory needs it. marked means that it has QuarantineLabel.
func (in *Inventory) addContent(m Meta, value []byte, marked bool) error {
	isBackup := m.Group == "velero.io" || m.Group == "snapshot.storage.k8s.io"
	if !marked && !isBackup && !needsContent(m.Resource) {
		return nil
	}
	obj, err := api.Decode(value, 0)
	if err != nil {
		return err
	}
	in.addTyped(m, api.ToPreferredVersion(obj))
	if !marked && !isBackup {
		return nil
	}
	whole, err := api.Map(obj)
	if isBackup {
		in.Backups = append(in.Backups, FullObject{m, whole})
	} else {
		in.Marked = append(in.Marked, FullObject{m, whole})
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

func (in *Inventory) addTyped(m Meta, obj runtime.Object) {
	switch o := obj.(type) {
	case *corev1.Node:
		in.Nodes = append(in.Nodes, nodeOf(m, o))
	case *corev1.Pod:
		in.addPod(m, o)
	case *corev1.ConfigMap:
		in.addConfigMap(m, o.Data)
	case *corev1.Secret:
		if o.Type == corev1.SecretTypeServiceAccountToken {
			in.Tokens = append(in.Tokens, m.ID())
		}
	case *corev1.PersistentVolume:
		in.Volumes = append(in.Volumes, volumeOf(m, o))
	case *corev1.PersistentVolumeClaim:
		in.Claims[m.ID()] = Claim{m, o.Spec.VolumeName, string(o.Status.Phase)}
	case *storagev1.VolumeAttachment:
		name := valueOrZero(o.Spec.Source.PersistentVolumeName)
		in.Attached[name] = append(in.Attached[name], o.Spec.NodeName)
	case *batchv1.Job:
		in.addJob(m, o)
	case *batchv1.CronJob:
		in.addCronJob(m, o)
	case *autoscalingv2.HorizontalPodAutoscaler:
		in.Autoscalers = append(in.Autoscalers, autoscalerOf(m, o))
	case *appsv1.StatefulSet:
		in.Revisions[m.UID] = o.Status.UpdateRevision
	case *coordinationv1.Lease:
		in.Leases = append(in.Leases, Lease{m, valueOrZero(o.Spec.HolderIdentity), valueOrZero(o.Spec.RenewTime).Time})
	case *discoveryv1.EndpointSlice:
		in.addBackends(o)
	case *admissionv1.ValidatingWebhookConfiguration:
		w := Webhooks{Meta: m}
		for _, h := range o.Webhooks {
			w.add(h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds)
		}
		in.Webhooks = append(in.Webhooks, w)
	case *admissionv1.MutatingWebhookConfiguration:
		w := Webhooks{Meta: m}
		for _, h := range o.Webhooks {
			w.add(h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds)
		}
		in.Webhooks = append(in.Webhooks, w)
	case *rbacv1.Role:
		in.addRole(m, o.Rules)
	case *rbacv1.ClusterRole:
		in.addRole(m, o.Rules)
	case *rbacv1.RoleBinding:
		in.addBinding(m, o.RoleRef, o.Subjects, o.Annotations)
	case *rbacv1.ClusterRoleBinding:
		in.addBinding(m, o.RoleRef, o.Subjects, o.Annotations)
	}
}

func valueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
