package gather

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/replay"
)

// replayFile is the file in which a case records its replay. It is only a cache.
const replayFile = "replay.json"

// replayInput determines the data that a replay yields, because the entries of a timeline never change.
type replayInput struct {
	BackupSHA256 string
	Timeline     raftlog.Timeline
	Goal         replay.Goal
}

// replayRecord lets a later case use the snapshot that a host keeps for a saved plan.
type replayRecord struct {
	Input  replayInput
	Result replay.Result
}

func replayInputOf(base backup.Candidate, log replay.Log) replayInput {
	in := replayInput{BackupSHA256: base.SHA256, Goal: log.Goal}
	if log.Reader != nil {
		in.Timeline = log.Reader.Timeline
	}
	return in
}

// recordReplay does nothing for the zero input. Without a record, the next case only replays again.
func (g *gathering) recordReplay(r replayRecord) {
	if caseDir, err := casefile.Open(filepath.Join(g.w.Cases, g.choices.Case)); err == nil && r.Input != (replayInput{}) {
		_ = caseDir.Write(replayFile, r)
	}
}

// reuseReplay takes over the result of the newest earlier replay, if that had the same input and the host
// still has a file with its checksum.
func (g *gathering) reuseReplay(ctx context.Context, to cluster.Host, in replayInput) (replay.Result, bool) {
	var earlier replayRecord
	for caseDir := range earlierCases(g.w, g.choices.Case) {
		if caseDir.Read(replayFile, &earlier) == nil {
			break
		}
	}
	if earlier.Input != in {
		return replay.Result{}, false
	}
	r := earlier.Result
	r.Image = g.caseFile(to, cluster.ReplayedName(r.At), cluster.SnapshotOrigin{}).Path
	reused, _ := holdSnapshot(ctx, g.fleet, to.Name, r.Image, r.SHA256) // a fetch would report the same error
	if reused {
		g.w.Progress.Print("reusing the replayed data that is on %s", to.Name)
	}
	return r, reused
}
