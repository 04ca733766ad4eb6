// Package export writes the objects of a source as manifests, one file per object, ready for git and
// "kubectl apply". It writes to a new directory and never overwrites a file.
package export

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Options select what is exported.
type Options struct {
	// Namespaces limits the export to these namespaces, without cluster-scoped objects. Empty means all.
	Namespaces []string
	// Recipients are the keys that Secrets are encrypted for. If there are none, Secrets are skipped.
	Recipients []crypt.Recipient
	// Rules exclude and modify objects.
	Rules rewrite.Rules
	// DryRun writes nothing.
	DryRun bool
}

// Left is an object that was not exported. Why is one of the reasons that undelete uses, or "secret".
type Left struct {
	Kind      string       `json:"objectKind"`
	Namespace string       `json:"namespace,omitempty"`
	Name      string       `json:"name"`
	Why       recreate.Why `json:"why"`
	Error     string       `json:"error,omitempty"` // set for an unreadable object
	// Err is the error that Error holds.
	Err error `json:"-"`
}

// WhySecret is the reason for a Secret that is skipped because no recipient was given.
const WhySecret recreate.Why = "secret"

// Result summarizes an export.
type Result struct {
	Dir string `json:"folder"`
	// Parts are the subdirectories, in the order in which they must be applied.
	Parts   []string `json:"parts"`
	Written int      `json:"written"`
	Sealed  int      `json:"sealed,omitempty"`
	// WithoutStatus counts the custom resources whose status is omitted, because kubectl apply ignores it.
	WithoutStatus int    `json:"withoutStatus,omitempty"`
	Left          []Left `json:"left"`
	// Rewritten lists the objects that mappings or patches apply to.
	Rewritten []rewrite.Effect `json:"rewritten,omitempty"`

	// steps holds the applyStep of each unencrypted manifest.
	steps map[string]bool
}

// The subdirectories of an export. CRDs come before their objects, and namespaces before their
// contents.
const (
	definitions = "definitions"
	clusterWide = "cluster"
	namespaced  = "namespaces"
)

// To exports a source to a directory, which must not exist or contain only a .git directory. If it
// fails, the directory's contents are unchanged. Only the owner can read what it creates, because any
// manifest may contain a password.
func To(ctx context.Context, s *objects.Source, dir string, o Options) (Result, error) {
	w := writer{Options: o, source: s, Result: Result{Dir: dir, Parts: []string{}, Left: []Left{}, steps: map[string]bool{}}}
	if o.DryRun {
		err := w.exportAll(ctx)
		return w.Result, err
	}
	if err := checkEmpty(dir); err != nil {
		return Result{}, err
	}
	parent := dir // it may be a mount point or a symlink, so a rename from its parent could fail
	if _, err := os.Stat(dir); err != nil {
		parent = filepath.Dir(filepath.Clean(dir))
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return Result{}, i18n.Errorf("export: %w", err)
	}
	staging, remove, err := durable.MakeTempDir(parent, stagingPrefix)
	if err != nil {
		return Result{}, i18n.Errorf("export: %w", err)
	}
	w.dir = staging
	err = w.exportAll(ctx)
	if err == nil {
		err = w.publish(dir)
	}
	return w.Result, errors.Join(err, remove())
}

const stagingPrefix = ".salvor-export-"

// checkEmpty returns an error if an export to the directory could overwrite a file.
func checkEmpty(dir string) error {
	all, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return i18n.Errorf("export: %w", err)
	}
	if slices.ContainsFunc(all, func(e fs.DirEntry) bool { return e.Name() != ".git" && !strings.HasPrefix(e.Name(), stagingPrefix) }) {
		return i18n.Errorf("%s is not empty, and an export never overwrites files: specify a new directory; to commit it to a repository with an older export, run: git --git-dir=REPOSITORY/.git --work-tree=NEW-DIR add -A", dir)
	}
	return nil
}

type writer struct {
	Options
	Result
	dir    string
	source *objects.Source
	// crd is the definition that was read last. Objects of one kind follow each other.
	crd recreate.Object
	// files encodes and writes the manifests, which takes most of the time.
	files *errgroup.Group
}

// selects reports whether an object is one of the selected namespaces or is in one.
func (w *writer) selects(o objects.Object) bool {
	isNamespace := o.Group == "" && o.Resource == "namespaces"
	return len(w.Namespaces) == 0 || slices.Contains(w.Namespaces, o.Namespace) || isNamespace && slices.Contains(w.Namespaces, o.Name)
}

