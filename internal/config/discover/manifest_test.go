package discover

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Discovery finds the member however the manifest passes etcd its settings, and warns if the data
// dir is not mounted from the host.
func TestDiscoverStaticPodVariants(t *testing.T) {
	const (
		urls = "--name=a --listen-client-urls=http://127.0.0.1:7000 --initial-advertise-peer-urls=http://127.0.0.1:7001"
		rest = "\n    volumeMounts:\n    - {mountPath: /data, name: d}\n    - {mountPath: /etc/etcd, name: c}\n  volumes:\n  - {name: d, hostPath: {path: /srv/etcd}}\n  - {name: c, hostPath: {path: /etc/etcd-a}}\n"
	)
	for what, c := range map[string]struct {
		container, dir string
		warns          bool
	}{
		"flags":                 {"command: [etcd, " + strings.ReplaceAll(urls, " ", ", ") + ", --data-dir=/data/a]", "/srv/etcd/a", false},
		"a shell":               {"command: [/bin/sh, -ec, 'exec /usr/local/bin/etcd " + urls + " --data-dir=$DIR']\n    env: [{name: DIR, value: /data}]", "/srv/etcd", false},
		"variables":             {"command: [etcd, " + strings.ReplaceAll(urls, " ", ", ") + "]\n    env: [{name: ETCD_DATA_DIR, value: /data}]", "/srv/etcd", false},
		"etcd's own file":       {"command: [etcd, --config-file=/etc/etcd/etcd.yaml]", "/srv/etcd/x", false},
		"an unmounted data dir": {"command: [etcd, " + strings.ReplaceAll(urls, " ", ", ") + ", --data-dir=/data-restored]", "/data-restored", true},
	} {
		root := unpack(t, "-- etc/kubernetes/manifests/etcd.yaml --\napiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\nspec:\n  containers:\n  - name: etcd\n    "+c.container+rest+
			"-- etc/etcd-a/etcd.yaml --\nname: a\ndata-dir: /data/x\nlisten-client-urls: http://127.0.0.1:7000\ninitial-advertise-peer-urls: http://127.0.0.1:7001\n")
		found, err := Host(t.Context(), Options{Root: root, Proc: newTable(t).path})
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		m := cluster.Member{}
		if len(found.Config.Members) == 1 {
			m = found.Config.Members[0]
		}
		if m.Name != "a" || m.DataDir != c.dir || m.PeerURLs[0] != "http://127.0.0.1:7001" || m.Run.StaticPod != "/etc/kubernetes/manifests/etcd.yaml" {
			t.Errorf("%s: %+v, want the data dir %s", what, found.Config.Members, c.dir)
		}
		if warned := slices.ContainsFunc(found.Warnings, func(w string) bool { return strings.Contains(w, "writes into its container") }); warned != c.warns {
			t.Errorf("%s: got warnings %q; want a warning about the mount: %v", what, found.Warnings, c.warns)
		}
	}
}
