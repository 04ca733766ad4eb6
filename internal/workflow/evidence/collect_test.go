package evidence

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
)

// Evidence files with names such as ../plan.json are not written.
func TestSaveEvidenceStaysInItsDirectory(t *testing.T) {
	caseDir := casefile.Directory{Dir: t.TempDir()}
	files := []local.EvidenceFile{{Name: "../../plan.json", Data: []byte("{}")}, {Name: "/abs", Data: []byte("x")}, {Name: "files/etc/fstab", Data: []byte("ok")}}
	if err := writeFiles(caseDir, response{files: files}.caseFiles("cp-1", "-missing.txt")); err != nil {
		t.Fatal(err)
	}
	var found []string
	err := filepath.WalkDir(caseDir.Dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			found = append(found, path)
		}
		return err
	})
	if err != nil || len(found) != 1 || found[0] != caseDir.Path("evidence/cp-1/files/etc/fstab") {
		t.Errorf("got %v and files %v, want only fstab", err, found)
	}
	if err := writeFiles(caseDir, response{err: errors.New("no route to host")}.caseFiles("cp-2", "-missing.txt")); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(caseDir.Path("evidence/cp-2-missing.txt")); err != nil || string(b) != "no route to host\n" {
		t.Errorf("got %q, %v; want the reason why the evidence is missing", b, err)
	}
}

func TestFullDiskKeepsOnlyTheInitialArchive(t *testing.T) {
	caseDir := casefile.Directory{Dir: t.TempDir()}
	files := []local.EvidenceFile{{Name: "evidence/log.txt", Data: []byte("text")}}
	err := errors.Join(writeInitial(caseDir, files), os.MkdirAll(caseDir.Path("evidence"), 0o700), os.Symlink("/dev/full", caseDir.Path(files[0].Name)))
	if err != nil {
		t.Fatal(err)
	}
	if err := Complete(caseDir); err == nil {
		t.Fatal("no error on a full disk")
	}
	err = Complete(caseDir) // works only if the link is gone
	if err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(caseDir.Path(files[0].Name)); string(b) != "text" {
		t.Errorf("got %q, %v after the second attempt, want the text", b, err)
	}
}
