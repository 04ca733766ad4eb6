package e2e

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

// tmpfs creates dir and mounts an empty file system of the given size on it.
func tmpfs(t *testing.T, dir string, bytes int) {
	t.Helper()
	skipUnlessRoot(t)
	must(t, os.MkdirAll(dir, 0o700))
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700,size="+strconv.Itoa(bytes)))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

func enlarge(t *testing.T, dir string, bytes int) {
	t.Helper()
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "mode=0700,size="+strconv.Itoa(bytes)))
}

// readOnly bind-mounts a directory read-only. The returned function makes it writable again.
func readOnly(t *testing.T, dir string) (writable func()) {
	t.Helper()
	skipUnlessRoot(t)
	must(t, syscall.Mount(dir, dir, "", syscall.MS_BIND, ""))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, ""))
	return func() { must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND, "")) }
}

// wantResumed resumes the last case and checks that it passes verification.
func (l *lab) wantResumed() {
	l.t.Helper()
	l.salvor("resume", l.lastCase()).want(l.t, 0, "Recovered and verified")
	l.wantAllData()
}

// wantAllData checks that every member has the template's last write.
func (l *lab) wantAllData() {
	l.t.Helper()
	for _, n := range l.nodes {
		if !n.unconfigured && !l.has(n.name, "before", keys-1) {
			l.t.Errorf("%s lacks the last write", n.name)
		}
	}
}

// One member's disk is full, first before the recovery and then while its new data dir is built.
func TestIntegrationFullDisk(t *testing.T) {
	t.Parallel()
	skipUnlessRoot(t)
	l := labOf(t, 3)
	l.lose("m2", "m3")
	home := filepath.Dir(l.node("m2").dataDir)
	tmpfs(t, home, 1<<20)
	l.write()
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 3, "the file system of "+home+" is full", "Free space")
	wantUnchanged(t, before, l.dataTree())
	enlarge(t, home, 1<<30)
	fill := func(*os.Process) { enlarge(t, home, 2<<20) } // as if another process had filled the disk
	l.whenDone("salvage@m1", fill, "recover", "--accept-loss", "unknown").want(t, 20, "build-member@m2 on h-m2", "bytes free, but", "are needed", "salvor case resume")
	l.wantOldFilesUnchanged(before)
	enlarge(t, home, 1<<30)
	l.wantResumed()
}

// There is no free space for the mirror of the case.
func TestIntegrationFullStateDir(t *testing.T) {
	t.Parallel()
	skipUnlessRoot(t)
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.write()
	tmpfs(t, l.node("m1").stateDir, 16<<10)
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 1, "no space left on device", "h-m1", "is full: free at least")
	wantUnchanged(t, before, l.dataTree())
	enlarge(t, l.node("m1").stateDir, 1<<30)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
}

// The disk of a lost data dir is read-only.
func TestIntegrationReadOnlyDirectory(t *testing.T) {
	t.Parallel()
	skipUnlessRoot(t)
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.node("m2").stateDir = filepath.Join(l.dir, "state-m2")
	l.node("m2").log = filepath.Join(l.dir, "m2.log")
	l.write()
	before := l.dataTree()
	home := filepath.Dir(l.node("m2").dataDir)
	writable := readOnly(t, home)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 3, "the file system of "+home+" is read-only")
	wantUnchanged(t, before, l.dataTree())
	writable()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
}

// Data dirs that are mount points cannot be renamed, so their contents are replaced instead.
func TestIntegrationMountedDataDir(t *testing.T) {
	t.Parallel()
	skipUnlessRoot(t)
	l := labOf(t, 3)
	gone := l.lose("m1", "m2", "m3")
	for _, name := range []string{"m1", "m2"} {
		tmpfs(t, l.node(name).dataDir, 1<<30)
	}
	copyAll(t, gone["m1"]+"/member", l.node("m1").dataDir+"/member")
	l.write()
	was := tree(t, l.node("m1").dataDir+"/member")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if !l.has("m2", "before", keys-1) {
		t.Error("m2 lacks the last write")
	}
	l.kill(l.names()...)
	aside := filepath.Join(l.node("m1").dataDir, "member.salvor-"+filepath.Base(l.lastCase()))
	wantSameTree(t, was, l.node("m1").dataDir+"/member", aside)
	l.salvor("rollback", l.lastCase(), "--accept-loss", "unknown").want(t, 0)
	wantSameTree(t, was, l.node("m1").dataDir+"/member", l.node("m1").dataDir+"/member")
}

// wantSameTree checks that the tree recorded at from now exists at to, byte for byte.
func wantSameTree(t *testing.T, was map[string]string, from, to string) {
	t.Helper()
	now := tree(t, to)
	moved := map[string]string{}
	for path, sum := range was {
		moved[to+path[len(from):]] = sum
	}
	wantUnchanged(t, moved, now)
}

// A WAL directory that is a mount point or a symbolic link stays one. Only the files in it are
// replaced and rolled back.
func TestIntegrationMountedWALDir(t *testing.T) {
	t.Parallel()
	skipUnlessRoot(t)
	l := separateWAL(t)
	wal, disk := l.node("m1").walDir, filepath.Join(l.dir, "fast-disk")
	must(t, syscall.Mount(wal, wal, "", syscall.MS_BIND, ""))
	t.Cleanup(func() { must(t, syscall.Unmount(wal, syscall.MNT_DETACH)) })
	must(t, os.Mkdir(disk, 0o700))
	must(t, os.Symlink(disk, l.node("m2").walDir))
	tmpfs(t, l.node("m3").walDir, 1<<30)
	was := tree(t, wal)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.wantAllData()
	if logs, _ := filepath.Glob(filepath.Join(disk, "*.wal")); len(logs) == 0 {
		t.Error("m2's WAL is no longer on the disk that its link points to")
	}
	l.kill(l.names()...)
	recovery := l.lastCase()
	aside := filepath.Join(wal, "wal.salvor-"+filepath.Base(recovery))
	must(t, os.Mkdir(aside+".gathering", 0o700)) // left by a power failure between moving two files
	l.salvor("rollback", recovery, "--accept-loss", "unknown").want(t, 1, "only part of the WAL")
	must(t, os.Remove(aside+".gathering"))
	l.salvor("rollback", recovery, "--accept-loss", "unknown").want(t, 0)
	must(t, os.RemoveAll(aside+".undone"))
	wantUnchanged(t, was, tree(t, wal))
}
