package execute

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// Unlike PutFiles, ReplaceFiles works while etcd is running.
func TestIntegrationFilesAreReplacedUnderARunningEtcd(t *testing.T) {
	t.Parallel()
	m := serving(t)
	put, key := putting(t)
	m.env.Config.Kubernetes = cluster.ControlPlane{}
	m.refuses(put, "is running etcd member m1")
	a, unbrought := action.ReplaceFiles{PutFiles: put}, action.ReplaceFiles{PutFiles: put}
	unbrought.From = t.TempDir()
	m.refuses(unbrought, unbrought.From)
	wantContent(t, key, "theirs")
	m.once(a)
	m.do(a)
	wantContent(t, key, "of the backup")
	wantContent(t, filepath.Join(a.Aside, key), "theirs")
	m.once(action.Undo(a)[0])
	wantContent(t, key, "theirs")
}

func (r realAPI) testRestartPods() {
	runtime := r.runtime(sandbox{name: "shop/web"}, sandbox{name: "shop/db"}, sandbox{name: "other/web"}, sandbox{name: "shop/static", static: true}, sandbox{name: "shop/stuck", stuck: true})
	a := action.RestartPods{Pods: []string{"shop/web", "shop/static", "shop/gone"}}
	r.passes(a)
	r.same("restarted", runtime.stopped(), []string{"shop/web"})
	r.refuses(action.RestartPods{Pods: []string{"shop/stuck", "shop/db"}}, "shop/stuck hangs on a disk")
	r.same("restarted beside one that hangs", runtime.stopped(), []string{"shop/db"})
	r.localNode().API = "https://" + r.closedPort()
	r.refuses(a, "pods not restarted, because this node cannot reach the API")
	r.same("restarted without an API server", runtime.stopped(), []string(nil))
}
