package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// serverToken is the token that opens a plan's source, and a host that has it.
type serverToken struct{ id, host string }

// serverStart returns what is known about the next start of a member's server.
func (in *inputs) serverStart(m cluster.Member) cluster.ServerStart {
	return in.memberFacts(m.Name).Start.Value.Server
}

// hasToken reports whether a host can use its own copy of the plan's token. A server that has become
// another cluster has saved the token with the hash of that cluster's CA, with which it could not join.
func (b *builder) hasToken(host string) bool {
	m, _ := b.facts.Config.EmbeddedMember(host)
	start := b.serverStart(m)
	onSQLite := start.Datastore == cluster.DatastoreSQLite && start.DatastorePath != ""
	ranAlone := onSQLite || b.state(m.Name) == cluster.StateOtherCluster
	return host == b.token.host || slices.ContainsFunc(start.Tokens, func(t cluster.ServerToken) bool {
		return t.ID == b.token.id && (t.Configured || !ranAlone)
	})
}

// tokenSource is the data that a token must open.
type tokenSource struct {
	host string
	// Either member or db is set. Neither is if the data can be read only after a salvage.
	member, db string
	// ids identifies the tokens that open it. It is empty if the data was not read.
	ids []string
}

func (in *inputs) memberTokenSource(m cluster.Member) tokenSource {
	return tokenSource{host: m.Host, member: m.Name, ids: in.memberFacts(m.Name).Hazards.Value.TokenIDs}
}

func (in *inputs) tokenSourceOf(s selection.Candidate) tokenSource {
	host, path := s.Host, s.Path
	if s.Base != nil {
		host, path = s.Base.Host, s.Base.Path
	}
	h, _ := in.facts.Host(host)
	if i := slices.IndexFunc(h.Snapshots, func(x cluster.SnapshotFacts) bool { return x.Path == path }); i >= 0 {
		return tokenSource{host: host, db: path, ids: h.Snapshots[i].Hazards.Value.TokenIDs}
	}
	if c, ok := in.facts.Copy(host, path); ok {
		if !dbHasBootstrap(c.Disk, c.Hazards) {
			return tokenSource{host: host}
		}
		return tokenSource{host: host, db: c.DB(), ids: c.Hazards.Value.TokenIDs}
	}
	if m, ok := in.facts.Config.Member(s.DB); ok && !s.NeedsPageRecovery && !diagnose.RunsOnDeletedFiles(in.memberFacts(m.Name)) {
		if f := in.memberFacts(m.Name); f.Live.OK || dbHasBootstrap(f.Disk, f.Hazards) {
			return in.memberTokenSource(m)
		}
	}
	m, _ := in.facts.Config.Member(cmp.Or(s.Log, s.DB))
	return tokenSource{host: m.Host}
}

// dbHasBootstrap reports whether the bootstrap data can be read from a db. A complete WAL can be
// a source although its db is damaged, missing or empty.
func dbHasBootstrap(disk cluster.Known[cluster.DataDir], scan cluster.Known[cluster.Hazards]) bool {
	if scan.OK {
		return len(scan.Value.TokenIDs) > 0
	}
	return disk.Value.DB.OK && len(disk.Value.Damage) == 0
}

// findToken returns the token that opens a source. If the source was not read, as that of a running
// member is not, it is the token that the source's host, or else another, last started with. The plan's
// CheckToken step proves the choice.
func (in *inputs) findToken(source tokenSource) (serverToken, error) {
	own, _ := in.facts.Config.EmbeddedMember(source.host)
	for _, m := range slices.Concat([]cluster.Member{own}, in.membersIn(cluster.StateServing), in.facts.Config.Members) {
		all := in.serverStart(m).Tokens
		saved := slices.DeleteFunc(slices.Clone(all), func(t cluster.ServerToken) bool { return t.Configured })
		for _, t := range slices.Concat(saved, all) {
			if in.reached(m.Host) && (len(source.ids) == 0 || slices.Contains(source.ids, t.ID)) {
				return serverToken{t.ID, m.Host}, nil
			}
		}
	}
	return serverToken{}, i18n.Errorf("%w: no reachable server has the token that decrypts the data of %s (token ID %s); restore it from a backup with `salvor vault put-back`, or write it to the file server/token in one server's data directory",
		ErrRefused, cmp.Or(source.db, source.member, source.host), cmp.Or(strings.Join(source.ids, ", "), "?"))
}

// tokenName is in a subdirectory, so that it is not listed or served with the case's mirror.
const tokenName = "private/server-token"

// tokenOn returns where a host finds the plan's token.
func (b *builder) tokenOn(host string) action.TokenRef {
	if b.hasToken(host) {
		return action.TokenRef{ID: b.token.id}
	}
	return action.TokenRef{ID: b.token.id, File: b.caseFile(host, tokenName)}
}

// checkToken copies the token to the case directories of the source and the members, where they lack
// it, and proves that it opens the source. It changes no server.
func (b *builder) checkToken(source tokenSource, members []cluster.Member, needs ...StepID) StepID {
	hosts := []string{source.host}
	for _, m := range members {
		hosts = append(hosts, m.Host)
	}
	lacking := slices.DeleteFunc(unique(hosts), b.hasToken)
	if from := b.token.host; len(lacking) > 0 {
		export := action.ExportToken{ID: b.token.id, Out: b.caseFile(from, tokenName)}
		exported := b.add(from, from, export)
		for _, host := range lacking {
			needs = append(needs, b.add(host, host+"-token", action.CopyFiles{FromHost: from, From: export.Out, To: b.tokenOn(host).File}, exported))
		}
		b.warn("warning.token-copied", "The server token is copied from %s to %s.", from, strings.Join(lacking, ", "))
	}
	return b.add(source.host, source.host, action.CheckToken{Token: b.tokenOn(source.host), Member: source.member, DB: source.db}, needs...)
}
