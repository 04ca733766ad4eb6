package evidence

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"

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