// isCalicoCopy reports whether the source also has an object as the custom resource that stores it.
func (w *writer) isCalicoCopy(o objects.Object) (found bool) {
	if o.Group == recreate.CalicoAPI {
		w.source.Keys(kube.CustomKey(recreate.CalicoStorage, o.Resource, o.Namespace, ""), func([]byte) bool {
			found = true
			return false
		})
	}
	return found
}

// exportAll writes the manifests, and then rejects any rule that has matched nothing.
func (w *writer) exportAll(ctx context.Context) error {
	var names []worklist.Ref
	w.files, ctx = errgroup.WithContext(ctx)
	w.files.SetLimit(2 * runtime.GOMAXPROCS(0))
	err := w.source.Each(ctx, "", func(o objects.Object) error {
		names = append(names, o.Ref)
		return w.exportObject(ctx, o)
	})
	if err = cmp.Or(w.files.Wait(), err); err != nil { // a failed write cancels the reading
		return err
	}
	if err := cmp.Or(w.Rules.CheckExclusions(slices.Values(names)), w.Rules.CheckUsed(w.Rewritten)); err != nil {
		return workflow.Usage(err)
	}
	return nil
}

// exportObject writes one object's manifest, or records why it is skipped.
func (w *writer) exportObject(ctx context.Context, o objects.Object) error {
	if !w.selects(o) {
		return nil
	}
	if w.isCalicoCopy(o) {
		w.skip(o, recreate.WhyAutomatic, nil)
		return nil
	}
	body, err := w.decode(o)
	object := recreate.Object{Ref: o.Ref, Body: body}
	if w.Rules.Excludes(object) {
		w.skip(o, recreate.WhyExcluded, nil)
		return nil
	}
	if err != nil {
		w.skip(o, recreate.WhyUnreadable, err)
		return nil
	}
	if why := skipReason(o, body); why != "" {
		w.skip(o, why, nil)
		return nil
	}
	secret := o.Group == "" && o.Resource == "secrets"
	if secret && len(w.Recipients) == 0 {
		w.skip(o, WhySecret, nil)
		return nil
	}
	object, effect, err := w.Rules.Apply(object)
	if err = cmp.Or(err, w.Rules.CheckCollision(o.Ref)); err != nil {
		return workflow.Usage(err)
	}
	if len(effect.Rules) > 0 {
		w.Rewritten = append(w.Rewritten, effect)
	}
	clean(object)
	if err := w.followDefinition(ctx, object); err != nil {
		return err
	}
	o.Ref = object.Ref
	name := manifestPath(o)
	if w.Written++; secret {
		w.Sealed++
	} else {
		w.steps[applyStep(name)] = true
	}
	w.files.Go(func() error { return w.writeManifest(o.Key, name, object.Body, secret) })
	return nil
}

func (w *writer) writeManifest(key, name string, body map[string]any, secret bool) error {
	path := filepath.Join(w.dir, name)
	text, err := kube.YAML(body)
	if err == nil && secret {
		path += ".age"
		text, err = crypt.Document(text, w.Recipients)
	}
	if err != nil {
		return i18n.Errorf("export %s: %w", key, err)
	}
	if w.DryRun {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return i18n.Errorf("export: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return i18n.Errorf("export: %w", err)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

func (w *writer) skip(o objects.Object, why recreate.Why, err error) {
	w.Left = append(w.Left, Left{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Why: why, Error: i18n.ErrorText(err).String(), Err: err})
}

// publish moves the parts from the staging directory to their destination.
func (w *writer) publish(dest string) error {
	if w.Written == 0 {
		if i := slices.IndexFunc(w.Left, func(l Left) bool { return l.Err != nil }); i >= 0 {
			return i18n.Errorf("export %s: %w", w.Left[i].Kind+" "+w.Left[i].Name, w.Left[i].Err)
		}
		return i18n.Errorf("there is nothing to export: no user-created objects were found")
	}
	if err := os.MkdirAll(dest, 0o700); err != nil {
		return i18n.Errorf("export: %w", err)
	}
	for _, part := range []string{definitions, clusterWide, namespaced} {
		err := os.Rename(filepath.Join(w.dir, part), filepath.Join(dest, part))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return errors.Join(i18n.Errorf("export: %w", err), w.withdraw(dest))
		}
		w.Parts = append(w.Parts, part)
	}
	return nil
}

// withdraw moves the published parts back to the staging directory.
func (w *writer) withdraw(dest string) error {
	var errs []error
	for _, part := range w.Parts {
		errs = append(errs, os.Rename(filepath.Join(dest, part), filepath.Join(w.dir, part)))
	}
	w.Parts = nil
	return errors.Join(errs...)
}
