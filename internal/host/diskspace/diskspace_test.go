package diskspace

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/child"
)

const mib, gib = 1 << 20, 1 << 30

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReserve(t *testing.T) {
	for name, c := range map[string]struct {
		size        int64
		etcd        etcdUse
		evict, want int64
	}{
		"a backup disk":        {size: 1000 * gib, want: 512 * mib},
		"a tiny backup disk":   {size: 100 * mib, want: 10 * mib},
		"etcd's own disk":      {size: 20 * gib, etcd: etcdUse{true, 2 * gib}, want: 2*gib + 512*mib},
		"a tiny etcd disk":     {size: 600 * mib, etcd: etcdUse{true, mib}, want: 201 * mib},
		"a root disk":          {size: 50 * gib, etcd: etcdUse{true, gib}, evict: 7 * gib, want: 8 * gib},
		"a large root disk":    {size: 1000 * gib, evict: 150 * gib, want: 152 * gib},
		"a db above threshold": {size: 50 * gib, etcd: etcdUse{true, 8 * gib}, evict: gib, want: 8*gib + 512*mib},
	} {
		if got := reserve(c.size, c.etcd, c.evict); got != c.want {
			t.Errorf("%s: got a reserve of %d MiB, want %d", name, got/mib, c.want/mib)
		}
	}
}

func TestEvictionThreshold(t *testing.T) {
	const config, k3sUnit = "var/lib/kubelet/config.yaml", "etc/systemd/system/k3s.service"
	for name, c := range map[string]struct {
		file, content string
		want          int64
	}{
		"no kubelet": {"unrelated", "", 0},
		"defaults":   {config, "kind: KubeletConfiguration", 15 * gib},
		"lower":      {config, "evictionHard: {memory.available: 90Gi, nodefs.available: 1%, nodefs.inodesFree: 50%}", gib},
		"disabled":   {config, "evictionHard: {nodefs.available: 0%, imagefs.available: 100%}", 0},
		"soft":       {config, "evictionSoft: {nodefs.available: 30Gi}", 30 * gib},
		"flag":       {"etc/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/bin/kubelet --eviction-hard=memory.available<1Gi,nodefs.available<20Gi", 20 * gib},
		"k3s":        {k3sUnit, "[Service]\nExecStart=/usr/local/bin/k3s server", 5 * gib},
		"k3s flag":   {k3sUnit, "[Service]\nExecStart=/usr/local/bin/k3s server --kubelet-arg=eviction-hard=imagefs.available<9Gi", 9 * gib},
	} {
		root := t.TempDir()
		must(t, os.MkdirAll(filepath.Join(root, "var/lib/kubelet"), 0o700))
		nodetest.Write(t, filepath.Join(root, c.file), c.content+"\n")
		device, _ := stat(root)
		if got := evictionThreshold(root, Space{Size: 100 * gib, Device: device}); got != c.want {
			t.Errorf("%s: got %d MiB, want %d", name, got/mib, c.want/mib)
		}
		if got := evictionThreshold(root, Space{Size: 100 * gib, Device: device + 1}); got != 0 {
			t.Errorf("%s: got %d bytes for another disk, want 0", name, got)
		}
	}
}

// Another process holds a db as etcd does.
func TestWriterStopsAtTheReserve(t *testing.T) {
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=30m"); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer syscall.Unmount(disk, syscall.MNT_DETACH)
	db := nodetest.Write(t, disk+"/any"+dbSuffix, string(make([]byte, 4*mib)))
	holder := exec.Command("flock", "--no-fork", db, "sh", "-c", "echo; exec sleep 600")
	locked, err := holder.StdoutPipe()
	must(t, err)
	must(t, child.Start(t, holder))
	_, err = bufio.NewReader(locked).ReadByte()
	must(t, err)

	f, err := os.Create(disk + "/backup")
	must(t, err)
	defer f.Close()
	for w := new(Guard).Writer(f); err == nil; {
		_, err = w.Write(make([]byte, mib))
	}
	if s, _ := Of(disk + "/missing/dir"); !errors.Is(err, syscall.ENOSPC) || s.Free != 14*mib || s.Room() != 0 {
		t.Errorf("got %+v after %v; want a third of the disk and the db's size left free", s, err)
	}
}
