package api

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestDecodeLosslessRejectsOnlyUnknownValues(t *testing.T) {
	encode := func(m interface{ Marshal() ([]byte, error) }) []byte {
		b, err := m.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	field := func(n protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, n, protowire.BytesType), slices.Concat(parts...))
	}
	const clusterName, unknown = 15, 99
	metadata := encode(&metav1.ObjectMeta{Name: "gc", Labels: map[string]string{"a": "1", "b": ""}})
	subject := encode(&rbacv1.Subject{Kind: "User", Name: "anna"})
	role := field(3, encode(&rbacv1.RoleRef{Kind: "ClusterRole", Name: "admin"}))
	explicitFalse := protowire.AppendVarint(protowire.AppendTag(nil, unknown, protowire.VarintType), 0)
	for name, c := range map[string]struct {
		raw     []byte
		refused bool
	}{
		"current version":       {slices.Concat(field(1, metadata), field(2, subject), role), false},
		"empty clusterName":     {slices.Concat(field(1, metadata, field(clusterName)), field(2, subject), role), false},
		"clusterName is set":    {slices.Concat(field(1, metadata, field(clusterName, []byte("prod"))), role), true},
		"value in a list item":  {slices.Concat(field(1, metadata), field(2, subject), field(2, subject, field(unknown, []byte("x"))), role), true},
		"explicit false":        {slices.Concat(field(1, metadata), role, explicitFalse), true},
		"value in a short form": {slices.Concat(field(1, field(1, []byte("gc"))), field(unknown, []byte("x"))), true},
	} {
		envelope := &runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRoleBinding"}, Raw: c.raw}
		o, err := DecodeLossless(append([]byte(protobufMagic), encode(envelope)...))
		if (err != nil) != c.refused || err == nil && o["subjects"] == nil {
			t.Errorf("%s: got %v, %v; want refused = %v", name, o, err, c.refused)
		}
	}
}
