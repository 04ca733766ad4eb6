package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// reissue plans a renewal in a cluster with embedded members.
type reissue struct {
	renewal
	inputs
	// due has an entry for each host to restart, with the certificates that the restart must replace.
	due map[string][]certs.Certificate
	// working are the hosts whose members would accept the connections of a restarted one.
	working  []string
	warnings []i18n.Text
}

// ReissueCertificates is RenewCertificates for servers and agents that issue their own certificates
// when they start. It restarts the servers one at a time if they have a quorum, and otherwise all at
// once. The agents follow. A server that would not come back as it is now is left alone.
func ReissueCertificates(f cluster.Facts, d diagnose.Diagnosis, reports []certs.HostReport, tasks []certs.Task, caseName string) (Plan, error) {
	r := reissue{renewal: renewal{cfg: f.Config, caseName: caseName}, inputs: inputs{facts: f, diag: d}, due: map[string][]certs.Certificate{}}
	for _, report := range reports {
		if report.List != nil {
			r.reachedHosts = append(r.reachedHosts, report.Host)
		}
		m, isServer := f.Config.EmbeddedMember(report.Host)
		if isServer && report.AcceptsPeers() && r.mayServe(m) {
			r.working = append(r.working, report.Host)
		}
	}
	r.warnings = unreachedWarnings(r.cfg, r.reachedHosts)
	for _, t := range tasks {
		r.renewFiles(t) // copies of the admin kubeconfig
		if len(t.Reissue)+len(t.Restart) > 0 {
			r.due[t.Host] = append(r.due[t.Host], t.Reissue...)
		}
	}
	if down, up := r.dueServers(); slices.ContainsFunc(r.reachedHosts, r.isDue) {
		r.restartNodes(down, up)
	}
	if len(r.steps) == 0 && len(r.due) > 0 {
		return Plan{}, i18n.Errorf("%w: %s", ErrRefused, i18n.Join(r.warnings, " "))
	}
	return Compose(TaskCertificates, r.cfg, caseName, r.steps, r.warnings...)
}

func (r *reissue) isDue(host string) bool {
	_, due := r.due[host]
	return due
}

// mayServe includes a member that Salvor cannot query, because its own client certificate expires too.
func (in *inputs) mayServe(m cluster.Member) bool {
	return in.state(m.Name) == cluster.StateServing || in.state(m.Name) == cluster.StateUnknown
}

// restartsSafely reports whether a member's server would start again, on the cluster's data.
func (in *inputs) restartsSafely(m cluster.Member) bool {
	f, state := in.memberFacts(m.Name), in.state(m.Name)
	start := f.Start.Value
	hasData := f.Disk.OK && f.Disk.Value.State == cluster.DirData && !slices.Contains(statesToReplace(), state) && state != cluster.StateHeld
	obstructed := slices.ContainsFunc(start.Server.Obstacles, func(o cluster.Obstacle) bool {
		return o.Kind == cluster.ObstacleTombstone || o.Kind == cluster.ObstacleNewerFile
	})
	tokensDiffer := slices.ContainsFunc(start.Server.Tokens, func(t cluster.ServerToken) bool { return t.ID != start.Server.Tokens[0].ID })
	startsAsBefore := f.Start.OK && len(start.Forced)+len(start.MissingFiles) == 0 && !obstructed && !tokensDiffer
	// A stopped server may have been stopped because its data differs.
	mayRun := f.Process.Value.Running || in.diag.Level.Data == diagnose.D0
	return hasData && startsAsBefore && mayRun
}

// dueServers returns the members to restart, and warns about those that are left alone. The ones that
// are down come first, so that they vote while the others restart.
func (r *reissue) dueServers() (down, up []cluster.Member) {
	for _, m := range r.cfg.Members {
		switch {
		case !r.isDue(m.Host):
		case !r.restartsSafely(m):
			r.warnings = append(r.warnings, i18n.Textf("%s is not restarted, because it has another problem and might not start again. Run `salvor diagnose`, repair it, then renew again.", m.Host))
			r.reachedHosts = slices.DeleteFunc(r.reachedHosts, func(h string) bool { return h == m.Host })
		case slices.Contains(r.working, m.Host):
			up = append(up, m)
		default:
			down = append(down, m)
		}
	}
	return down, up
}

