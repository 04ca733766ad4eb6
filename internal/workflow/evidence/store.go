package evidence

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
)

// initialFile is the durable copy of the evidence until PackFile exists. One archive takes two
// fsyncs, whereas separate files would take hundreds.
const initialFile = "evidence-initial.tar"

// caseFiles names a host's files relative to the case directory. If the request failed, it returns
// the reason in a file named after the host and missingSuffix. File names come from the host, so
// names that would escape its directory are skipped.
func (r response) caseFiles(host, missingSuffix string) (out []local.EvidenceFile) {
	dir := "evidence/" + host
	if r.err != nil {
		return []local.EvidenceFile{{Name: dir + missingSuffix, Data: []byte(r.err.Error() + "\n")}}
	}
	for _, f := range r.files {
		if filepath.IsLocal(f.Name) {
			out = append(out, local.EvidenceFile{Name: filepath.Join(dir, f.Name), Data: f.Data})
		}
	}
	return out
}

func writeInitial(caseDir casefile.Directory, files []local.EvidenceFile) error {
	var out bytes.Buffer
	t := tar.NewWriter(&out)
	for _, f := range files {
		if err := addFile(t, f.Name, f.Data); err != nil {
			return i18n.Errorf("pack evidence: %w", err)
		}
	}
	if err := t.Close(); err != nil {
		return i18n.Errorf("pack evidence: %w", err)
	}
	return caseDir.WriteBytes(initialFile, out.Bytes())
}

// Complete writes the evidence directory and PackFile from what Preserve has stored. It does nothing if
// that is already done, and can be repeated after a failure or a crash.
func Complete(caseDir casefile.Directory) error {
	f, err := os.Open(caseDir.Path(initialFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = errors.Join(extract(caseDir, tar.NewReader(bufio.NewReader(f))), f.Close())
	}
	if err == nil {
		err = Pack(caseDir, caseDir.Path(PackFile))
	}
	if err != nil {
		return freeSpaceAfter(err, caseDir)
	}
	return os.Remove(f.Name())
}

// freeSpaceAfter removes the evidence directory if err means that the disk is full, to leave room for
// the step journal and the verdict. Its files are also in initialFile, or still on the hosts.
func freeSpaceAfter(err error, caseDir casefile.Directory) error {
	if errors.Is(err, syscall.ENOSPC) {
		return errors.Join(err, os.RemoveAll(caseDir.Path("evidence")))
	}
	return err
}

// extract writes the archive's files, but none outside the evidence directory.
func extract(caseDir casefile.Directory, t *tar.Reader) error {
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		var data []byte
		if err == nil {
			data, err = io.ReadAll(t)
		}
		if err == nil && strings.HasPrefix(filepath.Clean(h.Name), "evidence/") {
			err = writeFiles(caseDir, []local.EvidenceFile{{Name: h.Name, Data: data}})
		}
		if err != nil {
			return err
		}
	}
}

func addFile(t *tar.Writer, name string, b []byte) error {
	if err := t.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(b)), Format: tar.FormatPAX}); err != nil {
		return err
	}
	_, err := t.Write(b)
	return err
}

// writeFiles writes files without fsync, which would compete with a starting etcd. The archives
// are the durable copies.
func writeFiles(caseDir casefile.Directory, files []local.EvidenceFile) error {
	for _, f := range files {
		path := caseDir.Path(f.Name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = os.WriteFile(path, f.Data, 0o600)
		}
		if err != nil {
			return i18n.Errorf("pack evidence: %w", err)
		}
	}
	return nil
}
