package action

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// KindRenewCertificates names RenewCertificates.
const KindRenewCertificates Kind = "renew-certificates"

// RenewCertificates puts new certificates and keys into the files of the step's host, with
// their owners and modes. The old files are copied aside first. Who uses them is restarted
// by other steps.
type RenewCertificates struct {
	Files []certs.Renewal `json:"files"`
	// Made is the folder in which the new files are made; what is kept there afterwards
	// says which they are, and holds no key.
	Made string `json:"made"`
	// Aside is the folder below which the old ones are kept, with their whole paths.
	Aside string `json:"aside"`
	// Issued is a folder with certificates that another machine has signed; empty where
	// the CA's key is here. It goes when all are in their place.
	Issued string `json:"issued,omitempty"`
}

// Renewed is the result of RenewCertificates.
type Renewed struct {
	Files []hostfiles.State `json:"files,omitempty"`
	Note  string            `json:"note,omitempty"`
}

// Kind implements Action.
func (RenewCertificates) Kind() Kind { return KindRenewCertificates }

// Risk implements Action.
func (RenewCertificates) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RenewCertificates) Traits() Traits {
	return Traits{Spare: NeededForQuorum, Lasts: true, Partly: true}
}

// Text implements Action.
func (a RenewCertificates) Text() i18n.Text {
	var names []string
	for _, f := range a.Files {
		names = append(names, filepath.Base(f.Path))
	}
	return i18n.New("action.renew-certificates", len(a.Files), a.Aside, strings.Join(names, ", "))
}

// undo brings the old files back, and keeps the new ones.
func (a RenewCertificates) undo() []Action {
	return []Action{ReturnCertificates{Made: a.Made, Aside: a.Aside}}
}

// done: every file holds another certificate than it did, valid and with its key.
func (a RenewCertificates) done(context.Context, Env) (State, any, error) {
	all := true
	for _, f := range a.Files {
		is, err := f.Done(time.Now())
		if err != nil {
			return Unsure, nil, err
		}
		all = all && is
	}
	if !all {
		return No, nil, nil
	}
	return Yes, Renewed{Note: "every certificate is a new one"}, nil
}

// list names the new files.
func list(made string) string { return filepath.Join(made, "files.json") }

func (a RenewCertificates) begun() bool {
	is, err := exists(list(a.Made))
	return err == nil && is
}

// do makes all new files before it touches any that is there. When it is repeated it goes
// on with the same ones.
func (a RenewCertificates) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if state, result, err := a.done(ctx, env); err != nil || state == Yes {
		return result, err
	}
	if !a.begun() {
		if err := a.make(progress); err != nil {
			return nil, err
		}
	}
	files, err := entries(a.Made)
	if err != nil {
		return nil, err
	}
	out, err := install.Put(files, a.Made, a.Aside, func(int) {})
	if err != nil {
		return nil, err
	}
	for _, f := range files { // on this machine keys lie only where they are used
		if err := os.Remove(filepath.Join(a.Made, f.SHA256)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if a.Issued != "" {
		err = os.RemoveAll(a.Issued)
	}
	return Renewed{Files: out}, err
}

func (a RenewCertificates) make(progress Progress) error {
	var files []bundle.File
	for i, r := range a.Files {
		if is, err := r.Done(time.Now()); err != nil {
			return err
		} else if is {
			continue // somebody came first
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
			f, err := like(c, r.Path)
			if err != nil {
				return err
			}
			files = append(files, f)
		}
		progress(int64(i+1), int64(len(a.Files)), "files")
	}
	if err := install.Keep(files, a.Made); err != nil {
		return err
	}
	var all []hostfiles.Entry
	for _, f := range files {
		e := hostfiles.EntryOf(f)
		e.Replace = true
		all = append(all, e)
	}
	b, err := encode(all)
	if err != nil {
		return err
	}
	return durable.WriteFile(list(a.Made), b, 0o600)
}

// pair makes a new certificate, or takes the one that another machine has made.
func (a RenewCertificates) pair(r certs.Renewal) (pki.Pair, error) {
	if a.Issued == "" || r.Own {
		return r.Issue(time.Now())
	}
	b, err := os.ReadFile(filepath.Join(a.Issued, certs.IssuedName(r.Path)))
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	return certs.SplitPair(b)
}

// like gives a new content the owner and mode of the file in whose place it comes; a key
// that was missing gets the owner of its certificate, and nobody else may read it.
func like(c certs.File, certificate string) (bundle.File, error) {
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

func entries(made string) ([]hostfiles.Entry, error) {
	b, err := os.ReadFile(list(made))
	if err != nil {
		return nil, err
	}
	var all []hostfiles.Entry
	if err := json.Unmarshal(b, &all); err != nil {
		return nil, i18n.Errorf("read %s: %w", list(made), err)
	}
	return all, nil
}

// KindReturnCertificates names ReturnCertificates.
const KindReturnCertificates Kind = "return-certificates"

// ReturnCertificates undoes a renewal.
type ReturnCertificates struct {
	// Made and Aside are those of the renewal.
	Made  string `json:"made"`
	Aside string `json:"aside"`
}

// Kind implements Action.
func (ReturnCertificates) Kind() Kind { return KindReturnCertificates }

// Risk implements Action.
func (ReturnCertificates) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReturnCertificates) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (a ReturnCertificates) Text() i18n.Text { return i18n.New("action.return-certificates", a.Aside) }

// done: no new file is in its place, or none was ever made.
func (a ReturnCertificates) done(context.Context, Env) (State, any, error) {
	files, err := entries(a.Made)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Yes, note{"no new certificate was made"}, nil
	case err != nil:
		return Unsure, nil, err
	case !hostfiles.TakenBack(files):
		return No, nil, nil
	}
	return Yes, note{"the old certificates are in their places"}, nil
}

func (a ReturnCertificates) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if state, result, err := a.done(ctx, env); err != nil || state == Yes {
		return result, err
	}
	files, err := entries(a.Made)
	if err != nil {
		return nil, err
	}
	out, err := install.TakeBack(files, a.Aside, a.Aside+".undone")
	return Renewed{Files: out}, err
}
