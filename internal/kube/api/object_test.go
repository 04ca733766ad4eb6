package api

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/randfill"
)

func TestMapAgreesWithJSONForEveryKind(t *testing.T) {
	all, err := scheme()
	if err != nil {
		t.Fatal(err)
	}
	for kind, typ := range all.AllKnownTypes() {
		for seed, nilChance := range []float64{0, 0.3, 1} {
			obj, _ := reflect.TypeAssert[runtime.Object](reflect.New(typ))
			randfill.NewWithSeed(int64(seed)).NilChance(nilChance).NumElements(1-min(seed, 1), 1).Funcs(
				func(q *resource.Quantity, c randfill.Continue) { q.SetMilli(c.Int63n(5000)) },
				func(f *metav1.FieldsV1, _ randfill.Continue) { f.SetRawString(`{"f:spec":{}}`) },
				func(r *runtime.RawExtension, _ randfill.Continue) { r.Raw = []byte(`{"a":[1,1.5]}`) },
				func(*runtime.Object, randfill.Continue) {},
			).Fill(obj)
			var want map[string]any
			text, err := json.Marshal(obj)
			if err == nil {
				err = utiljson.Unmarshal(text, &want)
			}
			if err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			if got, err := Map(obj); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: %v (-want +got):\n%s", kind, err, cmp.Diff(want, got))
			}
		}
	}
}
