package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// readOptions are the flags of snapshot ls and get.
type readOptions struct {
	sourceFlags
	raw bool
}

// keyLine is one key with what its value says of itself.
type keyLine struct {
	Key string `json:"key"`
	// KeyBytes is the key where it is no UTF-8, which JSON cannot carry as text.
	KeyBytes       []byte `json:"keyBytes,omitempty"`
	CreateRevision int64  `json:"createRevision"`
	ModRevision    int64  `json:"modRevision"`
	Version        int64  `json:"version"`
	Lease          int64  `json:"lease,omitempty"`
	Bytes          int    `json:"bytes"`
	// Encoding is that of the value; "unreadable" when it is none of these.
	Encoding   string    `json:"encoding"`
	APIVersion string    `json:"apiVersion,omitempty"`
	Kind       string    `json:"objectKind,omitempty"`
	Namespace  string    `json:"namespace,omitempty"`
	Name       string    `json:"name,omitempty"`
	UID        string    `json:"uid,omitempty"`
	Created    time.Time `json:"created,omitzero"`
	// Provider is that of an encrypted value.
	Provider string `json:"encryptedWith,omitempty"`
	// Unreadable says why the value is not what its key promises.
	Unreadable string `json:"unreadable,omitempty"`
	// Value is there when one key was asked for, and not in a list.
	Value []byte `json:"value,omitempty"`
}

// keyList is a list of keys in byte order, without their values.
type keyList struct {
	Keys []keyLine `json:"keys"`
}

func newKeyLine(kv *mvccpb.KeyValue) keyLine {
	l := keyLine{
		Key: string(kv.Key), KeyBytes: cluster.Inexact(string(kv.Key)), CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
		Lease: kv.Lease, Bytes: len(kv.Value),
	}
	o, err := kube.Decode(l.Key, kv.Value)
	if err != nil {
		l.Encoding, l.Unreadable = "unreadable", err.Error()
		return l
	}
	l.Encoding, l.Kind, l.Namespace, l.Name, l.UID, l.Created = string(o.Encoding), o.Kind, o.Namespace, o.Name, o.UID, o.Created
	l.APIVersion = strings.TrimPrefix(o.Group+"/"+o.Version, "/")
	l.Provider = o.Provider
	return l
}

