package execute

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Renewed is the result of RenewCertificates.
type Renewed struct {
	Files []hostfiles.State `json:"files,omitempty"`
	Note  string            `json:"note,omitempty"`
}

type renewCertificates struct{ action.RenewCertificates }

// done checks that every file has a new, valid certificate with a matching key.
func (a renewCertificates) done(context.Context, Env) (action.State, any, error) {
	allRenewed := true
	for _, f := range a.Files {
		renewed, err := f.Done(time.Now())
		if err != nil {
			return action.Unsure, nil, err
		}
		allRenewed = allRenewed && renewed
	}
	if !allRenewed {
		return action.No, nil, nil
	}
	return action.Yes, Renewed{Note: "all certificates are already renewed"}, nil
}

// listPath returns the path of the list of new files in the directory in which they are generated.
func listPath(made string) string { return filepath.Join(made, "files.json") }

// begun reports whether an earlier attempt has generated all new files.
func (a renewCertificates) begun() bool {
	found, err := exists(listPath(a.StagingDir))
	return err == nil && found
}

// do generates all new files before it replaces any. A repeated call continues with the same files.
func (a renewCertificates) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if state, result, err := a.done(ctx, env); err != nil || state == action.Yes {
		return result, err
	}
	if !a.begun() {
		if err := a.generate(progress); err != nil {
			return nil, err
		}
	}
	files, err := readList(a.StagingDir)
	if err != nil {
		return nil, err
	}
	out, err := install.Put(files, a.StagingDir, a.Aside, func(int) {})
	if err != nil {
		return nil, err
	}
	for _, f := range files { // leave private keys only where they are used
		if err := os.Remove(filepath.Join(a.StagingDir, f.SHA256)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if a.Issued != "" {
		err = os.RemoveAll(a.Issued)
	}
	return Renewed{Files: out}, err
}

// generate writes the new certificates and keys to a.StagingDir, and last of all their list.
func (a renewCertificates) generate(progress Progress) error {
	var files []bundle.File
	for i, r := range a.Files {
		renewed, err := r.Done(time.Now())
		if err != nil {
			return err
		}
		if renewed { // by something other than this step
			continue
		}
		pair, err := a.pair(r)
		if err != nil {
			return err
		}
		contents, err := r.Files(pair)
		if err != nil {
			return err
		}
		for _, c := range contents {
			f, err := withOwnerOfExisting(c, r.Path)
			if err != nil {
				return err
			}
			files = append(files, f)
		}
		progress.count(int64(i+1), int64(len(a.Files)), "files")
	}
	if err := install.Stage(files, a.StagingDir); err != nil {
		return err
	}
	var entries []hostfiles.Entry
	for _, f := range files {
		e := hostfiles.EntryOf(f)
		e.Replace = true
		entries = append(entries, e)
	}
	b, err := encode(entries)
	if err != nil {
		return err
	}
	return durable.WriteFile(listPath(a.StagingDir), b, 0o600)
}

// pair issues a new certificate, or reads the one that another host has issued.
func (a renewCertificates) pair(r certs.Renewal) (pki.Pair, error) {
	if a.Issued == "" || r.SelfSigned {
		return r.Issue(time.Now())
	}
	b, err := os.ReadFile(filepath.Join(a.Issued, certs.IssuedName(r.Path)))
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	return certs.SplitPair(b)
}

// withOwnerOfExisting returns the new file with the owner and mode of the one that it replaces. A key
// that was missing gets the owner of its certificate, and mode 0600.
func withOwnerOfExisting(c certs.File, certificate string) (bundle.File, error) {
	f := bundle.File{Path: c.Path, Data: c.Data, Mode: 0o600}
	info, err := os.Stat(c.Path)
	if errors.Is(err, fs.ErrNotExist) {
		info, err = os.Stat(certificate)
	} else if err == nil {
		f.Mode = info.Mode().Perm()
	}
	if err != nil {
		return f, err
	}
	if own, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID, f.GID = int(own.Uid), int(own.Gid)
	}
	return f, nil
}

func readList(made string) ([]hostfiles.Entry, error) {
	b, err := os.ReadFile(listPath(made))
	if err != nil {
		return nil, err
	}
	var all []hostfiles.Entry
	if err := json.Unmarshal(b, &all); err != nil {
		return nil, i18n.Errorf("read %s: %w", listPath(made), err)
	}
	return all, nil
}

type returnCertificates struct{ action.ReturnCertificates }

// done checks that no new file is installed, or that none was ever generated.
func (a returnCertificates) done(context.Context, Env) (action.State, any, error) {
	files, err := readList(a.StagingDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return action.Yes, note{"no new certificate was generated"}, nil
	case err != nil:
		return action.Unsure, nil, err
	case !hostfiles.NoneInPlace(files):
		return action.No, nil, nil
	}
	return action.Yes, note{"the old certificates are in place"}, nil
}

func (a returnCertificates) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if state, result, err := a.done(ctx, env); err != nil || state == action.Yes {
		return result, err
	}
	files, err := readList(a.StagingDir)
	if err != nil {
		return nil, err
	}
	out, err := install.Undo(files, a.Aside, a.Aside+".undone")
	return Renewed{Files: out}, err
}
