package changes

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Action is what happened to an object or a field.
type Action string

// The actions. Their values are stable.
const (
	Created Action = "created"
	Changed Action = "changed"
	Deleted Action = "deleted"
)

// Change is one creation, edit or deletion of an object. Its JSON has no secret values.
type Change struct {
	// ID names the change for `salvor undo`.
	ID string `json:"id"`
	// Group is set if one command seems to have made several changes. `salvor undo` accepts it too.
	Group string `json:"group,omitempty"`
	// At is when it happened. The time of a deletion is approximate.
	At     time.Time    `json:"at"`
	Action Action       `json:"action"`
	Object worklist.Ref `json:"object"`
	// User is from an audit log, and Manager is the field manager. Each is absent if it is unknown.
	User    string `json:"user,omitempty"`
	Manager string `json:"manager,omitempty"`
	// Fields are those that an edit changed.
	Fields []Field `json:"fields,omitempty"`
	// Unknown is set if the content is unknown, so that the change cannot be undone. It says why.
	Unknown i18n.Text `json:"unknown,omitzero"`
	// UntrustedSigner is set if the change was read from a backup or a log whose key only the vault itself vouches for.
	UntrustedSigner string `json:"untrustedSigner,omitempty"`

	// before and after are the decrypted values, which need far less memory than decoded ones.
	before, after []byte
	// paths lead to the fields that an undo reverts.
	paths []fielddiff.Path
	// batch is the same for the changes that one command can make.
	batch string
	// exact is true if At comes from the object.
	exact bool
}

// Decrypt returns the plain form of a value that is encrypted at rest.
type Decrypt func(key string, value []byte) ([]byte, error)

// Interpret returns the change that a write made. It returns false if it is not by a user or a user's tool.
func Interpret(w Write, decrypt Decrypt) (Change, bool) {
	return interpret(w, decrypt, false)
}

// Between is Interpret for two versions with any number of writes between them. It leaves out the fields
// that the control plane or one of the ignored field managers has set. Both versions have the same UID.
func Between(w Write, ignored ...string) (Change, bool) {
	return interpret(w, nil, true, ignored...)
}

func interpret(w Write, decrypt Decrypt, merged bool, ignored ...string) (Change, bool) {
	c, is := newChange(w)
	if !is {
		return c, false
	}
	var errs [2]error
	c.before, errs[0] = decrypted(w.Key, w.Before, decrypt)
	c.after, errs[1] = decrypted(w.Key, w.After, decrypt)
	if place, _ := kube.Split(w.Key); isDerived(w.Key, c.before) || kube.DiffersOnlyInStatus(place.Resource, c.before, c.after) {
		return c, false
	}
	before, after, err := c.versions()
	if err = cmp.Or(errs[0], errs[1], err); err != nil {
		c.Unknown, c.ID = i18n.ErrorText(err), idOf(w, string(w.After))
		return c, !isDerivedKind(c.Object)
	}
	if recreate.Terminating(before) {
		return c, false // its deletion began earlier
	}
	if before != nil && after != nil && uidOf(before) != uidOf(after) { // the request that seemed to create it had failed
		before, c.before = nil, nil
	}
	known := after
	if after == nil {
		known = before
	}
	c.identify(w, known)
	if recreate.Terminating(after) {
		c.Action, c.after = Deleted, nil
	}
	if c.Action != Created && before == nil {
		c.Unknown = i18n.Textf("its earlier version is no longer in etcd's history")
	}
	if c.Action == Deleted {
		c.batch = string(Deleted)
		return c, !isDerivedDeletion(recreate.Object{Ref: c.Object, Body: known}, ignored)
	}
	return c, c.attribute(before, after, merged, ignored)
}

func newChange(w Write) (Change, bool) {
	place, isObject := kube.Split(w.Key)
	r, known := kube.ResourceAt(place.Resource)
	if !known {
		r.Name = place.Resource
	}
	c := Change{At: w.At, Action: Changed,
		Object: worklist.Ref{Group: r.Group, Resource: r.Name, Kind: cmp.Or(r.Kind, r.Name), Namespace: place.Namespace, Name: place.Name}}
	switch {
	case len(w.After) == 0:
		c.Action = Deleted
	case len(w.Before) == 0 && w.Replaces <= 0:
		c.Action = Created
	}
	return c, isObject && isTracked(w.Key)
}

