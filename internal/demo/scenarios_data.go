package demo

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// tunePowerCut makes m1 commit to its db immediately. The dbs of m2 and m3 stay behind their WALs,
// because no timer, batch limit or snapshot triggers a commit.
func tunePowerCut(c *Cluster) error {
	lazy := Tuning{BatchInterval: time.Hour, BatchLimit: 1 << 30, SnapshotCount: 1 << 30}
	return errors.Join(
		c.Tune("m1", Tuning{BatchInterval: 10 * time.Millisecond}),
		c.Tune("m2", lazy), c.Tune("m3", lazy))
}

// powerCut simulates a power failure. m1 is killed first, so it has the highest db revision but the
// shortest WAL, which is then damaged in the middle. m2 and m3 continue, and are killed with their
// dbs far behind their WALs; m2's db is then damaged. m3 is the leader and is killed last, so it
// has the most up-to-date WAL and is the correct source.
func powerCut(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "power-cut", Survivor: "m3"}
	return a.finish(w, a.cutPower(ctx, c, w))
}

func (a *Aftermath) cutPower(ctx context.Context, c *Cluster, w *Writer) error {
	if err := c.MoveLeader(ctx, "m3"); err != nil {
		return err
	}
	if err := w.WaitAcked(ctx, 50); err != nil {
		return err
	}
	_ = wait.Sleep(ctx, 50*time.Millisecond) // m1 flushes
	if err := c.Kill("m1"); err != nil {
		return err
	}
	if err := w.WaitAcked(ctx, 150); err != nil {
		return err
	}
	if err := checkLeader(ctx, c, "m3"); err != nil {
		return err
	}
	for _, name := range []string{"m2", "m3"} { // the leader last
		if err := c.Kill(name); err != nil {
			return err
		}
	}
	if err := a.checkPowerCut(c); err != nil {
		return err
	}
	wal, err := c.damageWAL("m1")
	if err != nil {
		return err
	}
	pages, err := c.damageDB("m2", 6)
	a.Damaged = append([]Damaged{wal}, pages...)
	a.note("m1: damaged the WAL at byte %d of %s; m2: inverted %d {page|pages} of the db", wal.Offset, filepath.Base(wal.File), len(pages))
	return err
}

// checkPowerCut verifies that the highest db revision and the most up-to-date WAL are on different
// members.
func (a *Aftermath) checkPowerCut(c *Cluster) error {
	disks := map[string]DiskState{}
	for _, name := range Names() {
		r, err := c.ReadDiskState(name)
		if err != nil {
			return err
		}
		disks[name] = r
		a.note("%s: db at revision %d and index %d, WAL ends at term %d index %d", name, r.Revision, r.ConsistentIndex, r.LastTerm, r.LastIndex)
	}
	m1, m2, m3 := disks["m1"], disks["m2"], disks["m3"]
	if m1.Revision <= m2.Revision || m1.Revision <= m3.Revision {
		return i18n.Errorf("m1's db should be the newest, but the revisions are %d, %d, %d", m1.Revision, m2.Revision, m3.Revision)
	}
	newer := func(x, y DiskState) bool {
		return x.LastTerm > y.LastTerm || (x.LastTerm == y.LastTerm && x.LastIndex > y.LastIndex)
	}
	if !newer(m3, m1) || newer(m2, m3) {
		return i18n.Errorf("m3's WAL should be the most up to date: %+v, %+v, %+v", m1, m2, m3)
	}
	return nil
}

// allLost saves a snapshot, lets writes continue, and then deletes all data dirs. The writer is
// paused during the failure, so that the ledger, the witness file and etcd agree on the last write.
func allLost(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "all-lost"}
	return a.finish(w, a.loseAll(ctx, c, w))
}

