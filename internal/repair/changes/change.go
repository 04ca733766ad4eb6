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
	// Group is set if one command seems to have made several changes in a namespace, and the list has all of
	// them. `salvor undo` accepts it too. GroupName names the Helm release and its revision, if that is the command.
	Group     string `json:"group,omitempty"`
	GroupName string `json:"groupName,omitempty"`
	// Command is like Group, but spans the namespaces.
	Command string `json:"-"`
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
	// scalesTo is the new number of replicas, if no other field is known to have changed.
	scalesTo any
	// batch is the same for the changes that one command can make.
	batch string
	// exact is true if At comes from the object.
	exact bool
	// wasSuperseded is true if a deleted object had the label with which Helm marks the record of an earlier revision.
	wasSuperseded bool
	// release is the Helm release that the object belongs to, if any.
	release recreate.Release
	// hint is set for a write that is no change, but explains others. Arrange removes it.
	hint *hint
}

// Decrypt returns the plain form of a value that is encrypted at rest.
type Decrypt func(key string, value []byte) ([]byte, error)

// Interpret returns the change that a write made. It returns false if it is not by a user or a user's tool.
// describe also sets its Fields, if that is true of its object.
func Interpret(w Write, decrypt Decrypt, describe func(worklist.Ref) bool) (Change, bool) {
	return interpreter{decrypt: decrypt, describe: describe}.interpret(w)
}

// interpreter turns writes into changes.
type interpreter struct {
	decrypt  Decrypt
	describe func(worklist.Ref) bool
	// merged is true if any number of writes lie between two versions. ignored are field managers that count as no user.
	merged  bool
	ignored []string
}

// Between is Interpret for two versions with any number of writes between them. It leaves out the fields
// that the control plane or one of the ignored field managers has set. Both versions have the same UID.
func Between(w Write, ignored ...string) (Change, bool) {
	return interpreter{merged: true, ignored: ignored}.interpret(w)
}

func (in interpreter) interpret(w Write) (Change, bool) {
	c, is := newChange(w)
	if !is {
		return c, false
	}
	var errs [2]error
	c.before, errs[0] = decrypted(w.Key, w.Before, in.decrypt)
	c.after, errs[1] = decrypted(w.Key, w.After, in.decrypt)
	if c.hint = hintOf(c); c.hint != nil && !in.merged {
		c.ID = idOf(w, string(w.After))
		return c, true
	}
	if c.hint = nil; isNoChange(w.Key, c.before, c.after) {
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
	if release, isOfHelm := recreate.ReleaseOf(recreate.Object{Ref: c.Object, Body: known}); isOfHelm {
		c.release = release
	}
	if recreate.Terminating(after) {
		c.Action, c.after = Deleted, nil
	}
	if c.Action != Created && before == nil {
		c.Unknown = i18n.Textf("its earlier version is no longer in etcd's history")
	}
	if c.Action == Deleted {
		c.batch, c.wasSuperseded = string(Deleted), edit.Text(before, "metadata", "labels", "status") == "superseded"
		return c, !isDerivedDeletion(recreate.Object{Ref: c.Object, Body: known}, in.ignored)
	}
	isChange := c.attribute(before, after, in)
	c.scalesTo = onlyReplicas(after, c.paths)
	if isChange && len(c.paths) > 0 && in.describe != nil && in.describe(c.Object) {
		c.Fields = describe(c.Object, before, after, c.paths)
	}
	return c, isChange
}

// isNoChange recognizes most writes of controllers without decoding them.
func isNoChange(key string, before, after []byte) bool {
	place, _ := kube.Split(key)
	return isDerived(key, before) || kube.DiffersOnlyInStatus(place.Resource, before, after)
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
func (c *Change) attribute(before, after map[string]any, in interpreter) bool {
	o := recreate.Object{Ref: c.Object, Body: after}
	isUser := func(w writer) bool { return !w.isController(o) && !slices.Contains(in.ignored, w.manager) }
	var by writer
	leftNoTrace := false
	switch {
	case c.Action == Created:
		by = creator(after, isUser)
	case before == nil && c.At.Sub(lastWritten(after)) >= maxDelay: // only a scaling or a removal of fields records no time
		leftNoTrace = len(writers(after)) > 0
	case before == nil:
		by = newestWriter(after)
	default:
		fields := fielddiff.Diff(essence(c.Object, before), essence(c.Object, after))
		fields = slices.DeleteFunc(fields, func(f fielddiff.Field) bool {
			if f.From != nil && !in.merged {
				return false
			}
			w := writerOf(before, after, []fielddiff.Field{f})
			// Any write after an upgrade stores the new defaults. A Secret's data has no owner if it came from stringData.
			isNewDefault := f.From == nil && w.manager == "" && len(writers(after)) > 0 && c.Object.Kind != "Secret"
			return isNewDefault || in.merged && !isUser(w)
		})
		for _, f := range fields {
			c.paths = append(c.paths, f.Path)
		}
		by = writerOf(before, after, fields)
	}
	wroteThen := c.At.Sub(by.at) < maxDelay
	if c.isPlausible(by.at, in.merged) && (before != nil || wroteThen || c.Action == Created) {
		c.At, c.exact = by.at, true
	}
	c.Manager, c.batch = by.manager, by.batch(o)
	hasEffect := c.Action == Created || len(c.paths) > 0 || before == nil && c.exact || leftNoTrace
	return hasEffect && isUser(by) && !isBookkeeping(o, c.Action)
}

// isPlausible reports whether the write can have happened at the time that its object claims. A client may set that
// time, and a restored object has its old ones. Only the end of the period between two versions is known.
func (c *Change) isPlausible(claimed time.Time, merged bool) bool {
	const tolerance = time.Minute
	late := claimed.Sub(c.At)
	return !claimed.IsZero() && late <= tolerance && (merged || late >= -tolerance)
}

// maxDelay is how much later than a write its source may date it.
const maxDelay = 15 * time.Second

// DropValues frees the object's content. The change can still be shown, but not described or undone.
func (c *Change) DropValues() { c.before, c.after, c.paths = nil, nil, nil }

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
