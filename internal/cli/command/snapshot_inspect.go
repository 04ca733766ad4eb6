package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Inspection describes the contents of a data dir or a snapshot file.
type Inspection struct {
	// Path is the path that was inspected.
	Path string `json:"path"`
	// PathBytes is the exact path if it is not valid UTF-8, which a JSON string cannot hold.
	// Other fields that end in Bytes and accompany a string work the same way.
	PathBytes []byte                 `json:"pathBytes,omitempty"`
	DataDir   *cluster.DataDir       `json:"dataDir,omitempty"`
	Snapshot  *cluster.SnapshotFacts `json:"snapshot,omitempty"`
	// OpenedBy describes which etcd minor versions can open the data, in English.
	OpenedBy string `json:"openedBy,omitempty"`
	// Verified is true if every page and record was read, and for a file also its checksum. If it
	// is false, in-use sizes are 0, damage is found only in the parts that were read, and a
	// file's trailer is not checked and its keys are not counted.
	Verified bool `json:"verified"`
	// Content is present only with --content.
	Content *dbInventory `json:"content,omitempty"`
}

// dbInventory counts live keys.
type dbInventory struct {
	Keys       int64         `json:"keys"`
	LiveBytes  int64         `json:"liveBytes"`
	Leased     int64         `json:"leased"`
	Unreadable int64         `json:"unreadable"`
	Resources  []prefixUsage `json:"resources"`
	// Fattest lists the ten largest prefixes (resource and namespace) by bytes.
	Fattest []prefixUsage `json:"fattest"`
}

// prefixUsage counts the keys and bytes of one resource or prefix.
type prefixUsage struct {
	Prefix      string `json:"prefix"`
	PrefixBytes []byte `json:"prefixBytes,omitempty"`
	Keys        int64  `json:"keys"`
	Bytes       int64  `json:"bytes"`
	// NewestRevision is the highest modification revision below the prefix.
	NewestRevision int64 `json:"newestRevision"`
}

// inspectOptions holds the flags of `salvor snapshot inspect`.
type inspectOptions struct {
	wal           string
	content, full bool
}

func snapshotInspectCommand(sess *session.Session) *cobra.Command {
	var o inspectOptions
	c := &cobra.Command{
		Use:   "inspect PATH",
		Short: "Show the metadata of a snapshot, db file or data dir, and any damage",
		Long: `Show the cluster and member IDs, members, versions, revisions, the last entries of the
WAL and the db, alarms and sizes. Damage is listed with its file and offset, and the
exit code is 3 if there is any. For a db larger than 256 MiB, only the metadata is
read, which takes less than a second. Use --full to verify every page and record.`,
		Args: cobra.ExactArgs(1),
	}
	flags.AddWALDir(c, &o.wal)
	c.Flags().BoolVar(&o.full, "full", false, "read and verify every page and record, even in a large db")
	c.Flags().BoolVar(&o.content, "content", false, "also count keys and bytes by resource, and list the ten largest prefixes")
	c.RunE = func(c *cobra.Command, args []string) error {
		input, err := openInput(c.Context(), sess, args[0], sourceIn(o.wal, ""))
		if damage, ok := errors.AsType[*opener.DamageError](err); ok {
			f := cluster.SnapshotFacts{Path: damage.Name, Trailer: cluster.TrailerUnread, DB: cluster.Unknown[cluster.DB]("%s", damage.Why), Damage: []cluster.Damage{damage.Damage()}}
			showInspection(sess.UI, Inspection{Path: damage.Name, Snapshot: &f}, f.Damage)
			return exit.ErrFindings
		}
		if err != nil {
			return err
		}
		defer input.Close()
		i, damage, err := inspectInput(c.Context(), input, o.full)
		if err != nil {
			return input.Explain(err)
		}
		if o.content {
			if i.Content, err = takeInventory(c.Context(), input.DB); err != nil {
				sess.UI.Noticef("cannot count the keys: %v", input.Explain(err))
			}
		}
		showInspection(sess.UI, i, damage)
		return exit.IfFindings(len(damage) > 0 || isUnusable(i), nil)
	}
	return c
}

