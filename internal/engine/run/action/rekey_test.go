package action

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestFilesAreReplacedUnderARunningEtcd, which is where they differ from those that are put.
func TestFilesAreReplacedUnderARunningEtcd(t *testing.T) {
	t.Parallel()
	m := serving(t)
	put, key := putting(t)
	m.env.Config.Kubernetes = cluster.ControlPlane{}
	m.refuses(put, "runs member m1")
	a, unbrought := ReplaceFiles{PutFiles: put}, ReplaceFiles{PutFiles: put}
	unbrought.From = t.TempDir()
	m.refuses(unbrought, unbrought.From)
	holds(t, key, "theirs")
	m.once(a)
	m.do(a)
	holds(t, key, "of the backup")
	holds(t, filepath.Join(a.Aside, key), "theirs")
	m.once(Undo(a)[0])
	holds(t, key, "theirs")
}

func (r realAPI) podsAreRestartedOnlyIfTheyComeBack() {
	runtime := r.runtime(sandbox{name: "shop/web"}, sandbox{name: "shop/db"}, sandbox{name: "other/web"}, sandbox{name: "shop/static", static: true}, sandbox{name: "shop/stuck", stuck: true})
	a := RestartPods{Pods: []string{"shop/web", "shop/static", "shop/gone"}}
	r.passes(a)
	r.same("restarted", runtime.stopped(), []string{"shop/web"})
	r.refuses(RestartPods{Pods: []string{"shop/stuck", "shop/db"}}, "shop/stuck hangs on a disk")
	r.same("restarted beside one that hangs", runtime.stopped(), []string{"shop/db"})
	r.own().API = "https://" + r.closedPort()
	r.refuses(a, "the pods run on, since this node cannot ask the API")
	r.same("restarted without an API server", runtime.stopped(), []string(nil))
}
