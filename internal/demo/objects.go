package demo

import (
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/salvor-project/salvor/internal/kube/typed"
)

// storedObject is one Kubernetes object in the demo: its key, and its value after any number of
// updates. Step 0 is its creation.
type storedObject struct {
	key   string
	value func(step int) ([]byte, error)
	lease leaseClass
	// churn is the relative frequency of updates. 0 means never.
	churn int
}

type leaseClass int

const (
	noLease leaseClass = iota
	eventLease
	masterLease
)

// kindShare is a kind of object and its share of all objects, in thousandths.
type kindShare struct {
	share int
	churn int
	lease leaseClass
	build func(w generator, i, step int) runtime.Object
}

// generator builds objects that refer to a common set of namespaces and nodes.
type generator struct {
	codec      *typed.Codec
	namespaces []string
	nodes      int
	created    time.Time
}

// newGenerator returns the generator for a cluster of n objects.
func newGenerator(codec *typed.Codec, n int) generator {
	w := generator{codec: codec, nodes: max(3, n/80), created: time.Date(2025, 6, 1, 8, 0, 0, 0, time.UTC)}
	w.namespaces = []string{"default", "kube-system", "kube-public", "kube-node-lease", demoNamespace}
	for i := len(w.namespaces); i < max(8, n/200); i++ {
		w.namespaces = append(w.namespaces, fmt.Sprintf("team-%02d", i))
	}
	return w
}

// demoNamespace is the namespace that the Writer writes to. Fill creates it.
const demoNamespace = "salvor-demo"

// shares returns the mix of kinds in a medium-sized cluster. As in real clusters, these kinds are
// updated far less often than node and controller leases.
func shares() []kindShare {
	return []kindShare{
		{270, 2, noLease, generator.pod},
		{170, 1, eventLease, generator.event},
		{120, 1, noLease, generator.replicaSet},
		{70, 1, noLease, generator.configMap},
		{80, 0, noLease, generator.secret},
		{50, 1, noLease, generator.deployment},
		{50, 1, noLease, generator.endpointSlice},
		{50, 0, noLease, generator.service},
		{40, 0, noLease, generator.serviceAccount},
		{20, 0, noLease, generator.role},
		{20, 0, noLease, generator.roleBinding},
		{10, 0, noLease, generator.clusterRole},
	}
}

// population returns n objects: first those that every cluster has, then the mix from shares, and
// then custom resources until there are n.
func population(codec *typed.Codec, n int) ([]storedObject, error) {
	w := newGenerator(codec, n)
	var all []storedObject
	add := func(count, churn int, lease leaseClass, make func(w generator, i, step int) runtime.Object) error {
		for i := range count {
			s, err := w.builtIn(i, churn, lease, make)
			if err != nil {
				return err
			}
			all = append(all, s)
		}
		return nil
	}
	// The first argument is the number of objects, and the second their churn.
	err := errors.Join(
		add(len(w.namespaces), 0, noLease, generator.namespace),
		add(1, 0, noLease, generator.apiService),
		add(1, 0, noLease, generator.adminRole),
		add(1, 0, noLease, generator.adminBinding),
		add(w.nodes, 2, noLease, generator.node),
		add(w.nodes, 60, noLease, generator.nodeLease),
		add(len(electionNames()), 120, noLease, generator.electionLease))
	if err != nil {
		return nil, err
	}
	all = append(all, w.masterLeases()...)
	rest := n - len(all)
	for _, k := range shares() {
		if err := add(rest*k.share/1000, k.churn, k.lease, k.build); err != nil {
			return nil, err
		}
	}
	for i := 0; len(all) < n; i++ {
		all = append(all, w.customResource(i))
	}
	return all, nil
}

// builtIn returns the i-th object of one of Kubernetes' own kinds, which build generates.
func (w generator) builtIn(i, churn int, lease leaseClass, build func(w generator, i, step int) runtime.Object) (storedObject, error) {
	key, err := w.codec.Key(build(w, i, 0))
	if err != nil {
		return storedObject{}, err
	}
	value := func(step int) ([]byte, error) { return w.codec.Encode(build(w, i, step)) }
	return storedObject{key: key, value: value, lease: lease, churn: churn}, nil
}

func (w generator) teamNamespace(i int) string {
	switch {
	case i%9 == 0:
		return "kube-system"
	case i%9 == 1:
		return "default"
	}
	teams := w.namespaces[5:] // after the system namespaces and demoNamespace
	return teams[i%len(teams)]
}

// objectMeta returns an object's metadata, including managed fields. step advances the generation and
// the modification time.
func (w generator) objectMeta(kind, namespace, name string, i, step int, manager, fields string) metav1.ObjectMeta {
	at := w.created.Add(time.Duration(i) * 97 * time.Second)
	changed := metav1.NewTime(at.Add(time.Duration(step) * 10 * time.Second))
	return metav1.ObjectMeta{
		Name: name, Namespace: namespace, UID: uid(kind, i), Generation: int64(step) + 1,
		CreationTimestamp: metav1.NewTime(at),
		Labels:            map[string]string{"app.kubernetes.io/name": "app-" + fmt.Sprint(i%200), "app.kubernetes.io/managed-by": "Helm"},
		ManagedFields: []metav1.ManagedFieldsEntry{{
			Manager: manager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1", Time: &changed,
			FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(fields),
		}},
	}
}

func uid(kind string, i int) types.UID {
	h := hash(kind)
	return types.UID(fmt.Sprintf("%08x-%04x-4%03x-a%03x-%012x", uint32(h), uint16(h>>32), h>>48&0xfff, i&0xfff, uint64(i)*2654435761&0xffffffffffff))
}

// hash is FNV-1a, so that every run generates the same objects.
func hash(s string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s))
	return h.Sum64()
}

// configText returns n bytes that resemble a configuration file and compress like one.
func configText(seed string, n int) string {
	var b strings.Builder
	for h := hash(seed); b.Len() < n; h = h*6364136223846793005 + 1442695040888963407 {
		fmt.Fprintf(&b, "setting.%x=%x\n", h>>52, h>>24&0xffffff)
	}
	return b.String()[:n]
}