// largeDBSize is the size from which a db is read completely only with --full.
const largeDBSize = 256 << 20

// inspectInput inspects a data dir or snapshot. Of a large db it reads only the metadata, unless full is set.
func inspectInput(ctx context.Context, input *opener.Input, full bool) (Inspection, []cluster.Damage, error) {
	if info, err := os.Stat(input.DB); err != nil || info.Size() < largeDBSize {
		full = true
	}
	i := Inspection{Path: input.Name, PathBytes: cluster.BytesIfInvalidUTF8(input.Name), Verified: full}
	if input.IsDataDir() {
		d, err := datadir.InspectCopy(ctx, input.Dir, input.WAL, !full)
		d.Path, d.WALDir, d.Received = input.Name, input.Rename(d.WALDir), input.Rename(d.Received)
		d.DB.Why, d.DB.WhyText = input.Rename(d.DB.Why), input.RenameText(d.DB.WhyText)
		if err == nil {
			d.Damage, err = withChecksumDamage(ctx, input, d.Damage, full)
		}
		i.DataDir, i.OpenedBy = &d, compatibleVersions(d.DB).String()
		return i, d.Damage, err
	}
	inspect := datadir.QuickInspectSnapshot
	if full {
		inspect = datadir.InspectSnapshot
	}
	f, err := inspect(ctx, input.DB)
	f.Path = input.Name
	if err == nil {
		f.Damage, err = withChecksumDamage(ctx, input, f.Damage, full && f.Trailer != cluster.TrailerGood)
	}
	i.Snapshot, i.OpenedBy = &f, compatibleVersions(f.DB).String()
	return i, f.Damage, err
}

// withChecksumDamage adds the damage of the input's archive, and if verify is set, a wrong checksum.
func withChecksumDamage(ctx context.Context, input *opener.Input, damage []cluster.Damage, verify bool) ([]cluster.Damage, error) {
	damage = input.RenameDamage(damage)
	if input.ArchiveDamage != nil {
		return append(damage, archiveDamage(input)), nil
	}
	if !verify {
		return damage, nil
	}
	wrong, err := input.Verify(ctx)
	if wrong != nil {
		damage = append(damage, wrong.Damage())
	}
	return damage, err
}

// isUnusable reports whether the db is unreadable, or the snapshot does not match its checksum.
func isUnusable(i Inspection) bool {
	return !i.db().OK || (i.Snapshot != nil && i.Snapshot.Trailer == cluster.TrailerWrong)
}

// db returns the db of the inspected data dir or snapshot.
func (i Inspection) db() cluster.Known[cluster.DB] {
	if i.DataDir != nil {
		return i.DataDir.DB
	}
	return i.Snapshot.DB
}

// compatibleVersions describes which etcd minor versions can open a db. A server refuses a cluster
// or storage version above its own (server/etcdserver/version/downgrade.go, MustDetectDowngrade;
// server/storage/schema/schema.go, Validate).
func compatibleVersions(db cluster.Known[cluster.DB]) i18n.Text {
	if !db.OK {
		return i18n.Text{}
	}
	newest := max(minorVersion(db.Value.ClusterVersion), minorVersion(db.Value.StorageVersion))
	if newest == 0 {
		return i18n.Text{}
	}
	return i18n.Textf("etcd 3.%d, or later versions one minor at a time; older versions need restore --target-version", newest)
}

// minorVersion returns the minor version of "3.6.0" or "3.6", or 0 if it is not an etcd 3 version.
func minorVersion(version string) int {
	var major, m int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &m); err != nil || major != 3 {
		return 0
	}
	return m
}

