package rules

import (
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for files of a k3s server that do not match its data.
const (
	TokenMissing    Code = "k3s-token-missing"
	TokenWrong      Code = "k3s-token-wrong"
	NewerFiles      Code = "k3s-files-newer-than-datastore"
	CachedCertStale Code = "k3s-cached-cert-stale"
)

// serverFileRules detects tokens, keys and certificates that keep a server from starting or serving.
func serverFileRules() []rule {
	return []rule{
		{
			code: TokenMissing, severity: Critical, needs: []Need{NeedStart, NeedHazards}, embedded: true,
			find: findTokenMissing, params: []string{"id"},
			title:      "No server has the k3s token",
			finding:    "The data of {subject} needs the server token with the hash {id}, which no reachable server has. k3s cannot start on this data without it.",
			repair:     "`salvor vault put-back` restores the token from a backup. Without a vault, look for K3S_TOKEN on the agents and in your provisioning tools, and set it as `token` in /etc/rancher/k3s/config.yaml on one server. Then run `salvor recover`. Even without the token, `salvor backup export` reads the objects that are not encrypted.",
			wrong:      "Deleting the /bootstrap key from etcd: it holds the CAs and the key for encrypted Secrets.",
			messages:   []string{"token does not exist, please pass --token to complete the restoration"},
			references: []string{"k3s#4640"},
		},
		{
			code: TokenWrong, severity: Critical, needs: []Need{NeedStart, NeedHazards}, embedded: true,
			find: findOnServers(wrongToken), params: []string{"file", "right"},
			title:      "k3s server has the wrong token",
			finding:    "{subject} lacks the token that its data is encrypted with{ ({file} has another one)}. The right token is in {right}.",
			repair:     "`salvor recover` puts the right token in place and starts the server. Correct it in your provisioning tools too.",
			wrong:      "Deleting server/db to get past the error: the data is intact.",
			messages:   []string{"bootstrap data already found and encrypted with different token"},
			references: []string{"k3s#13085"},
		},
		{
			code: NewerFiles, severity: Critical, needs: []Need{NeedStart}, embedded: true,
			find: findOnServers(obstructedBy(cluster.ObstacleNewerFile)), params: []string{"file", "more"},
			title:      "k3s files are newer than the datastore",
			finding:    "k3s refuses to start on {subject}: {file}{ (and {more} more)} differs from its copy in etcd, and is newer.",
			repair:     "`salvor recover` moves the files aside and starts the server, which writes them again from etcd. To change a CA on purpose, use `k3s certificate rotate-ca`.",
			wrong:      "Deleting server/db: it has the keys that the cluster trusts.",
			messages:   []string{"newer than datastore and could cause a cluster outage", "newer than datastore and could cause cluster outage"},
			references: []string{"k3s#4910"},
		},
		{
			code: CachedCertStale, severity: Critical, needs: []Need{NeedStart}, embedded: true,
			causes: []Code{ClockSkew, CAExpired, CertExpired, NewerFiles},
			find:   findOnServers(obstructedBy(cluster.ObstacleStaleCertificate)), params: []string{"file", "more"},
			title:      "k3s's cached serving certificate is invalid",
			finding:    "{subject}: the certificate cached in {file} has expired or is from another CA, so clients reject the server.",
			repair:     "Run `salvor cluster certs renew` if the server is running, or `salvor recover` if it is down.",
			wrong:      "Setting the clock back, or deleting all of server/tls.",
			references: []string{"k3s#5163"},
		},
	}
}

// obstructedBy returns a check for one kind of obstacle on a server that has the cluster's data.
func obstructedBy(kind cluster.ObstacleKind) func(view.Cluster, view.Member) ([]any, []i18n.Text) {
	return func(v view.Cluster, m view.Member) ([]any, []i18n.Text) {
		paths, more := m.Server().PathsOf(kind), ""
		if len(paths) == 0 || v.HasStrayServer(m.Config.Host) {
			return nil, nil
		}
		if len(paths) > 1 {
			more = strconv.Itoa(len(paths) - 1)
		}
		return []any{paths[0], more}, verbatim(paths)
	}
}

// tokenFile returns HOST:PATH of a token with one of the IDs, or "" if no server has one.
func tokenFile(v view.Cluster, ids []string) string {
	for _, m := range v.Members {
		for _, t := range m.Server().Tokens {
			if slices.Contains(ids, t.ID) {
				return m.Config.Host + ":" + t.Path
			}
		}
	}
	return ""
}

func tokenEvidence(ids []string) i18n.Text {
	return i18n.Textf("the bootstrap data is stored under the token hash %s", strings.Join(ids, ", "))
}

// findTokenMissing checks the data that a recovery would restore, or else that of the stopped members.
func findTokenMissing(v view.Cluster) (out []occurrence) {
	if slices.ContainsFunc(v.Members, func(m view.Member) bool { return m.Reached && !m.Facts.Start.OK }) {
		return nil // that server may have it
	}
	check := func(subject string, ids []string) {
		if len(ids) > 0 && tokenFile(v, ids) == "" {
			out = append(out, occurrenceOf(subject, []any{ids[0]}, tokenEvidence(ids)))
		}
	}
	if data := dataToRestore(v); data != nil {
		check(data.subject, data.hazards.TokenIDs)
	} else if !v.QuorumServing { // with a quorum, a stopped member may merely have missed a token rotation
		for _, m := range v.InState(cluster.StateStopped) {
			check(m.Config.Name, m.Facts.Hazards.Value.TokenIDs)
		}
	}
	return out
}

// wrongToken finds a stopped server whose token does not open its data, although another token does.
func wrongToken(v view.Cluster, m view.Member) ([]any, []i18n.Text) {
	var used cluster.ServerToken
	if tokens := m.Server().Tokens; len(tokens) > 0 {
		used = tokens[0]
	}
	ids := m.Facts.Hazards.Value.TokenIDs
	right := tokenFile(v, ids)
	if m.State != cluster.StateStopped || right == "" || slices.Contains(ids, used.ID) {
		return nil, nil
	}
	return []any{used.Path, right}, []i18n.Text{tokenEvidence(ids)}
}