func decrypted(key string, value []byte, decrypt Decrypt) ([]byte, error) {
	if !kube.IsEncrypted(value) || decrypt == nil {
		return value, nil
	}
	return decrypt(key, value)
}

// identify completes the object's reference, and sets an ID that is the same in every source.
func (c *Change) identify(w Write, body map[string]any) {
	if body != nil {
		c.Object.Group, c.Object.Version = kube.SplitAPIVersion(edit.Text(body, "apiVersion"))
		c.Object.Kind = edit.Text(body, "kind")
	}
	switch {
	case w.Replaces < 0:
		c.ID = idOf(w, uidOf(body)+string(w.After))
	case w.Replaces == 0:
		c.ID = idOf(w, uidOf(body))
	default:
		c.ID = idOf(w, "")
	}
}

func idOf(w Write, distinction string) string {
	if w.Replaces > 0 { // a revision is replaced only once
		distinction = ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", w.Key, w.Replaces, distinction))
	return hex.EncodeToString(sum[:idLength/2])
}

const idLength = 8

func uidOf(body map[string]any) string { return edit.Text(body, "metadata", "uid") }

// versions decodes the object before and after the change. A version that is absent or unknown is nil.
func (c Change) versions() (before, after map[string]any, err error) {
	if len(c.before) > 0 {
		before, err = recreate.DecodeStored(c.Object, c.before)
	}
	if len(c.after) > 0 && err == nil {
		after, err = recreate.DecodeStored(c.Object, c.after)
	}
	return before, after, err
}

// attribute finds the fields and the writer of a creation or an edit, and reports whether that is a user.
func (c *Change) attribute(before, after map[string]any, merged bool, ignored []string) bool {
	o := recreate.Object{Ref: c.Object, Body: after}
	isUser := func(w writer) bool { return !w.isController(o) && !slices.Contains(ignored, w.manager) }
	var by writer
	switch {
	case c.Action == Created:
		by = creator(after, isUser)
	case before == nil:
		by = newestWriter(after)
	default:
		fields := fielddiff.Diff(essence(c.Object, before), essence(c.Object, after))
		fields = slices.DeleteFunc(fields, func(f fielddiff.Field) bool {
			w := writerOf(before, after, []fielddiff.Field{f})
			// Any write after an upgrade stores the new defaults. A Secret's data has no owner if it came from stringData.
			isNewDefault := f.From == nil && w.manager == "" && len(writers(after)) > 0 && c.Object.Kind != "Secret"
			return isNewDefault || merged && !isUser(w)
		})
		for _, f := range fields {
			c.paths = append(c.paths, f.Path)
		}
		by = writerOf(before, after, fields)
	}
	wroteThen := c.At.Sub(by.at) < maxDelay
	if !by.at.IsZero() && (before != nil || wroteThen || c.Action == Created) {
		c.At, c.exact = by.at, true
	}
	c.Manager, c.batch = by.manager, by.batch(o)
	hasEffect := c.Action == Created || len(c.paths) > 0 || before == nil && c.exact
	return hasEffect && isUser(by) && !isBookkeeping(o, c.Action)
}

// maxDelay is how much later than a write its source may date it.
const maxDelay = 15 * time.Second

// Reversed returns the opposite change. To undo that is to make the change again.
func (c Change) Reversed() Change {
	c.before, c.after = c.after, c.before
	switch c.Action {
	case Created:
		c.Action = Deleted
	case Deleted:
		c.Action = Created
	case Changed:
	}
	return c
}

// fields returns the edits that undo the change.
func (c Change) fields(before, after map[string]any) []fielddiff.Field {
	return slices.DeleteFunc(fielddiff.Diff(essence(c.Object, after), essence(c.Object, before)), func(f fielddiff.Field) bool { return !c.touches(f.Path) })
}

func (c Change) touches(path fielddiff.Path) bool { return slices.ContainsFunc(c.paths, path.Overlaps) }

// By returns the user, or else the field manager. It is empty if both are unknown.
func (c Change) By() string { return cmp.Or(c.User, c.Manager) }

// IsBySalvor reports whether a case has made the change.
func (c Change) IsBySalvor() bool { return isSalvor(c.Manager) }

// Versions returns the object before and after the change, as far as it exists and is known. They contain secrets.
func (c Change) Versions() (all []recreate.Object) {
	before, after, _ := c.versions() // Unknown has the error
	for _, body := range []map[string]any{before, after} {
		if body != nil {
			all = append(all, recreate.Object{Ref: c.Object, Body: body})
		}
	}
	return all
}
