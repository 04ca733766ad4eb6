package local

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
)

// logTail is how many bytes from the end of a log are preserved.
const logTail = 512 << 10

// digestLimit is the size of the largest data dir file that is hashed. Hashing a db of several
// gigabytes would take longer than evidence collection is allowed to.
const digestLimit = 128 << 20

// EvidenceFile is one file to preserve in the case directory.
type EvidenceFile struct {
	Name string `json:"name"`
	Data []byte `json:"data"`
}

// Evidence collects what a repair could destroy: the ends of log files, data dir listings with
// digests, manifests, unit files, certificates and container state. It reads no etcd values. Keys,
// tokens and passwords are redacted before it returns.
func Evidence(ctx context.Context, cfg cluster.Config, host string) []EvidenceFile {
	ctx, cancel := probe.WithEarlierDeadline(ctx)
	defer cancel()
	var out []EvidenceFile
	here, isRealHost := localHostOf(cfg, host)
	for _, m := range here.members() {
		listCtx, cancelList := context.WithTimeout(ctx, probe.DefaultHostTimeout/2)
		out = append(out, probe.InTime(listCtx, EvidenceFile{m.Name + "-files.json", []byte(probe.NotFinished + "\n")}, func() EvidenceFile { return listDataDir(listCtx, m) }))
		cancelList()
		if p := m.Run.Process; p != nil && p.Log != "" {
			out = append(out, textFile(m.Name+"-log.txt", func() ([]byte, error) { return node.Tail(p.Log, 0, logTail) }))
		}
	}
	if isRealHost {
		out = append(out, here.readingOnce().evidence(ctx)...)
	}
	for i := range out {
		out[i].Data = redact.Secrets(out[i].Data)
	}
	return out
}

// Journals collects the evidence that outlasts a repair: the redacted ends of the journals of the
// services and the kernel. It reads them concurrently, so that all end at about the time of the call.
func Journals(ctx context.Context, cfg cluster.Config, host string, lines int) []EvidenceFile {
	h, isRealHost := localHostOf(cfg, host)
	if !isRealHost {
		return nil
	}
	_, runtime := h.runtimeSocket()
	units := []string{"kubelet", runtime}
	if runtime == "cri-docker" {
		units = append(units, "docker")
	}
	for _, m := range h.members() {
		if m.Run.Systemd != "" {
			units = append(units, m.Run.Systemd)
		}
	}
	if c := h.combined(); c != nil {
		units = slices.Compact([]string{strings.TrimSuffix(c.Unit, ".service"), runtime})
	}
	type journal struct{ file, match string }
	journals := []journal{{"kernel.txt", kernelLines}}
	for _, u := range units {
		journals = append(journals, journal{"journal-" + u + ".txt", "--unit=" + u})
	}
	return wait.Parallel(journals, func(j journal) EvidenceFile {
		f := h.textFileInTime(ctx, j.file, func() ([]byte, error) { return node.Journal(ctx, "--lines="+strconv.Itoa(lines), j.match) })
		return EvidenceFile{f.Name, redact.Secrets(f.Data)}
	})
}

// textFileInTime is textFile for a read that may hang. It removes the secrets of a server or an agent.
func (h localHost) textFileInTime(ctx context.Context, name string, read func() ([]byte, error)) EvidenceFile {
	unfinished := EvidenceFile{name, []byte(probe.NotFinished + "\n")}
	if ctx.Err() != nil {
		return unfinished
	}
	ctx, cancel := context.WithTimeout(ctx, fileTimeout(ctx))
	defer cancel()
	return probe.InTime(ctx, unfinished, func() EvidenceFile {
		return EvidenceFile{name, h.withoutOwnSecrets(textFile(name, read).Data)}
	})
}

// textFile returns what read returns as an evidence file. An error is appended to the text.
func textFile(name string, read func() ([]byte, error)) EvidenceFile {
	b, err := read()
	if err != nil {
		b = append(b, []byte("\n"+err.Error()+"\n")...)
	}
	return EvidenceFile{name, b}
}

// fileTimeout returns how long reading one file may take, so that one hung disk does not cost all
// the other evidence.
func fileTimeout(ctx context.Context) time.Duration {
	const most = 5 * time.Second
	if end, ok := ctx.Deadline(); ok {
		return min(most, time.Until(end)/3)
	}
	return most
}

