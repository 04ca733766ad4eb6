package ssh

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/wait"
)

// fileNames returns the names in a directory, separated by spaces.
func fileNames(t *testing.T, dir string) string {
	t.Helper()
	all, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range all {
		out = append(out, e.Name())
	}
	return strings.Join(out, " ")
}

func TestIntegrationUpload(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	state := filepath.Join(t.TempDir(), "new", "state")
	o := optionsFor(s, state)
	var told []Upload
	var m *Transport
	o.Uploaded = func(_ string, p Upload) {
		if moved, travels := m.Travels(); len(told) == 0 && (!travels || moved < p.Size+p.Sent) {
			t.Errorf("during the upload: uploading = %v, %d of %d bytes", travels, moved, p.Size+p.Sent)
		}
		told = append(told, p)
	}
	m = newTransport(t, o)
	if err := start(t, m); err != nil {
		t.Fatal(err)
	}
	if _, travels := m.Travels(); travels {
		t.Error("the upload is still reported as running after it finished")
	}
	p := m.Stats().Upload
	t.Logf("first: %d of %d bytes by %s, %s; connect %s", p.Sent, p.Size, p.Codec, p.Took, m.Stats().Connect)
	sha, size, err := o.Binary.digest()
	if err != nil || p.SHA256 != sha || p.Size != size || p.Path != filepath.Join(state, "bin", "salvor-"+sha[:12]) {
		t.Errorf("%+v, %v", p, err)
	}
	if p.Sent == 0 || p.Sent > p.Size*6/10 || p.Replaced || p.Resumed != 0 || len(told) != 1 || m.Stats().Sent < p.Sent {
		t.Errorf("%+v, callbacks %v, %+v", p, told, m.Stats())
	}
	for _, path := range []string{state, filepath.Dir(p.Path), p.Path} {
		if st, err := os.Stat(path); err != nil || st.Mode().Perm() != 0o700 {
			t.Errorf("%s: %v, %v", path, st.Mode(), err)
		}
	}

	// The second connection uploads nothing.
	second := newTransport(t, o)
	if err := start(t, second); err != nil {
		t.Fatal(err)
	}
	st := second.Stats()
	t.Logf("second: %d bytes of SSH, %s", st.Sent+st.Received, st.Upload.Took)
	if st.Upload.Sent != 0 || st.Sent > 20_000 || len(told) != 1 {
		t.Errorf("%+v", st)
	}

	// A different file under the binary's name is moved aside and replaced.
	if err := os.WriteFile(p.Path, []byte("#!/bin/sh\necho "+sha+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	third := newTransport(t, o)
	if err := start(t, third); err != nil {
		t.Fatal(err)
	}
	if got := third.Stats().Upload; !got.Replaced || got.Sent == 0 {
		t.Errorf("%+v", got)
	}
	if n := fileNames(t, filepath.Dir(p.Path)); !strings.Contains(n, ".bad.") {
		t.Errorf("the other binary is not kept: %s", n)
	}

	if err := os.WriteFile(filepath.Dir(p.Path)+"/mine", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := third.Remove(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if n := fileNames(t, filepath.Dir(p.Path)); n != "mine" {
		t.Errorf("after Remove: %s", n)
	}
	if err := start(t, third); err != nil { // uploads the binary again
		t.Error(err)
	}
}

func TestIntegrationUploadResumes(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	sha, size, err := o.Binary.digest()
	if err != nil {
		t.Fatal(err)
	}
	direct, known := o.Address, o.KnownHosts
	cut, cutKnown := cuttingProxy(t, s, 3<<20)
	o.Address, o.KnownHosts = cut, []string{cutKnown}
	checkError(t, "an interrupted upload", start(t, newTransport(t, o)), ErrUpload)

	part := filepath.Join(o.binDir(), "salvor-"+sha[:12]+".part")
	var st fs.FileInfo
	for last := range wait.Attempts() { // the host notices the interruption a moment later
		if st, err = os.Stat(part); err == nil {
			break
		}
		if last {
			t.Fatalf("no part is left: %v; %s", err, fileNames(t, o.binDir()))
		}
	}
	o.Address, o.KnownHosts = direct, known
	m := newTransport(t, o)
	if err := start(t, m); err != nil {
		t.Fatal(err)
	}
	p := m.Stats().Upload
	t.Logf("resumed at %d of %d: %d bytes uploaded", p.Resumed, size, p.Sent)
	if p.Resumed != st.Size() || p.Resumed < 1<<20 || p.Sent > size-p.Resumed {
		t.Errorf("%+v, the part held %d", p, st.Size())
	}
	if n := fileNames(t, o.binDir()); n != "salvor-"+sha[:12] {
		t.Errorf("the directory contains %s", n)
	}
}

func TestIntegrationUploadIgnoresCorruptPartialFile(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	whole, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(whole[:1<<20])
	flipped[777] ^= 1
	for name, part := range map[string][]byte{"flipped": flipped, "longer": append(bytes.Clone(whole), 1), "whole": whole} {
		o := optionsFor(s, t.TempDir())
		sha, _, err := o.Binary.digest()
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.Mkdir(o.binDir(), 0o700), os.WriteFile(o.binDir()+"/salvor-"+sha[:12]+".part", part, 0o600)); err != nil {
			t.Fatal(err)
		}
		m := newTransport(t, o)
		if err := start(t, m); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if p := m.Stats().Upload; (p.Resumed != 0) != (name == "whole") {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestIntegrationUploadRejectsWorldWritableDir(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	for name, mode := range map[string]fs.FileMode{"open": 0o777, "sticky is enough above": 0o777 | fs.ModeSticky} {
		dir := filepath.Join(t.TempDir(), "d")
		if err := errors.Join(os.MkdirAll(dir+"/state", 0o700), os.Chmod(dir, mode)); err != nil {
			t.Fatal(err)
		}
		err := start(t, newTransport(t, optionsFor(s, dir+"/state")))
		if mode&fs.ModeSticky != 0 {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		checkError(t, name, err, ErrUpload, dir+" is writable by other users")
		if _, err := os.Stat(dir + "/state/bin/salvor"); err == nil {
			t.Error("the binary was uploaded anyway")
		}
	}
}

func TestIntegrationUploadErrors(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	if err := os.WriteFile(o.StateDir+"/bin", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	checkError(t, "a file in the way", start(t, newTransport(t, o)), ErrUpload, "mkdir")

	// A program that is not salvor is uploaded, and then reports the wrong digest.
	other := filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(other, []byte("#!/bin/sh\necho 1234\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	o = optionsFor(s, t.TempDir())
	o.Binary = NewBinary(other)
	checkError(t, "a wrong digest", start(t, newTransport(t, o)), ErrUpload, `"1234"`)

	tools := t.TempDir()
	for _, name := range []string{"sh", "id", "find", "mkdir", "chmod", "mv", "df", "tail", "wc", "rm", "sha256sum", "cat"} {
		if err := os.Symlink("/usr/bin/"+name, tools+"/"+name); err != nil {
			t.Fatal(err)
		}
	}
	for what, machineSays := range map[string]string{"aarch64": "Linux aarch64", "FreeBSD": "FreeBSD amd64"} {
		fakeProgram(t, tools+"/uname", `case $1 in -s) echo `+strings.Fields(machineSays)[0]+`;; *) echo `+strings.Fields(machineSays)[1]+`;; esac`)
		odd := sshtest.Start(t, "SetEnv PATH="+tools)
		o = optionsFor(odd, t.TempDir()+"/s")
		checkError(t, what, start(t, newTransport(t, o)), ErrPlatform, what)
		if _, err := os.Stat(o.StateDir); err == nil {
			t.Errorf("%s: the state directory was created anyway", what)
		}
	}
	// A host with neither gzip nor zstd, then with gzip, and then with a full disk.
	fakeProgram(t, tools+"/uname", `exec /usr/bin/uname "$@"`)
	bare := sshtest.Start(t, "SetEnv PATH="+tools)
	m := newTransport(t, optionsFor(bare, t.TempDir()))
	if err := start(t, m); err != nil || m.Stats().Upload.Codec != codecPlain {
		t.Errorf("without gzip: %v, %+v", err, m.Stats().Upload)
	}
	if err := os.Symlink("/bin/gzip", tools+"/gzip"); err != nil {
		t.Fatal(err)
	}
	m = newTransport(t, optionsFor(bare, t.TempDir()))
	if err := start(t, m); err != nil || m.Stats().Upload.Codec != codecGzip {
		t.Errorf("with gzip: %v, %+v", err, m.Stats().Upload)
	}
	if err := os.Remove(tools + "/df"); err != nil {
		t.Fatal(err)
	}
	fakeProgram(t, tools+"/df", `echo; echo /dev/x 100000 99000 1000 99% /var`)
	checkError(t, "a full disk", start(t, newTransport(t, optionsFor(bare, t.TempDir()))), ErrUpload, "1000 KiB available", "stateDir")
}

// fakeProgram writes an executable shell script.
func fakeProgram(t *testing.T, path, script string) {
	t.Helper()
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
}
