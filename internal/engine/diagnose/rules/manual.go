package rules

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// Manual is what a person does about a finding for which Salvor has no plan.
type Manual struct {
	// Command is a shell command that removes the cause, or shows what has to change. It runs as root on Host,
	// or where Salvor runs if Host is empty.
	Host, Command string
	// Advice is what was observed to be the right thing to do. Without it, the rule's general advice applies.
	Advice i18n.Text
}

// ManualStep returns what to do about a finding. Unless a rule has a better command, that is reading
// the log of the finding's link.
func ManualStep(v view.Cluster, f Finding) Manual {
	h := hostToVisit(v, f)
	if m, found := observedStep(v, f, h); found {
		return m
	}
	if command, found := localCommands()[f.Code]; found {
		return Manual{Command: fill(command, f)}
	}
	if h.Name == "" || v.Facts.Config.Managed != nil {
		return Manual{Command: "kubectl get --raw '/readyz?verbose'"}
	}
	if command, found := hostCommands()[f.Code]; found {
		return Manual{Host: h.Name, Command: fill(command, f)}
	}
	return Manual{Host: h.Name, Command: chain.LogCommandOf(v.Facts.Config, h, f.Link, brokenProgram(v, h.Name, f.Link))}
}

// HostsOfStep returns all the hosts that need the same command as a finding does.
func HostsOfStep(v view.Cluster, all []Finding, f Finding) (hosts []string) {
	command := ManualStep(v, f).Command
	for _, other := range all {
		if other.Code != f.Code {
			continue
		}
		steps := []Manual{ManualStep(v, other)}
		if _, found := obstacles(v, hostToVisit(v, other)); f.Code == PortUnreachable {
			for _, o := range found {
				steps = append(steps, Manual{Host: o.Host, Command: o.Command})
			}
		}
		for _, m := range steps {
			if m.Command == command && m.Host != "" && !slices.Contains(hosts, m.Host) {
				hosts = append(hosts, m.Host)
			}
		}
	}
	slices.Sort(hosts)
	return hosts
}

// NeedsInput reports whether a failure is a fact that only the operator can supply, as its advice describes.
func NeedsInput(c Code) bool {
	return slices.Contains([]Code{HostUnreachable, HostGivenUp, VoterNotConfigured, PeerURLDrift, MembersDisagree, AuthLockout, NodeReset,
		TokenMissing, ManagedByRancher, ManagedUnreachable, ManagedCredentials, ManagedReplaced, Defragmenting, PodsCutOff}, c)
}

// hostToVisit returns the host of a finding. For one about the whole cluster, it prefers a host with a broken link.
func hostToVisit(v view.Cluster, f Finding) cluster.HostFacts {
	names := []string{HostOf(v, f.Subject)}
	for _, n := range v.Chain {
		if l, broken := n.Broken(); broken && l.Name == f.Link {
			names = append(names, n.Host)
		}
	}
	for _, n := range v.Facts.Config.APIServers() {
		if cluster.LinkEtcd.Before(f.Link) {
			names = append(names, n.Host)
		}
	}
	for _, name := range append(names, v.Facts.Config.ClusterHosts()...) {
		if h, _ := v.Facts.Host(name); h.Reached.OK {
			return h
		}
	}
	return cluster.HostFacts{}
}

func brokenProgram(v view.Cluster, host string, link cluster.LinkName) string {
	if l := brokenLink(v, host); l.Name == link {
		return l.Program
	}
	return ""
}

// observedStep returns the step for a finding whose command depends on more facts than its text has.
func observedStep(v view.Cluster, f Finding, h cluster.HostFacts) (Manual, bool) {
	switch f.Code {
	case PortUnreachable:
		if _, all := obstacles(v, h); len(all) > 0 {
			return Manual{all[0].Host, all[0].Command, all[0].Advice}, true
		}
	case UpgradeRunning:
		p, runs := upgrade.Running(v.Facts)
		return Manual{Host: p.Host, Command: p.WaitCommand()}, runs
	case UpgradeHalfDone:
		host, command := upgrade.Continuation(v.Facts)
		return Manual{Host: host, Command: command}, command != ""
	case AggregatedAPIDown:
		return deleteAPIServices(v)
	case DiskFull, NodeDiskFull:
		return freeSpace(h, param(f, "path")), true
	case EtcdBadFlag, MemberNameUnknown, QuotaFullOfData, EtcdDowngrade, StartDeletes, DataNotMounted:
		return editSettings(v.Member(f.Subject).Config)
	}
	return Manual{}, false
}