// evidence collects the evidence that belongs to the host rather than to a member.
func (h localHost) evidence(ctx context.Context) []EvidenceFile {
	var out []EvidenceFile
	add := func(name string, read func() ([]byte, error)) {
		out = append(out, h.textFileInTime(ctx, name, read))
	}
	if c := h.combined(); c != nil && c.LogFile != "" {
		add("files"+c.LogFile, func() ([]byte, error) { return node.Tail(h.underRoot(c.LogFile), 0, logTail) })
	}
	if h.isLive() {
		add("units.txt", func() ([]byte, error) {
			out, err := showUnits(ctx, h.serviceUnits())
			return []byte(out), err
		})
		add("containers.json", func() ([]byte, error) {
			runs, images := h.containers(ctx), h.images(ctx, cluster.From(h.manifests()))
			return json.MarshalIndent(map[string]any{"containers": runs, "images": images}, "", " ")
		})
	}
	add("mounts.txt", func() ([]byte, error) { return os.ReadFile(h.underRoot("/proc/self/mountinfo")) })
	add("fstab.txt", func() ([]byte, error) { return os.ReadFile(h.underRoot("/etc/fstab")) })
	for _, f := range h.smallFiles() {
		add("files"+f, func() ([]byte, error) { return h.read(f) })
	}
	for _, f := range h.certificateFiles() {
		add("certificates"+f, func() ([]byte, error) {
			b, err := h.read(f)
			return onlyCertificates(b), err
		})
	}
	for _, f := range h.podLogFiles() {
		add("pods/"+strings.TrimPrefix(f, podLogDir+"/"), func() ([]byte, error) {
			b, err := node.Tail(h.underRoot(f), 0, logTail)
			return cri.NormalizeLog(b), err
		})
	}
	return out
}

// smallFiles returns the manifests, unit files and kubelet settings. It never includes a kubeconfig
// or an encryption configuration.
func (h localHost) smallFiles() []string {
	patterns := slices.Concat(h.kubeletSettings().Files, h.layout().Settings,
		[]string{h.staticPodPath() + "/*", h.staticPodPath() + ".salvor/*", "/etc/systemd/system/*.mount"})
	out := slices.DeleteFunc(h.glob(patterns...), func(f string) bool {
		info, err := os.Stat(h.underRoot(f))
		return err != nil || !info.Mode().IsRegular() || info.Size() >= 256<<10
	})
	sort.Strings(out)
	return out
}

func (h localHost) certificateFiles() []string {
	var out []string
	for _, dir := range slices.Compact(append(slices.Clone(h.pkiDirs()), filepath.Dir(h.layout().KubeletClient.File))) {
		out = append(out, h.glob(dir+"/*.crt", dir+"/etcd/*.crt", dir+"/*.pem")...)
	}
	sort.Strings(out)
	return out
}

// onlyCertificates returns the CERTIFICATE blocks of a PEM file and drops everything else.
func onlyCertificates(b []byte) []byte {
	var out bytes.Buffer
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			_ = pem.Encode(&out, &pem.Block{Type: block.Type, Bytes: block.Bytes}) // writing to a buffer cannot fail
		}
	}
	return out.Bytes()
}

// podLogFiles returns the last two log files of each control plane container.
func (h localHost) podLogFiles() []string {
	var out []string
	dirs, _ := h.containerLogDirs() // the facts report unreadable directories
	for _, dir := range dirs {
		if _, ok := componentOf(filepath.Base(dir)); ok {
			paths, _ := h.newestLogs(dir)
			out = append(out, paths...)
		}
	}
	return out
}

type listingEntry struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	Mode     string    `json:"mode"`
	Modified time.Time `json:"modified"`
	SHA256   string    `json:"sha256,omitempty"`
}

// listDataDir returns a JSON listing of a member's files, with the digests of all but the large ones.
func listDataDir(ctx context.Context, m cluster.Member) EvidenceFile {
	var all []listingEntry
	roots := []string{m.DataDir}
	if m.WALDir != "" {
		roots = append(roots, m.WALDir)
	}
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return fs.SkipDir
			}
			if info, err := d.Info(); err == nil {
				l := listingEntry{Path: path, Size: info.Size(), Mode: info.Mode().String(), Modified: info.ModTime()}
				if info.Mode().IsRegular() && info.Size() <= digestLimit && !isSpareWAL(d.Name()) {
					l.SHA256 = digestOf(ctx, path)
				}
				all = append(all, l)
			}
			return nil
		})
		if err != nil && !errors.Is(err, fs.SkipDir) {
			all = append(all, listingEntry{Path: fmt.Sprintf("%s: %v", root, err)})
		}
	}
	b, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		b = []byte(err.Error())
	}
	return EvidenceFile{m.Name + "-files.json", b}
}

// isSpareWAL reports whether a file is the 64 MB that etcd preallocates for its next WAL segment
// (server/storage/wal/file_pipeline.go). It holds no entries, so it is not worth hashing.
func isSpareWAL(name string) bool { return name == "0.tmp" || name == "1.tmp" }

// digestOf returns a file's SHA-256, or "" if it is unreadable or ctx is done.
func digestOf(ctx context.Context, path string) string {
	if ctx.Err() != nil {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return ""
	}
	return hex.EncodeToString(h.Sum(nil))
}