// takeInventory counts the live keys of a db.
func takeInventory(ctx context.Context, db string) (*dbInventory, error) {
	total := &dbInventory{}
	resources, prefixes := map[string]*prefixUsage{}, map[string]*prefixUsage{}
	add := func(m map[string]*prefixUsage, prefix string, kv *mvccpb.KeyValue) {
		s := m[prefix]
		if s == nil {
			s = &prefixUsage{Prefix: prefix, PrefixBytes: cluster.BytesIfInvalidUTF8(prefix)}
			m[prefix] = s
		}
		s.Keys++
		s.Bytes += int64(len(kv.Key) + len(kv.Value))
		s.NewestRevision = max(s.NewestRevision, kv.ModRevision)
	}
	root := objects.PrefixOf(ctx, db)
	err := datadir.Each(ctx, db, 0, func(kv *mvccpb.KeyValue) error {
		total.Keys++
		total.LiveBytes += int64(len(kv.Key) + len(kv.Value))
		if kv.Lease != 0 {
			total.Leased++
		}
		if _, err := kube.Decode(string(kv.Key), kv.Value); err != nil {
			total.Unreadable++
		}
		resource, prefix := "(other)", "(other)"
		if p, ok := kube.Split(root.Standard(string(kv.Key))); ok {
			resource, prefix = p.Resource, root.Stored(kube.Root+p.Resource+"/")
			if p.Namespace != "" {
				prefix += p.Namespace + "/"
			}
		}
		add(resources, resource, kv)
		add(prefixes, prefix, kv)
		return nil
	})
	total.Resources, total.Fattest = largestFirst(resources), largestFirst(prefixes)
	total.Fattest = total.Fattest[:min(10, len(total.Fattest))]
	return total, err
}

// largestFirst returns the values of m, sorted by size in descending order.
func largestFirst(m map[string]*prefixUsage) []prefixUsage {
	out := []prefixUsage{}
	for _, s := range m {
		out = append(out, *s)
	}
	slices.SortFunc(out, func(a, b prefixUsage) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), strings.Compare(a.Prefix, b.Prefix))
	})
	return out
}

func showInspection(ui *console.UI, i Inspection, damage []cluster.Damage) {
	ui.JSON("SnapshotInspection", i)
	sheet := console.Sheet{Lang: ui.OutputLanguage()}
	sheet.Row(i18n.Textf("path"), "%s", i.Path)
	if i.DataDir != nil {
		dataDirRows(&sheet, *i.DataDir)
	} else if !i.Snapshot.Modified.IsZero() { // otherwise nothing could be extracted
		sheet.Row(i18n.Textf("size"), "%s", i18n.Size(i.Snapshot.Size))
		sheet.Row(i18n.Verbatim("sha256"), "%s", checksumText(i.Snapshot.SHA256))
		sheet.Row(i18n.Textf("trailer"), "%s", trailerText(i.Snapshot.Trailer))
		dbRows(&sheet, i.Snapshot.DB)
		if i.Verified {
			sheet.Row(i18n.Textf("live keys"), "%d", i.Snapshot.Keys)
		}
		sheet.Row(i18n.Textf("modified"), "%s", i.Snapshot.Modified.UTC().Format(time.RFC3339))
	}
	if i.OpenedBy != "" {
		sheet.Row(i18n.Textf("compatible with"), "%s", compatibleVersions(i.db()))
	}
	damageRows(&sheet, damage, i.db().Value.InUse > 0)
	if !i.Verified && i.db().OK {
		sheet.Row(i18n.Textf("verified"), "no: use --full to read every page and record")
	}
	inventoryRows(&sheet, i.Content)
	ui.Printf("%s", sheet.String())
}

func trailerText(t cluster.Trailer) i18n.Text {
	switch t {
	case cluster.TrailerGood:
		return i18n.Textf("good: the checksum matches what the server sent")
	case cluster.TrailerUnread:
		return i18n.Textf("not checked: use --full")
	case cluster.TrailerWrong:
		return i18n.Textf("WRONG: the checksum does not match what the server sent")
	}
	return i18n.Textf("missing: there is no checksum to verify (normal for a db file)")
}

func checksumText(sum string) i18n.Text {
	if sum == "" {
		return i18n.Textf("not computed: use --full")
	}
	return i18n.Verbatim(sum)
}
