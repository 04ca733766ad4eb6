package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/apiserver"
)

// soundAndFlipped returns a snapshot, and a copy with a flipped bit in the price.
func soundAndFlipped(t *testing.T) (sound, flipped string) {
	sound, flipped = pricedWorld(t).Snapshot(), t.TempDir()+"/flipped.db"
	check(t, os.WriteFile(flipped, withWrongPrice(readBytes(t, sound)), 0o600))
	return sound, flipped
}

func TestSalvagePrefersAnIntactCopy(t *testing.T) {
	sound, flipped := soundAndFlipped(t)
	for _, args := range [][]string{{flipped, sound}, {sound, flipped}, {flipped, sound, "--skip-hash-check"}} {
		out := t.TempDir() + "/out.db"
		r := runInProcess(t, append([]string{"snapshot", "salvage", "--to", out}, args...)...)
		if r.code != exit.OK || !strings.Contains(r.out, "flipped.db is damaged") || strings.Contains(r.out, "UNPROVEN") || !bytes.Contains(readBytes(t, out), []byte(rightPrice)) {
			t.Errorf("%v: exit code %d, want the intact copy:\n%s%s", args, r.code, r.out, r.err)
		}
	}
}

func TestSalvageOfADamagedSnapshotIsUnproven(t *testing.T) {
	_, flipped := soundAndFlipped(t)
	out := t.TempDir() + "/out.db"
	if r := runInProcess(t, "snapshot", "salvage", flipped, "--to", out, "--last-resort"); r.code != exit.Error {
		t.Errorf("--last-resort alone: exit code %d, want a refusal:\n%s", r.code, r.out)
	}
	r := runInProcess(t, "snapshot", "salvage", flipped, "--to", out, "--skip-hash-check")
	if r.code != exit.OK || strings.Contains(r.out, "\nproven") || !bytes.Contains(readBytes(t, out+".json"), []byte(`"unproven"`)) {
		t.Errorf("exit code %d, want a result and a report that are unproven:\n%s%s", r.code, r.out, r.err)
	}
	b := readBytes(t, flipped)
	clear(b[:2*os.Getpagesize()])
	check(t, os.WriteFile(flipped, b, 0o600))
	r = runInProcess(t, "snapshot", "salvage", flipped, "--to", out+"2", "--skip-hash-check", "--last-resort")
	if r.code != exit.Findings || !strings.Contains(r.out, "proven             0 objects") {
		t.Errorf("page by page: exit code %d, want no proven object:\n%s%s", r.code, r.out, r.err)
	}
}

func TestNoSummaryVouchesForWhatWasNotRead(t *testing.T) {
	r := newEtcdFiles(t)
	r.write("notes.txt", []byte("no snapshot\n"))
	r.write("backups/new.db", bytes.Replace(readBytes(t, r.path("snap.db")), []byte("compaction"), []byte("compactiom"), 1))
	r.write("backups/old.db", readBytes(t, r.path("snap.db")))
	check(t, os.Chtimes(r.path("backups/old.db"), objectstest.Renewed(), objectstest.Renewed()))
	for args, want := range map[string]string{
		"check snap.db --level L0": "NOT verified as intact",
		"check etcd --level L1":    "NOT verified as intact",
		"check backups":            "backups: NOT intact",
		"inspect notes.txt":        "unknown: the db was not read in full",
	} {
		if _, out, stderr := r.run(strings.Fields(args)...); !strings.Contains(out, want) {
			t.Errorf("%s: want %q in\n%s%s", args, want, out, stderr)
		}
	}
}

