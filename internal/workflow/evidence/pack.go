package evidence

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// PackFile is the archive in a case directory that is safe to share outside the organization.
const PackFile = "evidence.tgz"

// digestList lists the SHA-256 of every other file in the archive, in the format of sha256sum.
const digestList = "SHA256SUMS"

// Pack archives the facts, diagnosis, reports and evidence of a case, with a list of checksums.
// Files are sorted by name, so the same input produces the same archive.
func Pack(caseDir casefile.Directory, to string) error {
	b, err := archive(caseDir)
	if err == nil {
		err = durable.WriteFile(to, b, 0o600)
	}
	if err != nil {
		return i18n.Errorf("pack evidence: %w", err)
	}
	return nil
}

func archive(caseDir casefile.Directory) ([]byte, error) {
	var names []string
	err := filepath.WalkDir(caseDir.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		rel, err := filepath.Rel(caseDir.Dir, path)
		if err == nil && belongsInPack(rel) {
			names = append(names, rel)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	var out bytes.Buffer
	z, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // fails only for an invalid level
	t := tar.NewWriter(z)
	put := func(name string, b []byte) error { return addFile(t, caseDir.Name()+"/"+name, b) }
	var sums strings.Builder
	for _, n := range names {
		b, err := os.ReadFile(caseDir.Path(n))
		if err == nil {
			b, err = redactFile(n, b)
		}
		if err == nil {
			sum := sha256.Sum256(b)
			fmt.Fprintf(&sums, "%s  %s\n", hex.EncodeToString(sum[:]), filepath.ToSlash(n))
			err = put(filepath.ToSlash(n), b)
		}
		if err != nil {
			return nil, err
		}
	}
	err = errors.Join(put(digestList, []byte(sums.String())), t.Close(), z.Close())
	return out.Bytes(), err
}

// redactFile removes secrets from the facts and the documents derived from them. The configuration may
// contain a process environment, and a URL may contain a password. Evidence files were already
// redacted on their hosts.
func redactFile(name string, b []byte) ([]byte, error) {
	if strings.HasPrefix(name, "evidence"+string(filepath.Separator)) {
		return b, nil
	}
	if b = redact.Secrets(b); filepath.Ext(name) == ".json" && !json.Valid(b) {
		return nil, i18n.Errorf("cannot redact %s: the result is not valid JSON", name)
	}
	return b, nil
}

func belongsInPack(name string) bool {
	switch name {
	case casefile.FactsFile, casefile.DiagnosisFile, "report.md", "report.html", "report.json":
		return true
	}
	return strings.HasPrefix(name, "evidence"+string(filepath.Separator))
}
