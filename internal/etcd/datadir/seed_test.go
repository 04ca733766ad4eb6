package datadir_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// A build that has already turned the image into a db can start over, and the db is never copied.
func TestSeedFromMovedImage(t *testing.T) {
	root, ctx := t.TempDir(), t.Context()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	workload(t, m.client, 20)
	must(m.client.Put(ctx, "edited", "old"))(t)
	want := liveContent(t, m.client)
	m.stop()
	s := datadir.Seed{MoveImage: true, Build: datadir.Build{Image: filepath.Join(root, "image.db"), Dir: filepath.Join(root, "new"),
		Name: m.name, InitialCluster: m.name + "=" + m.peer, Token: "t", BumpRevision: 1000, MarkCompacted: true,
		Edits: []datadir.Edit{{Key: "edited", Value: func(old []byte) ([]byte, error) { return fmt.Appendf(nil, "%s+", old), nil }}}}}
	must(datadir.Salvage(ctx, source(m.dir), s.Image, nil))(t)
	image := must(os.Stat(s.Image))(t)

	obstacle := s.Dir + ".salvor.json.part" // the last file that a build writes
	must(0, os.Mkdir(obstacle, 0o700))(t)
	if _, err := datadir.BuildSeed(ctx, s, nil); err == nil || must(os.Stat(s.Image))(t).Size() == image.Size() {
		t.Fatalf("got %v, want a failure after the image has changed", err)
	}
	must(0, os.Remove(obstacle))(t)
	built := must(datadir.BuildSeed(ctx, s, nil))(t)
	if again := must(datadir.BuildSeed(ctx, s, nil))(t); again.Hash != built.Hash {
		t.Errorf("a repeated build returns %+v, want %+v", again.Hash, built.Hash)
	}
	if _, err := os.Stat(s.Image); err == nil || !os.SameFile(image, must(os.Stat(dbOf(s.Dir)))(t)) {
		t.Error("the image was not moved")
	}

	m.cfg.Dir = s.Dir
	start(t, m)
	got := must(m.client.HashKV(ctx, m.client.Endpoints()[0], built.Hash.Revision))(t)
	if got.Hash != built.Hash.Hash || built.Hash.Keys != want.Keys || built.Revision != want.Revision+1000 {
		t.Errorf("etcd has the hash %d and had %+v, but the build says %+v", got.Hash, want, built.Hash)
	}
	if value := string(must(m.client.Get(ctx, "edited"))(t).Kvs[0].Value); value != "old+" || liveContent(t, m.client).Keys != want.Keys {
		t.Errorf("got %q, want old+ and no additional key", value)
	}
}

// A member's files and an operator's snapshot give the same data, and stay as they are.
func TestSeedKeepsItsSource(t *testing.T) {
	root, ctx := t.TempDir(), t.Context()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	workload(t, m.client, 20)
	want := liveContent(t, m.client)
	m.stop()
	image, files := filepath.Join(root, "image.db"), source(m.dir)
	must(datadir.Salvage(ctx, files, image, nil))(t)
	seed := func(files *cluster.MemberFiles) datadir.Seed {
		return datadir.Seed{Files: files, Build: datadir.Build{Image: image, Dir: filepath.Join(t.TempDir(), "new"),
			Name: m.name, InitialCluster: m.name + "=" + m.peer, Token: "t", BumpRevision: 1000, MarkCompacted: true}}
	}
	for path, s := range map[string]datadir.Seed{files.DB: seed(&files), image: seed(nil)} {
		before := string(must(os.ReadFile(path))(t))
		built := must(datadir.BuildSeed(ctx, s, nil))(t)
		must(datadir.BuildSeed(ctx, s, nil))(t)
		m.cfg.Dir = s.Dir
		start(t, m)
		if got := liveContent(t, m.client); got.SHA256 != want.SHA256 || built.Hash.Keys != want.Keys {
			t.Errorf("from %s: got %+v and %+v, want %+v", path, got, built.Hash, want)
		}
		m.stop()
		if string(must(os.ReadFile(path))(t)) != before {
			t.Errorf("%s has changed", path)
		}
	}
	damaged := must(os.ReadFile(image))(t)
	damaged[len(damaged)-1]++
	must(0, os.WriteFile(image, damaged, 0o600))(t)
	if _, err := datadir.BuildSeed(ctx, seed(nil), nil); err == nil {
		t.Error("an image with a wrong checksum was accepted")
	}
}
