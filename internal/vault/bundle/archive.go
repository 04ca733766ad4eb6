package bundle

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Entry names in the tar archive. A host's files are stored under hosts/NAME with their full paths.
const (
	indexName  = "bundle.json"
	configName = "salvor.yaml"
	apiName    = "api.tar.zst"
	hostsDir   = "hosts"
)

// Write writes the bundle as a standard tar archive.
func (b Bundle) Write(w io.Writer) error {
	index := b
	index.Hosts = nil
	for _, h := range b.Hosts { // file contents go into their own tar entries, not the index
		h.Files = append([]File{}, h.Files...)
		for i := range h.Files {
			h.Files[i].Data = nil
		}
		index.Hosts = append(index.Hosts, h)
	}
	text, err := json.MarshalIndent(index, "", "  ")
	if err != nil {
		return i18n.Errorf("write bundle: %w", err)
	}
	t := archive{Writer: tar.NewWriter(w)}
	t.put(tar.Header{Name: indexName, Mode: 0o600, ModTime: b.Created}, append(text, '\n'))
	if len(b.Config) > 0 {
		t.put(tar.Header{Name: configName, Mode: 0o600, ModTime: b.Created}, b.Config)
	}
	if len(b.API) > 0 {
		t.put(tar.Header{Name: apiName, Mode: 0o600, ModTime: b.Created}, b.API)
	}
	for _, h := range b.Hosts {
		t.putFiles(path.Join(hostsDir, h.Name), h.Files)
	}
	if err := t.close(); err != nil {
		return i18n.Errorf("write bundle: %w", err)
	}
	return nil
}

// archive is a tar writer that ignores all writes after the first error.
type archive struct {
	*tar.Writer
	err error
}

func (a *archive) put(h tar.Header, data []byte) {
	if a.err == nil {
		h.Size, h.Format = int64(len(data)), tar.FormatPAX
		a.err = a.WriteHeader(&h)
	}
	if a.err == nil {
		_, a.err = a.Write(data)
	}
}

// putFiles writes files, with their owners and symbolic links, under a directory of the archive.
func (a *archive) putFiles(dir string, all []File) {
	for _, f := range all {
		head := tar.Header{Name: path.Join(dir, strings.TrimPrefix(f.Path, "/")), Mode: int64(f.Mode), Uid: f.UID, Gid: f.GID, ModTime: f.Modified}
		if f.Link != "" {
			head.Typeflag, head.Linkname = tar.TypeSymlink, f.Link
		}
		a.put(head, f.Data)
	}
}

func (a *archive) close() error {
	if a.err != nil {
		return a.err
	}
	return a.Close()
}

// Read parses an archive that Write produced.
func Read(r io.Reader) (Bundle, error) {
	var b Bundle
	data := map[string][]byte{}
	t := tar.NewReader(r)
	for total := int64(0); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return b, i18n.Errorf("read bundle: %w", err)
		}
		total += h.Size
		if h.Typeflag != tar.TypeReg || total > 100*maxTotal { // the limit bounds the memory, and allows for 100 hosts
			continue
		}
		text, err := io.ReadAll(t)
		if err != nil {
			return b, i18n.Errorf("read bundle: %s: %w", h.Name, err)
		}
		data[h.Name] = text
	}
	if _, err := io.Copy(io.Discard, r); err != nil { // the digest is only verified at EOF
		return b, i18n.Errorf("read bundle: %w", err)
	}
	if err := json.Unmarshal(data[indexName], &b); err != nil {
		return b, i18n.Errorf("read bundle: %s: %w", indexName, err)
	}
	if b.Format > Format {
		return b, i18n.Errorf("read bundle: format %d is not supported; upgrade salvor", b.Format)
	}
	b.Config, b.API = data[configName], data[apiName]
	for _, h := range b.Hosts {
		for i := range h.Files {
			f := &h.Files[i]
			text, ok := data[path.Join(hostsDir, h.Name, f.Path)]
			if f.Link == "" && !ok {
				return b, i18n.Errorf("read bundle: %s of host %s is in the index but not in the archive", f.Path, h.Name)
			}
			f.Data = text
		}
	}
	return b, nil
}

// Unpack extracts the bundle into dir, which must not exist yet. It writes DIR/salvor.yaml,
// DIR/hosts/NAME/… for browsing, and DIR/hosts/NAME.tar for restoring with `tar -xp -C /`. Only the
// tar file preserves owners and symbolic links. Files keep their permission bits. Directories get
// mode 0700 and tar files 0600, because the content is secret.
func (b Bundle) Unpack(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return i18n.Errorf("unpack bundle: %w", err)
	}
	if len(b.Config) > 0 {
		if err := writeNewFile(filepath.Join(dir, configName), b.Config, 0o600, b.Created); err != nil {
			return err
		}
	}
	for _, h := range b.Hosts {
		if err := h.unpack(filepath.Join(dir, hostsDir), b.Created); err != nil {
			return err
		}
	}
	return nil
}

// unpack writes a host's files into dir, both as a directory tree and as a tar file.
func (h Host) unpack(dir string, created time.Time) error {
	for _, f := range h.Files {
		clean := path.Clean("/" + f.Path)
		if strings.ContainsAny(h.Name, "/\x00") || h.Name == ".." || h.Name == "." || clean != f.Path {
			return i18n.Errorf("unpack bundle: invalid path %s for host %s", f.Path, h.Name)
		}
		if f.Link != "" {
			continue
		}
		if err := writeNewFile(filepath.Join(dir, h.Name, clean), f.Data, f.Mode.Perm(), f.Modified); err != nil {
			return err
		}
	}
	if len(h.Files) == 0 {
		return nil
	}
	var b bytes.Buffer
	t := archive{Writer: tar.NewWriter(&b)}
	t.putFiles("", h.Files)
	if err := t.close(); err != nil {
		return i18n.Errorf("unpack bundle: files of host %s: %w", h.Name, err)
	}
	return writeNewFile(filepath.Join(dir, h.Name+".tar"), b.Bytes(), 0o600, created)
}

func writeNewFile(name string, data []byte, mode fs.FileMode, at time.Time) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return i18n.Errorf("unpack bundle: %w", err)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return i18n.Errorf("unpack bundle: %w", err)
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close(), os.Chtimes(name, at, at)); err != nil {
		return i18n.Errorf("unpack bundle: %w", err)
	}
	return nil
}
