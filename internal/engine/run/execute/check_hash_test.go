package execute

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func TestIntegrationCheckHashRefusesOtherData(t *testing.T) {
	t.Parallel()
	m := serving(t)
	image, _ := m.saved()
	right, err := datadir.HashKVOf(t.Context(), image, 0)
	if err != nil {
		t.Fatal(err)
	}
	otherData, otherHistory := right, right
	otherData.Hash++
	otherHistory.CompactRevision++
	for _, h := range []datadir.KVHash{right, otherData, otherHistory} {
		a := action.CheckHash{Member: "m1", Built: filepath.Join(t.TempDir(), "new")}
		note, err := json.Marshal(datadir.Built{Hash: h})
		if err := errors.Join(err, os.WriteFile(a.Built+".salvor.json", note, 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, err := (checkHash{a}).do(t.Context(), m.env, nil); (err == nil) != (h == right) {
			t.Errorf("%+v: got %v, but the member has %+v", h, err, right)
		}
	}
}