// deleteAPIServices returns the command that saves and deletes the unavailable APIServices, if they are known.
func deleteAPIServices(v view.Cluster) (Manual, bool) {
	for _, o := range objectsByHost(v) {
		var names string
		for _, unavailable := range o.Unavailable.Value.First {
			name, _, _ := strings.Cut(unavailable, ":")
			names += " " + cmdline.QuoteShell(name)
		}
		if names != "" {
			return Manual{Command: "kubectl get apiservice" + names + " -o yaml >apiservices-$(date +%s).yaml && kubectl delete apiservice" + names,
				Advice: i18n.Textf("If its pods are only restarting, wait for them. If they are gone for good, the command below saves and deletes the APIService.")}, true
		}
	}
	return Manual{}, false
}

// editSettings returns the command that opens the file with a member's flags.
func editSettings(m cluster.Member) (Manual, bool) {
	switch {
	case m.Run.StaticPod != "":
		return Manual{Host: m.Host, Command: "vi " + cmdline.QuoteShell(m.Run.StaticPod)}, true
	case m.Run.Systemd != "":
		return Manual{Host: m.Host, Command: "systemctl cat " + cmdline.QuoteShell(m.Run.Systemd)}, true
	}
	return Manual{Command: "vi " + cluster.OwnCommand}, m.Run.Process != nil
}

// freeSpace names what fills the file system of a path. Its command deletes nothing but disposable, empty files, or runc's log.
func freeSpace(h cluster.HostFacts, path string) Manual {
	var u cluster.DiskUsage
	for _, x := range h.Node.Usage {
		if strings.HasPrefix(path+"/", strings.TrimSuffix(x.MountPoint, "/")+"/") && len(x.MountPoint) > len(u.MountPoint) {
			u = x
		}
	}
	if len(u.Dirs) == 0 {
		return Manual{Host: h.Name, Command: "du -xh -d3 \"$(stat -c %m " + cmdline.QuoteShell(path) + ")\" | sort -h | tail"}
	}
	var dirs []string
	for _, d := range u.Dirs {
		size := fmt.Sprintf("%d MiB", d.Size>>20)
		if u.Inodes {
			size = fmt.Sprint(d.Size)
		}
		if d.Size >= u.Dirs[0].Size/10 {
			dirs = append(dirs, d.Path+" ("+size+")")
		}
	}
	largest, list := cmdline.QuoteShell(u.Dirs[0].Path), strings.Join(dirs, "; ")
	switch {
	case !u.Inodes && containerState.MatchString(u.Dirs[0].Path):
		return Manual{h.Name, "truncate -c -s 0 " + cmdline.QuoteShell(u.Dirs[0].Path+"/log.json"),
			i18n.Textf("Free space on %s. The most is used in %s. The command below empties the log that the runtime keeps there.", h.Name, list)}
	case !u.Inodes:
		return Manual{h.Name, "du -xah " + largest + " | sort -h | tail", i18n.Textf("Free space on %s. Apart from etcd's data, the most is used in %s.", h.Name, list)}
	case u.Dirs[0].EmptyFiles && disposable.MatchString(u.Dirs[0].Path+"/"):
		return Manual{h.Name, "find " + largest + " -maxdepth 1 -type f -empty -delete", i18n.Textf("Free inodes on %s. The most files are in %s. Those that were checked are empty, and the command below deletes the empty ones.", h.Name, list)}
	}
	return Manual{h.Name, "du -x --inodes " + largest + " | sort -n | tail", i18n.Textf("Free inodes on %s. The most files are in %s.", h.Name, list)}
}

