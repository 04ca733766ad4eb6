package demo

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Result is the comparison of a cluster's data with the ledger.
type Result struct {
	Keys         int
	Acknowledged int
	// Lost counts acknowledged writes that are missing: the key is gone, has an older value, or has a
	// value that the writer never wrote. It includes losses that the writer detected itself
	// (Record.Lost).
	Lost int
	// Mismatched counts keys whose content the writer never wrote.
	Mismatched int
	// Unconfirmed counts keys whose last write took effect but was never acknowledged, which is allowed.
	Unconfirmed int
	// Losses lists up to MaxLosses keys that lost a write, in key order.
	Losses []Loss
}

// MaxLosses is the maximum length of Result.Losses.
const MaxLosses = 100

// Loss is a key whose value differs from its last acknowledged write.
type Loss struct {
	Key    string
	Writes int
	Found  string // "absent", "older" or "foreign"
}

// Compare reads every key in the ledger with a linearizable read and compares it with the
// acknowledged writes. It compares values rather than revisions, which a restore may change. Pause
// or stop the writer first, or concurrent writes will be reported as mismatches.
func Compare(ctx context.Context, client *clientv3.Client, ledgerPath string) (Result, error) {
	record, err := ReadLedger(ledgerPath)
	if err != nil {
		return Result{}, err
	}
	r := Result{Keys: len(record.keys), Acknowledged: record.Acknowledged, Lost: record.Lost}
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(record.keys)), 100) {
		found, err := digests(ctx, client, keys)
		if err != nil {
			return r, i18n.Errorf("compare with ledger: %w", err)
		}
		for _, key := range keys {
			r.addKey(key, record.keys[key], found[key])
		}
	}
	return r, nil
}

// digests returns the sha256 of each key's value, omitting keys that do not exist.
func digests(ctx context.Context, client *clientv3.Client, keys []string) (map[string]string, error) {
	var gets []clientv3.Op
	for _, key := range keys {
		gets = append(gets, clientv3.OpGet(key))
	}
	resp, err := client.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, one := range resp.Responses {
		for _, kv := range one.GetResponseRange().GetKvs() {
			found[string(kv.Key)] = digest(kv.Value)
		}
	}
	return found, nil
}

func digest(value []byte) string {
	sum := sha256.Sum256(value)
	return hex.EncodeToString(sum[:])
}

// addKey counts the losses of one key. found is the digest of its current value, or "" if it is absent.
func (r *Result) addKey(key string, h *history, found string) {
	lost, foreign := h.compare(found)
	if last := len(h.states) - 1; last >= 0 && !h.states[last].acked && h.states[last].sha == found {
		r.Unconfirmed++
	}
	r.Lost += lost
	how := "older"
	switch {
	case foreign:
		r.Mismatched++
		how = "foreign"
	case found == "":
		how = "absent"
	}
	if (lost > 0 || foreign) && len(r.Losses) < MaxLosses {
		r.Losses = append(r.Losses, Loss{Key: key, Writes: lost, Found: how})
	}
}
