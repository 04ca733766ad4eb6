package survey

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// k3sHost describes a host's files: k3s's arguments, its log, and what is in server/db. That is
// "state.db", or the name of a data dir that lists three members.
type k3sHost struct{ args, db, log string }

// k3sNet is the prefix of the hosts' addresses. They are served in this process and never dialed.
const k3sNet = "203.0.113."

func (h k3sHost) write(t *testing.T, n int, dataDir string) string {
	root := t.TempDir()
	role, args, _ := strings.Cut(h.args, " ")
	nodetest.Write(t, root+"/etc/systemd/system/k3s.service", fmt.Sprintf("[Service]\nExecStart=k3s %s -d /s1 -l /log --node-name s%d %s -i %s%[2]d\n", role, n, args, k3sNet))
	nodetest.Write(t, root+"/log", h.log)
	switch path := root + "/s1/server/db/" + h.db; h.db {
	case "":
	case "state.db":
		nodetest.Write(t, path, "")
	default:
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Symlink(dataDir, path)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestK3sServersAreFoundFromOneHost(t *testing.T) {
	t.Setenv(sshconfig.Variable, "none")
	var backup catalog.Manifest
	var initial []string
	for n := 1; n <= 3; n++ {
		name, url := fmt.Sprintf("s%d-0a1b2c3d", n), fmt.Sprintf("https://%s%d:2380", k3sNet, n)
		backup.Members, initial = append(backup.Members, catalog.Member{Name: name, PeerURLs: []string{url}}), append(initial, name+"="+url)
	}
	dataDir := t.TempDir() + "/etcd"
	if _, err := datadir.Restore(t.Context(), datadir.RestoreOptions{Source: objectstest.New(t).Snapshot(), Token: "t", InitialCluster: strings.Join(initial, ","),
		Members: []datadir.RestoreMember{{Name: "s1-0a1b2c3d", Dir: dataDir}}}, nil); err != nil {
		t.Fatal(err)
	}
	const log = `"remote-peer-urls":["https://203.0.113.2:2380"] "remote-peer-urls":["https://203.0.113.3:2380"]`
	const all = "s1@1 s2@2 s3@3"
	intact, first, joiner := k3sHost{args: "server", db: "etcd"}, k3sHost{args: "server --cluster-init"}, k3sHost{args: "server -s https://203.0.113.1:6443"}
	sqlite := k3sHost{args: "server", db: "state.db"}
	type hosts = map[int]k3sHost
	for name, x := range map[string]struct {
		start   int
		hosts   hosts
		backups Backups
		want    string
	}{
		"intact":            {1, hosts{1: intact, 2: intact, 3: intact}, nil, all},
		"one down":          {1, hosts{1: intact, 2: intact}, nil, all},
		"from an agent":     {4, hosts{1: intact, 2: intact, 3: intact, 4: {args: "agent -s https://203.0.113.1:6443"}}, nil, all},
		"from wiped":        {2, hosts{1: intact, 2: joiner, 3: joiner}, nil, all},
		"virtual IP":        {2, hosts{1: intact, 2: {args: "server -s https://203.0.113.9:6443"}, 3: intact, 9: {args: "server --node-name s1 -i 203.0.113.1", db: "etcd"}}, nil, all},
		"peer on SQLite":    {2, hosts{1: sqlite, 2: intact, 3: intact}, nil, all},
		"from SQLite":       {1, hosts{1: {"server", "state.db", log}, 2: intact, 3: intact}, nil, all},
		"SQLite and backup": {1, hosts{1: sqlite}, Backups{backup}, all},
		"only SQLite":       {1, hosts{1: sqlite}, nil, "refused"},
		"dedicated peer":    {1, hosts{1: intact, 2: intact, 3: {args: "server --disable-apiserver", db: "etcd"}}, nil, "refused"},
		"moved aside":       {1, hosts{1: {args: "server", db: "etcd-old-1"}, 2: joiner, 3: joiner}, nil, all},
		"all wiped, log":    {3, hosts{1: {first.args, "", log}, 2: joiner, 3: joiner}, nil, all},
		"all wiped, backup": {1, hosts{1: first, 2: joiner, 3: joiner}, Backups{backup}, all},
		"all wiped":         {2, hosts{1: first, 2: joiner, 3: joiner}, nil, "s1@1 s2@2 incomplete"},
		"unrelated lead":    {1, hosts{1: {first.args, "", log}, 2: first}, nil, "s1@1 incomplete"},
		"single server":     {1, hosts{1: first}, nil, "s1@1"},
		"changed address":   {7, hosts{1: intact, 2: intact, 7: {args: "server --node-name s3", db: "etcd"}}, nil, "s1@1 s2@2 s3@7"},
	} {
		roots := map[string]string{}
		for n, h := range x.hosts {
			roots[fmt.Sprint(k3sNet, n)] = h.write(t, n, dataDir)
		}
		found, err := Cluster(t.Context(), serving(t, roots), Request{Hosts: []cluster.Host{{Via: cluster.ViaSSH, Address: fmt.Sprint(k3sNet, x.start), StateDir: t.TempDir()}}, Backups: x.backups})
		if x.want == "refused" && errors.As(err, new(discover.UnsupportedError)) {
			continue
		}
		var got []string
		for _, m := range found.Config.Members {
			h, _ := found.Config.Host(m.Host)
			got = append(got, m.Name+"@"+strings.TrimPrefix(h.Address, k3sNet))
			if n, _ := found.Config.Node(m.Host); n.NodeName() != m.Name || m.DataDir != "/s1/server/db/etcd" || h.Assumed != (roots[h.Address] == "") {
				t.Errorf("%s: got %+v as %+v on %+v, want the same name and data dir, assumed only if down", name, m, n, h)
			}
		}
		if slices.Sort(got); found.LikelyLacksMembers() {
			got = append(got, "incomplete")
		}
		if err = errors.Join(err, config.Validate(found.Config)); err != nil || len(found.Questions) > 0 || strings.Join(got, " ") != x.want {
			t.Errorf("%s: got %q, %v, %q, want %s", name, got, err, found.Questions, x.want)
		}
	}
}