// disposable matches the directories in which an empty file means nothing: temporary files, logs, and
// the termination messages of containers. /tmp and /var/log themselves have other programs' lock files.
var disposable = regexp.MustCompile(`^(/var)?/(tmp|log)/.|/pods/[0-9a-f-]+/containers/[^/]+/$`)

// containerState matches the directory of one container's runtime state, in which only runc's log grows.
var containerState = regexp.MustCompile(`/io\.containerd\.runtime\.v2\.task/[^/]+/[^/]+$`)

// hostCommands returns the commands to run on a finding's host. They can use the names in its rule's params.
func hostCommands() map[Code]string {
	return map[Code]string{
		AddressOnTwoHosts:   "ip -br address",
		AddressNotHere:      "ip -br address",
		ClockSkew:           "timedatectl",
		KubeCertNotYetValid: "timedatectl",
		HardwareClock:       "hwclock --systohc",
		DataDirUnmounted:    "lsblk --fs",
		DiskFilling:         "df -h {path}",
		OutOfMemory:         "ps -eo rss,pid,comm --sort=-rss | head",
		MemoryStarved:       "ps -eo rss,pid,comm --sort=-rss | head",
		CAExpired:           "openssl x509 -noout -subject -dates -in {file}",
		CertNotIssuedByCA:   "openssl x509 -noout -issuer -ext authorityKeyIdentifier -in {file}",
		ManifestBroken:      "vi {file}",
		ManifestDuplicate:   "diff {file} {other}",
		StartsElsewhere:     "ls -lR {other} {dir}",
		PortInUse:           "ss -ltnp",
		DBLocked:            "ps -o pid,lstart,args -p {pid}",
		NotEnabled:          "systemctl list-unit-files --state=disabled,enabled-runtime",
	}
}

// localCommands is like hostCommands, for those that run where Salvor does.
func localCommands() map[Code]string {
	all := map[Code]string{
		CorruptAlarm:      "salvor recover --hash",
		ForceInKubeadm:    "kubectl -n kube-system edit configmap kubeadm-config",
		APIOverloaded:     "kubectl get --raw /metrics | grep apiserver_flowcontrol_rejected_requests_total",
		TokenRejected:     "kubectl -n kube-system rollout restart daemonset,deployment",
		EndpointsStale:    "kubectl -n default get endpointslice kubernetes",
		PVCsLost:          "kubectl get pvc --all-namespaces",
		NamespaceStuck:    "kubectl get namespaces --field-selector status.phase=Terminating -o yaml",
		AggregatedAPIDown: "kubectl get apiservices",
		EssentialsMissing: "salvor undelete",
		VersionSkew:       "kubectl get nodes",
		QuarantineLong:    "salvor workloads quarantine show",
	}
	for command, codes := range map[string][]Code{
		"salvor backup":          {BackupNone, BackupStale, BackupUnusable, BackupOtherCluster, BackupIncomplete},
		"salvor workloads nodes": {NodesDown, NodesNotReady, WorkersDown},
		"salvor cluster certs renew": {CertExpired, CertExpiring, KubeCertExpiring, APICertExpired, APIEtcdClientExpired, APIClientExpired,
			KubeletCertExpired, KubeconfigExpired, FrontProxyExpired},
		"kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations": {HookBackendDown, WebhookDeadlock},
		"curl -kv {subject}/readyz": {BalancerDown, BalancerUnready, BalancerOther, BalancerNotFromUs},
	} {
		for _, c := range codes {
			all[c] = command
		}
	}
	return all
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// fill replaces the names of a finding's parameters with their quoted values.
func fill(command string, f Finding) string {
	return placeholder.ReplaceAllStringFunc(command, func(name string) string { return cmdline.QuoteShell(param(f, strings.Trim(name, "{}"))) })
}

// param returns the value of a finding's parameter, or "".
func param(f Finding, name string) string {
	for _, r := range table() {
		if i := slices.Index(append([]string{"subject"}, r.params...), name); r.code == f.Code && i >= 0 && i < len(f.Text.Args) {
			return f.Text.Args[i]
		}
	}
	return ""
}
