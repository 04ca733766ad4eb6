// Package inventory reads stored objects, of a living cluster or of a dead one, and keeps
// what tells who runs where, on which volumes, and who may do what. It judges nothing.
package inventory

import (
	"slices"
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

// Meta is what is kept of every object.
type Meta struct {
	edit.Ref
	UID      string
	Created  time.Time
	Deleting bool
	// Owners are their uids.
	Owners []string
}

// ID gives NAMESPACE/NAME.
func (m Meta) ID() string { return m.Namespace + "/" + m.Name }

// Whole is an object with all its fields.
type Whole struct {
	Meta
	Object edit.Object
}

// Mark is the label of objects that a quarantine has made or changed.
const Mark = "salvor-quarantine"

// Inventory is what a cluster has, in the order in which it was added.
type Inventory struct {
	All         []Meta
	Nodes       []Node
	Pods        []Pod
	Volumes     []Volume
	Claims      map[string]Claim // by ID
	Jobs        []Meta           // that have not ended
	CronJobs    []CronJob        // that are not suspended
	Autoscalers []Autoscaler
	Webhooks    []Webhooks
	Bindings    []Binding
	Leases      []Lease
	// Backends are the uids of the ready pods behind a service, by its ID; an address
	// that is no pod has an empty one.
	Backends map[string][]string
	// Attached are the nodes to which a volume is attached.
	Attached map[string][]string
	// Revisions are the newest of StatefulSets, by their uids.
	Revisions map[string]string
	// APIServers are the addresses of those that have announced themselves.
	APIServers []string
	// Marked are those with the label Mark, Backups those of Velero and of volume snapshots.
	Marked, Backups []Whole
	// Trust is where the cluster's CA is published, Tokens are the IDs of Secrets that hold
	// a service account's, and Kubeadm is its configuration and the kubelets'.
	Trust           []Published
	Tokens, Kubeadm []string
	// Unread counts by resource what is encrypted or cannot be decoded.
	Unread map[string]int

	writes map[edit.Ref]bool // roles
}

// New begins an inventory.
func New() *Inventory {
	return &Inventory{Claims: map[string]Claim{}, Backends: map[string][]string{}, Attached: map[string][]string{},
		Revisions: map[string]string{}, Unread: map[string]int{}, writes: map[edit.Ref]bool{}}
}

// Add takes a key of etcd with its value, which is not kept.
func (in *Inventory) Add(key string, value []byte) {
	at, ok := kube.Split(key)
	if at.Resource == "masterleases" {
		in.APIServers = append(in.APIServers, at.Name)
	}
	r, served := api.ByPath(at.Resource)
	if !ok || !served || r.Name == "events" {
		return
	}
	o, err := kube.Decode(key, value)
	if err != nil || o.Encoding == kube.Encrypted {
		in.Unread[r.Name]++
		return
	}
	m := Meta{edit.Ref{Group: r.Group, Resource: r.Name, Namespace: at.Namespace, Name: at.Name}, o.UID, o.Created, o.Deleting, o.Owners}
	in.All = append(in.All, m)
	if err := in.decode(m, value, o.Labels[Mark] != ""); err != nil {
		in.Unread[r.Name]++
	}
}

func (in *Inventory) decode(m Meta, value []byte, marked bool) error {
	backs := m.Group == "velero.io" || m.Group == "snapshot.storage.k8s.io"
	if !marked && !backs && !detailed(m.Resource) {
		return nil
	}
	obj, err := api.Decode(value, 0)
	if err != nil {
		return err
	}
	in.take(m, api.Current(obj))
	if !marked && !backs {
		return nil
	}
	whole, err := api.Map(obj)
	if backs {
		in.Backups = append(in.Backups, Whole{m, whole})
	} else {
		in.Marked = append(in.Marked, Whole{m, whole})
	}
	return err
}

func detailed(resource string) bool {
	switch resource {
	case "nodes", "pods", "persistentvolumes", "persistentvolumeclaims", "volumeattachments", "jobs", "cronjobs", "horizontalpodautoscalers", "leases", "configmaps", "secrets",
		"endpointslices", "statefulsets", "validatingwebhookconfigurations", "mutatingwebhookconfigurations", "roles", "clusterroles", "rolebindings", "clusterrolebindings":
		return true
	}
	return false
}

func (in *Inventory) take(m Meta, obj runtime.Object) {
	switch o := obj.(type) {
	case *corev1.Node:
		in.Nodes = append(in.Nodes, nodeOf(m, o))
	case *corev1.Pod:
		in.pod(m, o)
	case *corev1.ConfigMap:
		in.configMap(m, o.Data)
	case *corev1.Secret:
		if o.Type == corev1.SecretTypeServiceAccountToken {
			in.Tokens = append(in.Tokens, m.ID())
		}
	case *corev1.PersistentVolume:
		in.Volumes = append(in.Volumes, volumeOf(m, o))
	case *corev1.PersistentVolumeClaim:
		in.Claims[m.ID()] = Claim{m, o.Spec.VolumeName, string(o.Status.Phase)}
	case *storagev1.VolumeAttachment:
		name := value(o.Spec.Source.PersistentVolumeName)
		in.Attached[name] = append(in.Attached[name], o.Spec.NodeName)
	case *batchv1.Job:
		in.job(m, o)
	case *batchv1.CronJob:
		in.cronJob(m, o)
	case *autoscalingv2.HorizontalPodAutoscaler:
		in.Autoscalers = append(in.Autoscalers, autoscalerOf(m, o))
	case *appsv1.StatefulSet:
		in.Revisions[m.UID] = o.Status.UpdateRevision
	case *coordinationv1.Lease:
		in.Leases = append(in.Leases, Lease{m, value(o.Spec.HolderIdentity), value(o.Spec.RenewTime).Time})
	case *discoveryv1.EndpointSlice:
		in.backends(o)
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
		in.writes[m.Ref] = slices.ContainsFunc(o.Rules, writing)
	case *rbacv1.ClusterRole:
		in.writes[m.Ref] = slices.ContainsFunc(o.Rules, writing)
	case *rbacv1.RoleBinding:
		in.bind(m, o.RoleRef, o.Subjects, o.Annotations)
	case *rbacv1.ClusterRoleBinding:
		in.bind(m, o.RoleRef, o.Subjects, o.Annotations)
	}
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// Doomed gives, by uid, what Kubernetes would delete by itself: what is being deleted,
// lies in such a namespace, or is left without an owner.
func (in *Inventory) Doomed() map[string]bool {
	there, ending, doomed := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, m := range in.All {
		there[m.UID] = true
		if m.Resource == "namespaces" && m.Deleting {
			ending[m.Name] = true
		}
	}
	stays := func(uid string) bool { return there[uid] && !doomed[uid] }
	for more := true; more; {
		more = false
		for _, m := range in.All {
			if !doomed[m.UID] && (m.Deleting || ending[m.Namespace] || len(m.Owners) > 0 && !slices.ContainsFunc(m.Owners, stays)) {
				doomed[m.UID], more = true, true
			}
		}
	}
	return doomed
}
