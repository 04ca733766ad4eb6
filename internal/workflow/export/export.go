// Package export writes the objects of a source as manifests, one file an object: ready
// for git and for "kubectl apply". It writes into a new folder and changes no file that
// is there.
package export

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Options say what is written.
type Options struct {
	// Namespaces are those whose objects are wanted, without what lies in none; empty: all.
	Namespaces []string
	// Recipients can open the Secrets; without any, Secrets are left out.
	Recipients []crypt.Recipient
}

// Left is an object that was not written, and why: one of recreate's reasons, or "secret".
type Left struct {
	Kind      string       `json:"objectKind"`
	Namespace string       `json:"namespace,omitempty"`
	Name      string       `json:"name"`
	Why       recreate.Why `json:"why"`
	Error     string       `json:"error,omitempty"` // of an unreadable one
}

// WhySecret is for a Secret when nobody was named who may read it.
const WhySecret recreate.Why = "secret"

// Result is what was done.
type Result struct {
	Folder string `json:"folder"`
	// Parts are the folders below it, in the order in which they have to be applied.
	Parts   []string `json:"parts"`
	Written int      `json:"written"`
	Sealed  int      `json:"sealed,omitempty"`
	Left    []Left   `json:"left"`
}

// The parts of an export: definitions come before their objects, namespaces before what
// is in them.
const (
	definitions = "definitions"
	clusterWide = "cluster"
	namespaced  = "namespaces"
)

// To writes a source into a folder, which must not exist or hold nothing but a git
// repository. The folder is complete, or it is as it was.
func To(ctx context.Context, s *objects.Source, folder string, o Options) (Result, error) {
	if err := free(folder); err != nil {
		return Result{}, err
	}
	parent := folder // it may be a mount or a link: from its parent nothing could be moved there
	if _, err := os.Stat(folder); err != nil {
		parent = filepath.Dir(filepath.Clean(folder))
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return Result{}, i18n.Errorf("export: %w", err)
	}
	work, err := os.MkdirTemp(parent, unfinished)
	if err != nil {
		return Result{}, i18n.Errorf("export: %w", err)
	}
	w := writer{Options: o, dir: work, Result: Result{Folder: folder, Parts: []string{}, Left: []Left{}}}
	err = s.Each(ctx, "", w.object)
	if err == nil {
		err = w.publish(folder)
	}
	return w.Result, errors.Join(err, os.RemoveAll(work)) // our own
}

// unfinished begins the name of the folder in which an export is made.
const unfinished = ".salvor-export-"

// free makes sure that nothing can be overwritten.
func free(folder string) error {
	all, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return i18n.Errorf("export: %w", err)
	}
	if slices.ContainsFunc(all, func(e fs.DirEntry) bool { return e.Name() != ".git" && !strings.HasPrefix(e.Name(), unfinished) }) {
		return i18n.Errorf("%s holds files, and nothing is overwritten: name a new folder; to commit that into a repository that has an older export: git --git-dir=REPOSITORY/.git --work-tree=NEW-FOLDER add -A", folder)
	}
	return nil
}

// writer writes objects below dir.
type writer struct {
	Options
	Result
	dir string
}

func (w *writer) object(o objects.Object) error {
	if len(w.Namespaces) > 0 && !slices.Contains(w.Namespaces, o.Namespace) && !(o.Group == "" && o.Resource == "namespaces" && slices.Contains(w.Namespaces, o.Name)) {
		return nil
	}
	body, err := o.Current()
	if err != nil {
		w.leave(o, recreate.WhyUnreadable, err.Error())
		return nil
	}
	if why := left(o, body); why != "" {
		w.leave(o, why, "")
		return nil
	}
	secret := o.Group == "" && o.Resource == "secrets"
	if secret && len(w.Recipients) == 0 {
		w.leave(o, WhySecret, "")
		return nil
	}
	clean(o, body)
	text, err := kube.YAML(body)
	if err != nil {
		return i18n.Errorf("export %s: %w", o.Key, err)
	}
	path := filepath.Join(w.dir, file(o))
	if secret {
		path += ".age"
		if text, err = crypt.Document(text, w.Recipients); err != nil {
			return i18n.Errorf("export %s: %w", o.Key, err)
		}
		w.Sealed++
	}
	w.Written++
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return i18n.Errorf("export: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return i18n.Errorf("export: %w", err)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

func (w *writer) leave(o objects.Object, why recreate.Why, err string) {
	w.Left = append(w.Left, Left{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Why: why, Error: err})
}

// publish moves the parts to where they belong.
func (w *writer) publish(folder string) error {
	if w.Written == 0 {
		return i18n.Errorf("there is nothing to export: no object is left that people have made")
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return i18n.Errorf("export: %w", err)
	}
	for _, part := range []string{definitions, clusterWide, namespaced} {
		err := os.Rename(filepath.Join(w.dir, part), filepath.Join(folder, part))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return errors.Join(i18n.Errorf("export: %w", err), w.withdraw(folder))
		}
		w.Parts = append(w.Parts, part)
	}
	return nil
}

// withdraw takes the parts out again that were published.
func (w *writer) withdraw(folder string) error {
	var errs []error
	for _, part := range w.Parts {
		errs = append(errs, os.Rename(filepath.Join(folder, part), filepath.Join(w.dir, part)))
	}
	w.Parts = nil
	return errors.Join(errs...)
}
