package setup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// CheckPodStart applies the start check to a static pod member as it will be once the given files are
// written. The kubelet can run any file in its directory that defines the same pod.
func (h Host) CheckPodStart(m cluster.Member, written []Item) error {
	dir := filepath.Dir(m.Run.StaticPod)
	files := slices.DeleteFunc(slices.Clone(written), func(i Item) bool { return filepath.Dir(i.Name) != dir })
	for _, name := range h.Glob(dir + "/*") {
		if _, replaced := find(files, name); !replaced {
			data, _ := staticpod.ReadFile(h.Path(name)) // it may be a link, and the kubelet skips what it cannot read
			files = append(files, Item{Name: name, Data: data})
		}
	}
	own, _ := find(files, m.Run.StaticPod)
	pod, known := staticpod.Identify(own.Data)
	if !known { // a copy can run although the manifest itself is lost
		pod = staticpod.Pod{Namespace: "kube-system", Name: "etcd"}
	}
	for _, f := range files {
		other, _ := staticpod.Identify(f.Data)
		isDuplicate := other.Is(pod) && !strings.HasPrefix(filepath.Base(f.Name), ".")
		if f.Name != m.Run.StaticPod && !isDuplicate {
			continue
		}
		if err := h.Config.CheckStart(m.Name, startup.NextWithManifest(m, f.Data)); err != nil {
			return err
		}
	}
	return nil
}