func (a *app) snapshotListCommand() *cobra.Command {
	var o readOptions
	c := &cobra.Command{
		Use:   "ls SOURCE [PREFIX]",
		Short: "List the live keys of a snapshot, data dir or backup",
		Long: `Ls lists keys in byte order with modification revision, version, size and kind.
PREFIX begins with / or is a path below /registry.

` + sourceHelp + `

Examples:
  salvor snapshot ls /backup/etcd/snap.db secrets/kube-system/
  salvor snapshot ls vault:newest configmaps/

` + exitCodes,
		Args: args(cobra.RangeArgs(1, 2)),
	}
	o.addPlace(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		prefix := ""
		if len(list) == 2 {
			prefix = fullKey(list[1])
		}
		var w interface {
			line(keyLine) error
			end() error
		} = textList{a.out}
		if a.output == "json" {
			w = &jsonList{w: a.out}
		}
		err := a.read(c, list[0], &o, func(kv *mvccpb.KeyValue) error {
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

// read visits every live key of a source, with its value as etcd has it.
func (a *app) read(c *cobra.Command, name string, o *readOptions, visit func(*mvccpb.KeyValue) error) error {
	if !isFile(name) {
		source, err := a.openSource(c, name, &o.sourceFlags)
		if err != nil {
			return err
		}
		defer source.Close()
		return source.Records(c.Context(), visit)
	}
	s, err := newSubject(name, o.wal)
	if err != nil {
		return err
	}
	db, done, err := a.image(c.Context(), s, o.scratch.dir)
	if err != nil {
		return err
	}
	defer done()
	return datadir.Each(c.Context(), db, o.options.Revision, visit)
}

// fullKey puts /registry before what is given without it.
func fullKey(s string) string {
	if s == "" || strings.HasPrefix(s, "/") || s == "compact_rev_key" {
		return s
	}
	return kube.Root + s
}

type textList struct{ w io.Writer }

func (t textList) line(l keyLine) error {
	_, err := fmt.Fprintf(t.w, "%12d %8d %10d  %-24s %s\n", l.ModRevision, l.Version, l.Bytes, cluster.PrintableLine(l.what()), cluster.PrintableKey(l.Key))
	return err
}

func (t textList) end() error { return nil }

// what names the kind of a value.
func (l keyLine) what() string {
	switch {
	case l.Kind != "":
		return l.Kind
	case l.Provider != "":
		return l.Encoding + " (" + l.Provider + ")"
	}
	return l.Encoding
}

// jsonList writes a list key by key, whatever its length.
type jsonList struct {
	w     io.Writer
	lines int
}

func (j *jsonList) line(l keyLine) error {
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
		return report.JSON(j.w, "SnapshotKeys", keyList{[]keyLine{}})
	}
	_, err := io.WriteString(j.w, "\n  ]\n}\n")
	return err
}

var errFound = i18n.Errorf("found")

func (a *app) snapshotGetCommand() *cobra.Command {
	var o readOptions
	c := &cobra.Command{
		Use:   "get SOURCE KEY",
		Short: "Print one key of a snapshot, data dir or backup",
		Long: `Get prints what is known of a key and, when it is text, its value. --raw writes
the value's bytes and nothing else, ready for etcdctl put. KEY begins with / or
is a path below /registry. An object as YAML: ` + "`salvor browse SOURCE -- kubectl get`" + `.

` + sourceHelp + `

Example:
  salvor snapshot get /backup/etcd/snap.db configmaps/kube-system/coredns --raw

` + exitCodes,
		Args: args(cobra.ExactArgs(2)),
	}
	o.addPlace(c)
	c.Flags().BoolVar(&o.raw, "raw", false, "write the value's bytes and nothing else")
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		key := fullKey(list[1])
		var found keyLine
		err := a.read(c, list[0], &o, func(kv *mvccpb.KeyValue) error {
			if string(kv.Key) != key && string(kv.Key) != list[1] {
				return nil
			}
			found = newKeyLine(kv)
			found.Value = append([]byte(nil), kv.Value...)
			return errFound
		})
		if err == nil {
			return i18n.WithHint(i18n.Errorf("no key %q lives there", key), "`salvor snapshot ls %s` lists what does", list[0])
		}
		if !errors.Is(err, errFound) {
			return err
		}
		return a.showKey(found, o.raw)
	}
	return c
}

func (a *app) showKey(l keyLine, raw bool) error {
	switch {
	case raw:
		_, err := a.out.Write(l.Value)
		return err
	case a.output == "json":
		return report.JSON(a.out, "SnapshotKey", l)
	}
	text := fmt.Sprintf("key              %s\nkind             %s\ncreate revision  %d\nmod revision     %d\nversion          %d\n",
		cluster.PrintableKey(l.Key), cluster.PrintableLine(strings.TrimSpace(l.what()+" "+strings.Trim(l.APIVersion, "/"))), l.CreateRevision, l.ModRevision, l.Version)
	if l.Lease != 0 {
		text += fmt.Sprintf("lease            %x\n", l.Lease)
	}
	if !l.Created.IsZero() {
		text += fmt.Sprintf("created          %s\n", l.Created.Format(time.RFC3339))
	}
	if l.Unreadable != "" {
		text += fmt.Sprintf("unreadable       %s\n", cluster.PrintableLine(l.Unreadable))
	}
	text += fmt.Sprintf("bytes            %d\n", l.Bytes)
	if isText(l.Value) {
		text += "\n" + strings.TrimSuffix(string(l.Value), "\n") + "\n"
	} else {
		text += "\nThe value is binary: --raw writes it.\n"
	}
	return a.text("%s", text)
}

// isText tells whether a value can be shown on a terminal.
func isText(b []byte) bool {
	if !utf8.Valid(b) {
		return false
	}
	return !strings.ContainsFunc(string(b), func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' })
}