func (a *Aftermath) loseAll(ctx context.Context, c *Cluster, w *Writer) error {
	var err error
	if a.Snapshot, err = c.SaveSnapshot(ctx, "m1"); err != nil {
		return err
	}
	snapshot, err := readDBState(a.Snapshot)
	if err != nil {
		return err
	}
	a.SnapshotRevision = snapshot.Revision
	if err := w.WaitAcked(ctx, 200); err != nil {
		return err
	}
	if err := w.Pause(); err != nil {
		return err
	}
	defer w.Resume()
	if err := c.KillAll(); err != nil {
		return err
	}
	if err := a.destroy(c, Names()...); err != nil {
		return err
	}
	record, err := ReadLedger(c.LedgerPath())
	if err != nil {
		return err
	}
	a.Newer = record.AcknowledgedBetween(a.SnapshotRevision, record.MaxRevision)
	a.note("the snapshot %s ends at revision %d; %d acknowledged {write|writes} came after it", filepath.Base(a.Snapshot), a.SnapshotRevision, a.Newer)
	return nil
}

// SaveSnapshot saves a member's snapshot, including its sha256 trailer, to the cluster's snapshot
// directory and returns its path.
func (c *Cluster) SaveSnapshot(ctx context.Context, name string) (string, error) {
	client, err := c.Client(name)
	if err != nil {
		return "", err
	}
	defer client.Close()
	resp, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		return "", i18n.Errorf("save snapshot of %s: %w", name, err)
	}
	defer resp.Snapshot.Close()
	path := filepath.Join(c.SnapshotDir(), "etcd-"+time.Now().UTC().Format("20060102-150405.000")+".db")
	if err := saveFile(path, resp.Snapshot); err != nil {
		return "", i18n.Errorf("save snapshot of %s: %w", name, err)
	}
	return path, nil
}

// saveFile writes a file under a temporary name, and renames it once it is complete.
func saveFile(path string, from io.Reader) error {
	part, err := os.OpenFile(path+".part", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(part, from)
	if err := errors.Join(err, part.Sync(), part.Close()); err != nil {
		return err
	}
	return os.Rename(part.Name(), path)
}

// The initial free space under the quota, and the size of the values that fill it. The free space
// must be enough for the writes during and after a repair, even a slow one.
const (
	noSpaceHeadroom = 12 << 20
	runawayValue    = 256 << 10
)

// noSpace restarts the members with a quota just above their db size, and writes until etcd raises
// the NOSPACE alarm.
func noSpace(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "no-space"}
	return a.finish(w, a.fillQuota(ctx, c))
}

func (a *Aftermath) fillQuota(ctx context.Context, c *Cluster) error {
	quota, err := c.largestDBSize(ctx)
	if err != nil {
		return err
	}
	quota += noSpaceHeadroom
	if err := c.KillAll(); err != nil {
		return err
	}
	for _, m := range c.members {
		if err := c.Tune(m.name, Tuning{Quota: quota}); err != nil {
			return err
		}
	}
	if err := c.Start(ctx); err != nil {
		return err
	}
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	if err := writeUntilFull(ctx, client); err != nil {
		return err
	}
	list, err := client.AlarmList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range list.Alarms {
		if alarm.Alarm == pb.AlarmType_NOSPACE {
			a.note("member %x raised the NOSPACE alarm; the quota is %d {byte|bytes}", alarm.MemberID, quota)
			return nil
		}
	}
	return i18n.Errorf("etcd rejects writes, but there is no NOSPACE alarm")
}

func (c *Cluster) largestDBSize(ctx context.Context) (int64, error) {
	largest := int64(0)
	for _, m := range c.members {
		client, err := c.Client(m.name)
		if err != nil {
			return 0, err
		}
		s, err := client.Status(ctx, m.clientURL())
		if err := errors.Join(err, client.Close()); err != nil {
			return 0, i18n.Errorf("get the db size of %s: %w", m.name, err)
		}
		largest = max(largest, s.DbSize)
	}
	return largest, nil
}

// writeUntilFull rewrites one large object, as a controller in a loop does.
func writeUntilFull(ctx context.Context, client *clientv3.Client) error {
	value, err := typed.EncodeCustom(map[string]any{
		"apiVersion": "example.com/v1", "kind": "Report", "spec": strings.Repeat("x", runawayValue),
		"metadata": map[string]any{"name": "runaway", "namespace": demoNamespace},
	})
	if err != nil {
		return err
	}
	key := kube.CustomKey("example.com", "reports", demoNamespace, "runaway")
	for range 2000 {
		_, err := client.Put(ctx, key, string(value))
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		if ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return i18n.Errorf("the quota was not reached")
}