func (r *reissue) restartNodes(down, up []cluster.Member) {
	servers, quorum := slices.Concat(down, up), quorumOf(len(r.cfg.Members))
	voters := len(r.working) + len(down)
	for _, m := range r.membersIn(cluster.StateNoQuorum, cluster.StateStuck) {
		if !r.isDue(m.Host) { // it is only waiting for the others
			voters++
		}
	}
	s := sequence{steps: r.steps, last: r.leafSteps()}
	rolling := len(r.working) >= quorum
	quorumNeedsAll := len(up) > 0 && voters <= quorum
	if len(servers) > 0 && !rolling || quorumNeedsAll {
		r.warnings = append(r.warnings, i18n.New("warning.certificates-outage",
			"The API is unavailable while the servers restart, because too few others can keep the quorum. Pods keep running."))
	}
	if rolling {
		for i := range servers { // no step is optional, so a server that fails is the last one to be stopped
			r.restartServers(&s, servers[i:i+1])
			r.awaitServers(&s, servers[i:i+1])
		}
	} else {
		r.restartServers(&s, r.joinersFirst(servers))
		s.markOptional(0)
		if voters < quorum {
			r.steps, r.warnings = s.steps, append(r.warnings, i18n.Textf("Too few servers can run for a quorum. Run `salvor recover` next."))
			return
		}
		r.awaitServers(&s, servers)
	}
	r.restartAgents(&s)
	r.warnOfKubeconfig(servers)
	r.steps = s.steps
	for _, n := range r.cfg.APIServers() {
		runs := slices.Contains(r.working, n.Host) || slices.ContainsFunc(servers, func(m cluster.Member) bool { return m.Host == n.Host })
		if runs && slices.Contains(r.reachedHosts, n.Host) {
			r.awaitNodes(n.Host, s.last)
			break
		}
	}
}

// restartServers stops all servers before it starts any, and sets aside what they would not renew.
func (r *reissue) restartServers(s *sequence, servers []cluster.Member) {
	var stops, moves []Step
	for _, m := range servers {
		stops = append(stops, step(m.Host, m.Name, action.StopMember{Member: m.Name}))
		a := action.SetCertificatesAside{Member: m.Name, Aside: r.certificatesAside(m.Host, r.caseName)}
		for _, c := range r.due[m.Host] {
			a.Files = append(a.Files, c.FilesInTheWay()...)
		}
		if len(a.Files) > 0 {
			moves = append(moves, step(m.Host, m.Name, a))
		}
	}
	s.together(stops)
	s.together(moves)
	for _, m := range servers { // a start does not wait for a quorum; see startSequentially
		s.then(m.Host, m.Name, action.StartMember{Member: m.Name})
	}
}

// awaitServers waits until restarted servers vote, and serve the API with their new certificates.
func (r *reissue) awaitServers(s *sequence, servers []cluster.Member) {
	var quorums, secrets, apis, served []Step
	for _, m := range servers {
		quorums = append(quorums, step(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: quorumOf(len(r.cfg.Members))}))
		served = append(served, r.awaitReplaced(m.Host))
		if n, _ := r.cfg.Node(m.Host); n.API == "" {
			continue
		}
		secret := action.RenewServingSecret{Aside: r.certificatesAside(m.Host, r.caseName) + "-secret"}
		for _, c := range r.due[m.Host] {
			if c.Reissue == certs.FromSecret {
				secret.Due = c.SHA256
			}
		}
		secrets, apis = append(secrets, step(m.Host, m.Host, secret)), append(apis, step(m.Host, m.Host, action.AwaitAPI{}))
	}
	for _, group := range [][]Step{quorums, secrets, apis, served} {
		s.together(group)
	}
}

func (r *reissue) restartAgents(s *sequence) {
	defer s.markOptional(len(s.steps))
	agents := slices.DeleteFunc(slices.Clone(r.reachedHosts), func(host string) bool { return !r.isDue(host) || embeds(r.cfg, host) })
	for batch := range slices.Chunk(agents, BatchSize) {
		var restarts, served []Step
		for _, host := range batch {
			restarts, served = append(restarts, step(host, host, action.RestartKubelet{})), append(served, r.awaitReplaced(host))
		}
		s.together(restarts)
		s.together(served)
	}
}

func (r *reissue) awaitReplaced(host string) Step {
	var a action.AwaitCertificates
	for _, c := range r.due[host] {
		a.Replaced = append(a.Replaced, c.SHA256)
	}
	return step(host, host, a)
}

func (in *inputs) certificatesAside(host, caseName string) string {
	h, _ := in.facts.Config.Host(host)
	return replacedDir(h, caseName) + "-certificates"
}

// renewStaleSecret renews the serving Secret in a recovery, if a server's cached certificate is stale
// or addresses have changed. Every server gets the step, since any of them may fail to start, and only
// the first to run it changes the Secret. It returns the step after which clients accept the server.
func (b *builder) renewStaleSecret(host string, up StepID) StepID {
	stale := slices.ContainsFunc(b.facts.Config.Members, func(m cluster.Member) bool {
		return len(b.serverStart(m).PathsOf(cluster.ObstacleStaleCertificate)) > 0
	})
	moves := b.facts.Config.Moves
	if moved := len(moves) > 0 && embeds(b.facts.Config, host); !stale && !moved {
		return up
	}
	return b.addOptional(host, host, action.RenewServingSecret{Moves: moves, Aside: b.certificatesAside(host, b.choices.Case)}, up)
}

// warnOfKubeconfig says where to get the admin kubeconfig, if a server renews it.
func (r *reissue) warnOfKubeconfig(servers []cluster.Member) {
	for _, m := range servers {
		if i := slices.IndexFunc(r.due[m.Host], func(c certs.Certificate) bool { return c.Embedded }); i >= 0 {
			r.warnings = append(r.warnings, i18n.Textf("Afterwards, update your copies of the admin kubeconfig from %s on %s.", r.due[m.Host][i].Source, m.Host))
			return
		}
	}
}
