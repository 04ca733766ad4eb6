package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for k3s servers and agents that the cluster does not accept.
const (
	CannotRejoin      Code = "k3s-cannot-rejoin"
	NotAMember        Code = "k3s-not-a-member"
	NodePassword      Code = "k3s-node-password-rejected"
	ServerNodeDeleted Code = "k3s-server-node-deleted"
)

// serverJoinRules detects servers and agents that the cluster does not accept, or is about to remove.
func serverJoinRules() []rule {
	return []rule{
		{
			code: CannotRejoin, severity: Critical, needs: []Need{NeedLogs}, embedded: true,
			causes: []Code{DataDirUnmounted, TokenMissing, TokenWrong, NewerFiles},
			find:   findStartupErrors(cluster.CauseDuplicateName, cluster.CauseWrongToken, cluster.CauseNewerFiles), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "k3s server cannot rejoin the cluster",
			finding:    "{subject} cannot rejoin the cluster: {line}.",
			repair:     "`salvor recover` removes the server's old etcd member, gives the server the cluster's token, and lets it join again.",
			wrong:      "Renaming the node: its old member still counts toward the quorum. Running `--cluster-reset` while the other servers have a quorum.",
			messages:   []string{"duplicate node name found, please use a unique name for this node", "token CA hash does not match the Cluster CA certificate hash", "tombstone file has been detected"},
			references: []string{"k3s#4210", "k3s#10408"},
		},
		{
			code: NotAMember, severity: Critical, needs: []Need{NeedLogs}, embedded: true,
			causes: []Code{AddressNotHere, AddressOutdated, PeerURLDrift, MemberRemoved, DirOfOtherMember, ResetUnfinished},
			find:   findRefusedServers(cluster.CauseNotAMember), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "k3s server's address is not in the member list",
			finding:    "{subject} does not finish starting, because etcd lists it under another address or name: {line}.",
			repair:     "If the address has changed permanently, run `salvor recover --readdress OLD=NEW`. Otherwise set `node-ip` to the listed address, and restart k3s.",
			wrong:      "Running `--cluster-reset`: it removes all other servers.",
			messages:   []string{"this server is a not a member of the etcd cluster", "this server is not a member of the etcd cluster"},
			references: []string{"k3s#4296", "k3s#5991"},
		},
		{
			code: NodePassword, severity: Critical, needs: []Need{NeedLogs}, embedded: true,
			find: findRefusedServers(cluster.CauseNodePassword), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "k3s rejects the node password",
			finding:  "The node password of {subject} differs from the one that the cluster has stored for its name, so its kubelet cannot start.",
			repair:   "Check that no other machine has this node name. Then run `salvor recover`, which deletes the Secret NODE.node-password.k3s in kube-system. The node retries by itself.",
			wrong:    "Deleting a server's Node object: that also removes its etcd member.",
			messages: []string{"Node password rejected, duplicate hostname or contents of"},
		},
		{
			code: ServerNodeDeleted, severity: Critical, needs: []Need{NeedObjects}, embedded: true,
			find:       findDeletedServerNodes,
			title:      "A k3s server's Node is being deleted",
			finding:    "The Node of {subject} was deleted. k3s will remove its etcd member as soon as etcd allows that.",
			repair:     "To keep the server, run `salvor recover`, which replaces the Node with a copy. To retire it, take it out of salvor.yaml.",
			wrong:      "Deleting more Nodes to make them register again: each deletion removes a member.",
			references: []string{"k3s#13623"},
		},
	}
}

// findRefusedServers returns a detector for an error that a server or an agent logs until it is accepted.
// Its kubelet starts only after that.
func findRefusedServers(cause cluster.Cause) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		return groupBySubject(slices.DeleteFunc(logMatches(v, cause), func(s logMatch) bool {
			k, _ := kubeHostNamed(v, s.host)
			_, isServer := v.ServerOn(s.host)
			accepted := k.facts.Kubelet.Value.Answers.Value && (!isServer || apiReady(v, s.host))
			return accepted || s.isStale()
		}))
	}
}

// findDeletedServerNodes asks only the servers that serve, because the others answer from old caches.
// It skips unreachable hosts: deleting the Node is how a dead server is retired.
func findDeletedServerNodes(v view.Cluster) (out []occurrence) {
	for _, o := range objectsByHost(v) {
		for _, n := range o.Nodes.Value {
			if !n.Deleting || serverIsDown(v, o.host) {
				continue
			}
			if m, ok := v.ServerOn(hostOfNode(v, n.Name)); ok && m.Reached {
				out = append(out, occurrenceOf(m.Config.Host, nil, i18n.Textf("%s: node %s has a deletionTimestamp", o.host, n.Name)))
			}
		}
	}
	return mergeBySubject(out)
}
