package execute

import (
	"net/http"
	"path"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/apiserver"
)

// TestIntegrationReleaseLeases starts a second API server on the data of the first, as a rebuild does.
func TestIntegrationReleaseLeases(t *testing.T) {
	t.Parallel()
	apiserver.Program(t) // a skip in a subtest would not end this test
	data := filepath.Join(t.TempDir(), "etcd")
	t.Run("first", func(t *testing.T) {
		share(t, apiserver.StartOn(t, data), map[string]func(realAPI){"renewed": func(r realAPI) {
			r.wantHoldersAfterRelease("", "")
			for name, holder := range map[string]string{"kube-controller-manager": "cp_1_uuid", "kube-scheduler": "unreachable_uuid"} {
				r.send(http.MethodPost, path.Dir(client.ElectionLeasePath(name)), `{"metadata":{"name":%q},"spec":{"holderIdentity":%q}}`, name, holder)
			}
			r.wantHoldersAfterRelease("cp_1_uuid", "unreachable_uuid")
			r.send(http.MethodPost, "/api/v1/namespaces", `{"metadata":{"name":"a-later-write"}}`)
		}})
	})
	share(t, apiserver.StartOn(t, data), map[string]func(realAPI){"stopped": func(r realAPI) { r.wantHoldersAfterRelease("", "unreachable_uuid") }})
}

func (r realAPI) wantHoldersAfterRelease(manager, scheduler string) {
	r.Helper()
	_, err := releaseLeases{action.ReleaseLeases{Hostnames: []string{"cp_1"}}}.do(r.Context(), r.env, nil)
	r.must(err)
	for name, want := range map[string]string{"kube-controller-manager": manager, "kube-scheduler": scheduler} {
		l, _, err := r.ElectionLease(r.Context(), name)
		r.must(err)
		r.same("the holder of "+name, l.Holder, want)
	}
}