func TestIntegrationUndeleteFromADamagedSnapshot(t *testing.T) {
	_, flipped := soundAndFlipped(t)
	server, cases := apiserver.Start(t), t.TempDir()
	undelete := []string{"undelete", "cm/price", "-n", "default", "--source", flipped, "--kubeconfig", server.Kubeconfig, "--cases", cases, "--yes"}
	r := runInProcess(t, undelete...)
	if _, err := server.Client(t).Raw(t.Context(), "/api/v1/namespaces/default/configmaps/price", "application/json"); r.code != exit.Error || err == nil {
		t.Fatalf("exit code %d, want a refusal and no object: %s", r.code, r.err)
	}
	r = runInProcess(t, append(undelete, "--skip-hash-check")...)
	if text := r.out + r.err; r.code != exit.OK || !strings.Contains(r.out, "UNPROVEN") || strings.Contains(text, "Done and verified") {
		t.Errorf("exit code %d, want an unproven result:\n%s\n%s", r.code, r.out, r.err)
	}
}

// TestIntegrationRestoreFromArchives restores a cluster from each place in which an archive can be.
func TestIntegrationRestoreFromArchives(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	dir, onHost := t.TempDir(), "snapshot:"+k.cluster.Config().Members[0].Host+":"
	for _, night := range []string{"older", "newer"} {
		k.marker(night)
		k.must(exit.OK, "vault", "get", k.backUp(exit.OK), "--snapshot", dir+"/"+night+".db")
	}
	shellIn(t, dir, "tar -czf both.tgz newer.db older.db; mkdir both; gzip -c older.db >both/b.gz; gzip -c newer.db >both/a.gz; rm *.db")
	for _, source := range []string{dir + "/both.tgz", onHost + dir + "/both"} {
		k.marker("today")
		r := k.must(exit.OK, "restore", source, "--accept-loss", "unknown")
		if got := k.marker(""); got != "newer" || !strings.Contains(r.err, "contains 2 snapshots") {
			t.Errorf("%s: the marker is %q, want newer and a list:\n%s", source, got, r.err)
		}
	}
}

func TestSalvageDoesNotBlameTheDataForItsOutput(t *testing.T) {
	r := newEtcdFiles(t)
	r.write("taken.db", []byte("another file"))
	for out, want := range map[string]string{"taken.db": "already exists", "taken.db/s.db": "not a directory"} {
		if code, _, stderr := r.run("salvage", "etcd", "--to", r.path(out)); code != exit.Error || !strings.Contains(stderr, want) || strings.Contains(stderr, "no intact db") {
			t.Errorf("%s: exit code %d, want only %q:\n%s", out, code, want, stderr)
		}
	}
}

func TestIntegrationSalvageOnAFullDisk(t *testing.T) {
	r, disk := newEtcdFiles(t), t.TempDir()
	mountSmallDisk(t, disk, "4k")
	if code, _, stderr := r.run("salvage", "etcd", "--to", disk+"/s.db"); code != exit.Error || !strings.Contains(stderr, "free up space") || strings.Contains(stderr, "no intact db") {
		t.Errorf("exit code %d, want only the lack of space:\n%s", code, stderr)
	}
}

func TestCheckDoesNotCallAnUnknownFormDamaged(t *testing.T) {
	r := newEtcdFiles(t)
	r.write("backup.br", bytes.Repeat([]byte("\x1b\x01\x02"), 9999))
	if code, out, stderr := r.run("check", r.path("backup.br")); code != exit.Error || strings.Contains(out, "NOT intact") || !strings.Contains(stderr, "in any form that Salvor reads") {
		t.Errorf("exit code %d, want a refusal without a verdict:\n%s%s", code, out, stderr)
	}
}

func TestPatchFileNamesInvisibleCharacters(t *testing.T) {
	r := newEtcdFiles(t)
	for content, want := range map[string]string{"\tdata: {a: b}\n": ":3:1: found a tab", "    data:\u00a0x\n    kind: y\n": ":3:10: found a no-break space"} {
		r.write("patch.yaml", []byte("- target: {kind: ConfigMap}\n  merge:\n"+content))
		if got := runInProcess(t, "backup", "export", r.path("snap.db"), "--to", r.path("out"), "--patch-file", r.path("patch.yaml")); !strings.Contains(got.err, want) {
			t.Errorf("want %q in\n%s", want, got.err)
		}
	}
}
