package objectstest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Renewed returns the last renewal of the node's Lease, which is the estimated time of the data.
func Renewed() time.Time { return time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC) }

const encryptionConfig = `kind: EncryptionConfiguration
apiVersion: apiserver.config.k8s.io/v1
resources:
- resources: [secrets]
  providers:
  - aescbc: {keys: [{name: key1, secret: c2l4dGVlbiBieXRlcyBsbw==}]}
  - identity: {}
`

// secretKey is the key in encryptionConfig.
const secretKey = "sixteen bytes lo"

func about(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID("uid-" + name),
		CreationTimestamp: metav1.NewTime(Renewed().Add(-24 * time.Hour)), Labels: map[string]string{"app": "web"}}
}

func (w *World) fill() {
	w.Helper()
	replicas := int32(1)
	pod := corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "web", Image: "nginx:1"}}}
	owned := about("shop", "web-1")
	owned.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-r", UID: "uid-web-r", Controller: new(true)}}
	renewed, holder := metav1.NewMicroTime(Renewed()), "n1"
	for _, o := range []runtime.Object{
		&corev1.Namespace{ObjectMeta: about("", "kube-system")}, &corev1.Namespace{ObjectMeta: about("", "shop")},
		&corev1.Node{ObjectMeta: about("", "n1")},
		&appsv1.Deployment{ObjectMeta: about("shop", "web"), Spec: appsv1.DeploymentSpec{Replicas: &replicas, Template: corev1.PodTemplateSpec{Spec: pod}}},
		&corev1.Pod{ObjectMeta: owned, Spec: pod, Status: corev1.PodStatus{Phase: corev1.PodRunning}},
		&corev1.Pod{ObjectMeta: about("shop", "gone"), Spec: pod, Status: corev1.PodStatus{Phase: corev1.PodPending}},
		&corev1.Service{ObjectMeta: about("shop", "web"), Spec: corev1.ServiceSpec{ClusterIP: "10.0.0.7", Ports: []corev1.ServicePort{{Port: 80}}}},
		&corev1.ConfigMap{ObjectMeta: about("shop", "settings"), Data: map[string]string{"mode": "old"}},
		&corev1.Secret{ObjectMeta: about("shop", "plain"), Data: map[string][]byte{"a": []byte("b")}},
		&rbacv1.ClusterRole{ObjectMeta: about("", "system:view:all")},
		&coordinationv1.Lease{ObjectMeta: about("kube-node-lease", "n1"), Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder, RenewTime: &renewed}},
	} {
		w.Put(o)
	}
	w.put("/registry/ranges/serviceips", "k8s\x00")
	w.put(kube.MasterLeaseKey("10.0.0.1"), "k8s\x00")
	w.put("/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", definition)
	w.put(kube.CustomKey("example.com", "widgets", "shop", "gear"), `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"gear","namespace":"shop","uid":"uid-gear","creationTimestamp":"2026-03-03T05:06:07Z"},"spec":{"size":3}}`+"\n")
	w.put("/registry/secrets/shop/password", encrypted(w.encode(&corev1.Secret{ObjectMeta: about("shop", "password"), Data: map[string][]byte{"word": []byte("open sesame")}})))
	w.put("/registry/secrets/shop/sealed", "k8s:enc:kms:v2:cloud:\x0a\x00")
	w.Before = w.put("/registry/health", "1")
	w.Put(&corev1.ConfigMap{ObjectMeta: about("shop", "settings"), Data: map[string]string{"mode": "new"}})
	r, err := w.Client.Delete(w.Context(), "/registry/pods/shop/gone")
	if err != nil {
		w.Fatal(err)
	}
	w.Newest = r.Header.Revision
}

// Put writes an object of a built-in kind as an API server stores it.
func (w *World) Put(o runtime.Object) int64 {
	w.Helper()
	c, err := typed.NewCodec()
	if err != nil {
		w.Fatal(err)
	}
	key, err := c.Key(o)
	if err != nil {
		w.Fatal(err)
	}
	return w.put(key, w.encode(o))
}

func (w *World) encode(o runtime.Object) string {
	w.Helper()
	c, err := typed.NewCodec()
	if err != nil {
		w.Fatal(err)
	}
	b, err := c.Encode(o)
	if err != nil {
		w.Fatal(err)
	}
	return string(b)
}

func (w *World) put(key, value string) int64 {
	w.Helper()
	r, err := w.Client.Put(w.Context(), key, value)
	if err != nil {
		w.Fatal(err)
	}
	return r.Header.Revision
}

// encrypted encrypts a value as the API server's aescbc provider does.
func encrypted(plain string) string {
	block, err := aes.NewCipher([]byte(secretKey))
	if err != nil {
		panic(err)
	}
	pad := aes.BlockSize - len(plain)%aes.BlockSize
	b := append([]byte(plain), bytes.Repeat([]byte{byte(pad)}, pad)...)
	iv := bytes.Repeat([]byte{7}, aes.BlockSize)
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(b, b)
	return "k8s:enc:aescbc:v1:key1:" + string(iv) + string(b)
}

// definition is a CRD in v1beta1, the version in which API servers store it.
var definition = strings.ReplaceAll(`{"kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1beta1",
"metadata":{"name":"widgets.example.com","uid":"uid-widgets","creationTimestamp":"2026-03-03T05:06:07Z"},
"spec":{"group":"example.com","version":"v1","names":{"plural":"widgets","singular":"widget","shortNames":["wd"],"kind":"Widget","listKind":"WidgetList","categories":["all"]},"scope":"Namespaced",
"validation":{"openAPIV3Schema":{"type":"object","description":"Widget is a part.","properties":{"spec":{"type":"object","description":"What it is.","properties":{"size":{"type":"integer","description":"Its size in mm."}}}}}},
"versions":[{"name":"v1","served":true,"storage":true}],
"additionalPrinterColumns":[{"name":"Size","type":"integer","JSONPath":".spec.size"}],
"conversion":{"strategy":"None"},"preserveUnknownFields":false},
"status":{"conditions":[{"type":"Established","status":"True"}],"acceptedNames":{"plural":"widgets","kind":"Widget"},"storedVersions":["v1"]}}`, "\n", "") + "\n"
