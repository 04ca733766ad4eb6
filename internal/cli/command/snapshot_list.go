package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// readOptions holds the flags of `salvor snapshot ls` and `salvor snapshot get`.
type readOptions struct {
	flags.Source
	raw bool
}

// KeyLine is one key, with metadata decoded from its value.
type KeyLine struct {
	Key string `json:"key"`
	// KeyBytes is the exact key if it is not valid UTF-8, which a JSON string cannot hold.
	KeyBytes       []byte `json:"keyBytes,omitempty"`
	CreateRevision int64  `json:"createRevision"`
	ModRevision    int64  `json:"modRevision"`
	Version        int64  `json:"version"`
	Lease          int64  `json:"lease,omitempty"`
	Bytes          int    `json:"bytes"`
	// Encoding is the encoding of the value, or "unreadable" if it cannot be decoded.
	Encoding   string    `json:"encoding"`
	APIVersion string    `json:"apiVersion,omitempty"`
	Kind       string    `json:"objectKind,omitempty"`
	Namespace  string    `json:"namespace,omitempty"`
	Name       string    `json:"name,omitempty"`
	UID        string    `json:"uid,omitempty"`
	Created    time.Time `json:"created,omitzero"`
	// Provider is the encryption provider of an encrypted value.
	Provider string `json:"encryptedWith,omitempty"`
	// Unreadable says why the value is not the object that its key implies.
	Unreadable string `json:"unreadable,omitempty"`
	// Value is present for `snapshot get`, but not in a list.
	Value []byte `json:"value,omitempty"`

	unreadable error
}

// KeyList is a list of keys in byte order, without their values.
type KeyList struct {
	Keys []KeyLine `json:"keys"`
}

func newKeyLine(kv *mvccpb.KeyValue) KeyLine {
	l := KeyLine{
		Key: string(kv.Key), KeyBytes: cluster.BytesIfInvalidUTF8(string(kv.Key)), CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
		Lease: kv.Lease, Bytes: len(kv.Value),
	}
	o, err := kube.Decode(l.Key, kv.Value)
	if err != nil {
		l.Encoding, l.Unreadable, l.unreadable = "unreadable", err.Error(), err
		return l
	}
	l.Encoding, l.Kind, l.Namespace, l.Name, l.UID, l.Created = string(o.Encoding), o.Kind, o.Namespace, o.Name, o.UID, o.Created
	l.APIVersion = strings.TrimPrefix(o.Group+"/"+o.Version, "/")
	l.Provider = o.Provider
	return l
}

func snapshotListCommand(sess *session.Session) *cobra.Command {
	var o readOptions
	c := &cobra.Command{
		Use:   "ls SOURCE [PREFIX]",
		Short: "List the live keys of a snapshot, data dir or backup",
		Long: `List keys in byte order, with their modification revision, version, size and kind.
A PREFIX that does not start with / is relative to the API server's prefix,
usually /registry.

` + flags.SourceHelp,
		Args: cobra.RangeArgs(1, 2),
	}
	o.AddLocationFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		prefix := ""
		if len(args) == 2 {
			prefix = args[1]
		}
		var w interface {
			line(KeyLine) error
			end() error
		} = textList{sess.UI.Out}
		if sess.UI.IsJSON() {
			w = &jsonList{w: sess.UI.Out}
		}
		err := eachKey(sess, c, args[0], prefix, &o, func(prefix string, kv *mvccpb.KeyValue) error {
			if !strings.HasPrefix(string(kv.Key), prefix) {
				return nil
			}
			return w.line(newKeyLine(kv))
		})
		if err != nil {
			return err
		}
		return w.end()
	}
	return c
}

// eachKey calls visit for every live key of a source, with its value as stored in etcd. It also passes the
// full form of wanted, a key or prefix that may be relative.
func eachKey(sess *session.Session, c *cobra.Command, name, wanted string, o *readOptions, visit func(wanted string, kv *mvccpb.KeyValue) error) error {
	ctx := c.Context()
	isRelative := wanted != "" && !strings.HasPrefix(wanted, "/") && wanted != "compact_rev_key" // the API server keeps that outside its prefix
	visitRecord := func(kv *mvccpb.KeyValue) error { return visit(wanted, kv) }
	if !isFile(name) {
		source, err := o.Source.Open(sess, c, name)
		if err != nil {
			return err
		}
		defer source.Close()
		if isRelative {
			wanted = source.Prefix().Stored(kube.Root + wanted)
		}
		return source.Records(ctx, visitRecord)
	}
	input, db, err := openToShow(ctx, sess, name, o.Source)
	if err != nil {
		return err
	}
	defer input.Close()
	if isRelative {
		wanted = objects.PrefixOf(ctx, db).Stored(kube.Root + wanted)
	}
	return input.Explain(datadir.Each(ctx, db, o.Options.Revision, visitRecord))
}

// textList writes a key list as text, one key per line.
type textList struct{ w io.Writer }

func (t textList) line(l KeyLine) error {
	_, err := fmt.Fprintf(t.w, "%12d %8d %10d  %-24s %s\n", l.ModRevision, l.Version, l.Bytes, cluster.PrintableLine(l.valueKind()), cluster.PrintableKey(l.Key))
	return err
}

func (t textList) end() error { return nil }

// valueKind returns the kind of the object, or else the encoding of the value.
func (l KeyLine) valueKind() string {
	switch {
	case l.Kind != "":
		return l.Kind
	case l.Provider != "":
		return l.Encoding + " (" + l.Provider + ")"
	}
	return l.Encoding
}

// jsonList streams a key list as JSON, so that the list need not fit in memory.
type jsonList struct {
	w     io.Writer
	lines int
}

func (j *jsonList) line(l KeyLine) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	head := ",\n    "
	if j.lines == 0 {
		head = "{\n  \"kind\": \"SnapshotKeys\",\n  \"keys\": [\n    "
	}
	j.lines++
	_, err = fmt.Fprintf(j.w, "%s%s", head, cluster.PrintableJSON(b))
	return err
}

func (j *jsonList) end() error {
	if j.lines == 0 {
		return report.JSON(j.w, "SnapshotKeys", KeyList{[]KeyLine{}})
	}
	_, err := io.WriteString(j.w, "\n  ]\n}\n")
	return err
}

// errFound stops the iteration once the key is found.
var errFound = i18n.Errorf("found")

func snapshotGetCommand(sess *session.Session) *cobra.Command {
	var o readOptions
	c := &cobra.Command{
		Use:   "get SOURCE KEY",
		Short: "Print one key of a snapshot, data dir or backup",
		Long: `Print the metadata of a key, and its value if that is text. With --raw, print only
the bytes of the value, suitable for "etcdctl put". A KEY that does not start with /
is relative to the API server's prefix, usually /registry. To see an object as YAML,
use "salvor backup browse SOURCE -- kubectl get".

` + flags.SourceHelp,
		Args: cobra.ExactArgs(2),
	}
	o.AddLocationFlags(c)
	c.Flags().BoolVar(&o.raw, "raw", false, "print only the bytes of the value")
	c.RunE = func(c *cobra.Command, args []string) error {
		key := args[1]
		if o.Options.OnlyKey = key; !strings.HasPrefix(key, "/") {
			o.Options.OnlyKey = kube.Root + key
		}
		var found KeyLine
		err := eachKey(sess, c, args[0], args[1], &o, func(wanted string, kv *mvccpb.KeyValue) error {
			if key = wanted; string(kv.Key) != key && string(kv.Key) != args[1] {
				return nil
			}
			found = newKeyLine(kv)
			found.Value = slices.Clone(kv.Value)
			return errFound
		})
		if err == nil {
			return i18n.WithHint(i18n.Errorf("key %q not found", key), "run `salvor snapshot ls %s` to list the keys", cmdline.QuoteShell(args[0]))
		}
		if !errors.Is(err, errFound) {
			return err
		}
		return showKey(sess.UI, found, o.raw)
	}
	return c
}

func showKey(ui *console.UI, l KeyLine, raw bool) error {
	switch {
	case raw:
		_, err := ui.Out.Write(l.Value)
		return err
	case ui.IsJSON():
		return ui.JSON("SnapshotKey", l)
	}
	var text string
	row := func(name i18n.Text, value any) {
		text += fmt.Sprintf("%s %v\n", report.Pad(name.In(ui.OutputLanguage()), 16), value)
	}
	row(i18n.Textf("key"), cluster.PrintableKey(l.Key))
	row(i18n.Textf("kind"), cluster.PrintableLine(strings.TrimSpace(l.valueKind()+" "+strings.Trim(l.APIVersion, "/"))))
	row(i18n.Textf("create revision"), l.CreateRevision)
	row(i18n.Textf("mod revision"), l.ModRevision)
	row(i18n.Textf("version"), l.Version)
	if l.Lease != 0 {
		row(i18n.Textf("lease"), fmt.Sprintf("%x", l.Lease))
	}
	if !l.Created.IsZero() {
		row(i18n.Textf("created"), l.Created.Format(time.RFC3339))
	}
	if l.Unreadable != "" {
		row(i18n.Textf("unreadable"), cluster.PrintableLine(ui.Sprintf("%s", l.unreadable)))
	}
	row(i18n.Textf("bytes"), l.Bytes)
	if isText(l.Value) {
		text += "\n" + strings.TrimSuffix(string(l.Value), "\n") + "\n"
	} else {
		text += "\n" + ui.Sprintf("The value is binary. Use --raw to print it.") + "\n"
	}
	return ui.Printf("%s", text)
}

// isText reports whether a value is safe to print on a terminal.
func isText(b []byte) bool {
	if !utf8.Valid(b) {
		return false
	}
	return !strings.ContainsFunc(string(b), func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' })
}
