package logscan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/substring"
)

// TestSigns checks the patterns against real messages from etcd, kube-apiserver, the kubelet, containerd
// and the kernel. Each must match its cause, and misleading ones must match none.
func TestSigns(t *testing.T) {
	for _, c := range []struct {
		component, line string
		want            cluster.Cause
	}{
		{"etcd", `{"level":"fatal","msg":"discovery failed","error":"member fa828bf5c018d631 has already been bootstrapped"}`, cluster.CauseBootstrapped},
		{"etcd", `panic: tocommit(32) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?`, cluster.CauseWiped},
		{"etcd", `panic: tocommit(587192) is out of range [lastIndex(587189)]. Was the raft log corrupted, truncated, or lost?`, cluster.CauseLogLost},
		{"etcd", `{"level":"fatal","msg":"discovery failed","error":"walpb: crc mismatch: expected: c0e30351 computed: e5d347f5"}`, cluster.CauseWALDamaged},
		{"etcd", `{"level":"panic","msg":"failed to recover v3 backend from snapshot","error":"failed to find database snapshot file (snap: snapshot file doesn't exist)"}`, cluster.CauseSnapDBMissing},
		{"etcd", `panic: freepages: failed to get all reachable pages (page 0: invalid type: unknown<00>)`, cluster.CauseDBDamaged},
		{"etcd", `panic: assertion failed: Page expected to be: 7, but self identifies as 0`, cluster.CauseDBDamaged},
		{"etcd", `unexpected fault address 0x7f`, cluster.CauseDBTruncated},
		{"kube-apiserver", `etcdserver: mvcc: database space exceeded`, cluster.CauseNoSpaceQuota},
		{"etcd", `{"msg":"failed to commit tx","error":"write /d/member/snap/db: no space left on device"}`, cluster.CauseDiskFull},
		{"etcd", `the member has been permanently removed from the cluster`, cluster.CauseRemoved},
		{"etcd", `request cluster ID mismatch`, cluster.CauseClusterID},
		{"etcd", `couldn't find local name "default" in the initial cluster configuration`, cluster.CauseNameUnknown},
		{"etcd", `listen tcp 10.0.0.1:2380: bind: cannot assign requested address`, cluster.CauseNoAddress},
		{"etcd", `listen tcp 10.0.0.1:2380: bind: address already in use`, cluster.CausePortInUse},
		{"etcd", `invalid downgrade; server version is lower than determined cluster version`, cluster.CauseDowngrade},
		{"etcd", `x509: certificate has expired or is not yet valid: current time 2026-01-01T00:00:00Z is after 2025-01-01T00:00:00Z`, cluster.CauseExpired},
		{"etcd", `x509: certificate has expired or is not yet valid: current time 2025-01-01T00:00:00Z is before 2026-01-01T00:00:00Z`, cluster.CauseNotYetValid},
		{"etcd", `rejected connection on peer endpoint … certificate is valid for 10.9.0.3, 127.0.0.1, not 10.9.0.1`, cluster.CauseWrongName},
		{"etcd", `prober found high clock drift`, cluster.CauseClockDrift},
		{"etcd", `leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk`, cluster.CauseLateHeartbeat},
		{"kube-apiserver", `Error: unknown flag: --insecure-port`, cluster.CauseBadFlag},
		{"kube-scheduler", `Error: invalid argument "maybe" for "--leader-elect" flag: strconv.ParseBool: parsing "maybe": invalid syntax`, cluster.CauseBadFlag},
		{"etcd", `{"level":"warn","caller":"etcdmain/etcd.go:75","msg":"failed to verify flags","error":"invalid value \"abc\" for ETCD_HEARTBEAT_INTERVAL: parse error"}`, cluster.CauseBadFlag},
		{"etcd", `{"level":"warn","caller":"etcdmain/etcd.go:65","msg":"failed to verify flags","error":"--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[1000ms]"}`, cluster.CauseBadFlag},
		{"etcd", `invalid value "abc" for flag -heartbeat-interval: parse error`, cluster.CauseBadFlag},
		{"kube-apiserver", `Error: unrecognized feature gate: Nope`, cluster.CauseFeatureGate},
		{"kube-apiserver", `"command failed" err="error creating storage factory: context deadline exceeded"`, cluster.CauseEtcdUnreachable},
		{"kube-apiserver", `identity transformer tried to read encrypted data`, cluster.CauseNoEncryptionKey},
		{"kube-apiserver", `unable to transform key "/registry/secrets/x": invalid padding on input`, cluster.CauseNoEncryptionKey},
		{"kube-apiserver", `no matching key was found for the provided AES transformer`, cluster.CauseNoEncryptionKey},
		{"kube-apiserver", `[invalid bearer token, invalid signature, no keys found]`, cluster.CauseTokenSignature},
		{"kube-apiserver", `failed calling webhook "mpod.kb.io": failed to call webhook: Post "https://kruise.svc": no endpoints available`, cluster.CauseWebhook},
		{"kube-apiserver", `RBAC: clusterrole.rbac.authorization.k8s.io \"system:node-bootstrapper\" not found`, cluster.CauseForbiddenRBAC},
		{"kubelet", `"Error syncing pod, skipping" err="failed to \"StartContainer\" for \"etcd\" with ErrImagePull" pod="kube-system/etcd-cp-1" podUID="x"`, cluster.CauseImage},
		{"kubelet", `Error syncing pod 1 ("kube-apiserver-cp-1_kube-system(1)"), skipping: failed to "StartContainer" with ImagePullBackOff`, cluster.CauseImage},
		// Messages about user workloads are ignored.
		{"kubelet", `"Error syncing pod, skipping" err="… with ImagePullBackOff" pod="shop/etcd-0" podUID="x"`, ""},
		{"kubelet", `"Error syncing pod, skipping" err="… with ErrImagePull" pod="kube-system/coredns-7f9" podUID="x"`, ""},
		{"kube-apiserver", `Failed calling webhook, failing open v.example.com: failed calling webhook "v.example.com": no endpoints available`, ""},
		{"kube-apiserver", `User "system:serviceaccount:shop:web" cannot list pods: RBAC: clusterrole.rbac.authorization.k8s.io "web" not found`, ""},
		{"kube-apiserver", `Timeout: Too large resource version: 247, current: 220`, cluster.CauseRVTooLarge},
		{"kube-controller-manager", `"leaderelection lost"`, cluster.CauseLeaseLost},
		// From Kubernetes 1.36, as in the test fixtures.
		{"kube-scheduler", `E1121 21:20:19.312127 1258 server.go:328] "Leaderelection lost"`, cluster.CauseLeaseLost},
		{"kube-scheduler", `"Failed to watch" err="failed to list *v1.Pod: Unauthorized" logger="UnhandledError"`, cluster.CauseUnauthorized},
		{"kube-apiserver", `"Failed to watch" err="failed to list *v1.Pod: Unauthorized" logger="UnhandledError"`, ""},
		{"kube-apiserver", `"Unable to authenticate the request" err="[invalid bearer token, go-jose/go-jose: error in cryptographic primitive]"`, cluster.CauseTokenSignature},
		{"kube-apiserver", `rpc error: code = ResourceExhausted desc = trying to send message larger than max (2097504 vs. 2097152)`, cluster.CauseTooLarge},
		{"etcd", `{"level":"fatal","msg":"file descriptor limit of etcd process is too low; please set higher","limit":24}`, cluster.CauseTooManyFiles},
		{"kubelet", `part of the existing bootstrap client certificate in /etc/kubernetes/kubelet.conf is expired`, cluster.CauseKubeletCert},
		{"kubelet", `running with swap on is not supported, please disable swap`, cluster.CauseSwap},
		{"kubelet", `kubelet is configured to not run on a host using cgroup v1`, cluster.CauseCgroup},
		{"kubelet", `validate CRI v1 runtime API for endpoint "unix:///run/containerd/containerd.sock": connect: no such file or directory`, cluster.CauseCRI},
		{"kubelet", `Could not process manifest file" path="/etc/kubernetes/manifests/x"`, cluster.CauseManifest},
		{"kernel", `Out of memory: Killed process 123 (kube-apiserver)`, cluster.CauseOOM},
		{"kernel", `blk_update_request: I/O error, dev sda, sector 12`, cluster.CauseIOError},
		// The same text from containerd refers to its own db.
		{"containerd", `panic: freepages: failed to get all reachable pages (page 2: multiple references)`, cluster.CauseRuntimeDB},
		{"kube-scheduler", `"Failed to watch" err="failed to list *v1.Node: the server has received too many requests and has asked us to try again later (get nodes)" logger="UnhandledError"`, cluster.CauseTooManyRequests},
		{"kubelet", `"Unable to update node status" err="the server has received too many requests and has asked us to try again later (get nodes cp-1)"`, cluster.CauseTooManyRequests},
		// Other messages about rate limits or retries.
		{"kube-controller-manager", `"failed to list *v1.Secret: storage is (re)initializing"`, ""},
		{"kube-controller-manager", `failed to list *core.Secret: unable to transform key "/registry/secrets/a/b": no`, ""},
		{"kube-apiserver", `etcdserver: too many requests`, ""},
		{"kube-controller-manager", `"Waited before sending request" delay="1.1s" reason="client-side throttling, not priority and fairness"`, ""},
		{"kube-controller-manager", `unable to get metrics for resource cpu: the server has received too many requests and has asked us to try again later (get pods.metrics.k8s.io)`, ""},
		{"kubelet", `failed to pull image "x": 429 Too Many Requests - Server message: toomanyrequests: You have reached your pull rate limit`, ""},
		{"kube-controller-manager", `Cannot evict pod as it would violate the pod's disruption budget.`, ""},
		{"kube-scheduler", `the server is currently unable to handle the request`, ""},
		// Messages from a healthy host.
		{"kernel", `I/O error, dev fd0, sector 0 op 0x0:(READ) flags 0x0 phys_seg 1 prio class 0`, ""},
		{"kernel", `Buffer I/O error on dev sr0, logical block 0, async page read`, ""},
		{"etcd", `{"level":"warn","msg":"failed to apply request","error":"auth: permission denied"}`, ""},
		{"etcd", `{"level":"warn","msg":"failed to apply conf change","error":"membership: too many learner members in cluster"}`, ""},
		{"etcd", `{"level":"error","msg":"Validation on configuration change failed","shouldApplyV3":false,"error":"membership: too many learner members in cluster"}`, ""},
		{"kube-apiserver", `E0102 03:04:05.0 1 dispatcher.go:214] "Unhandled Error" err="failed calling webhook \"a.kb.io\": failed to call webhook"`, ""},
		{"kube-apiserver", `E0102 03:04:05.0 1 dispatcher.go:184] failed calling webhook "a.kb.io": failed to call webhook`, ""},
		{"kube-apiserver", `W0102 03:04:05.0 1 dispatcher.go:225] Failed calling webhook, failing closed a.kb.io: failed calling webhook "a.kb.io"`, cluster.CauseWebhook},
		// Misleading messages match nothing.
		{"etcd", `{"level":"fatal","msg":"discovery failed"}`, ""},
		{"kube-apiserver", `discovery failed`, ""},
		{"etcd", `{"level":"warn","msg":"failed to apply request","error":"etcdserver: corrupt cluster"}`, ""},
		{"etcd", `127.0.0.1:2379 is healthy: successfully committed proposal: took = 2ms`, ""},
		{"etcd", `Managed etcd cluster membership has been reset`, ""},
		{"kube-apiserver", `stats.go:119] "Error getting keys" err="Timeout: Too large resource version: 4499, current: 4398"`, ""},
	} {
		got := causesOf(patterns(), c.component, c.line)
		log := substring.NewIndex(strings.Repeat("a line\n", 500) + c.line)
		if filtered := causesOf(patternsIn(log), c.component, c.line); !slices.Equal(filtered, got) {
			t.Errorf("%s: %q matches %v with the prefilter, %v without", c.component, c.line, filtered, got)
		}
		switch {
		case c.want == "" && len(got) > 0:
			t.Errorf("%s: %q matches %v, want nothing", c.component, c.line, got)
		case c.want != "" && (len(got) != 1 || got[0] != c.want):
			t.Errorf("%s: %q matches %v, want %s", c.component, c.line, got, c.want)
		}
	}
}

// TestScan counts only the last run, keeps the last fatal line, and reads the
// times of CRI, zap and journal lines.
func TestScan(t *testing.T) {
	f := cluster.LogFacts{Component: "etcd"}
	Scan(&f, []byte(`{"level":"info","ts":"2026-01-02T03:00:00.000Z","msg":"starting etcd"}
{"level":"fatal","ts":"2026-01-02T03:00:01.000Z","msg":"x","error":"no space left on device"}
{"level":"info","ts":"2026-01-02T04:00:00.000Z","caller":"embed/etcd.go","msg":"Running: ","args":["etcd"]}
{"level":"warn","ts":"2026-01-02T04:00:01.000Z","msg":"prober found high clock drift"}
{"level":"warn","ts":"2026-01-02T04:00:02.000Z","msg":"prober found high clock drift"}
{"level":"fatal","ts":"2026-01-02T04:00:03.000Z","msg":"discovery failed","error":"member 1 has already been bootstrapped"}
`))
	if len(f.Signs.Value) != 2 || f.Signs.Value[0].Count != 2 || f.Signs.Value[1].Cause != cluster.CauseBootstrapped {
		t.Fatalf("signs %+v", f.Signs.Value)
	}
	if want := time.Date(2026, 1, 2, 4, 0, 3, 0, time.UTC); !f.Newest.Equal(want) || f.Fatal == "" {
		t.Errorf("newest %s, fatal %q", f.Newest, f.Fatal)
	}
	for _, line := range []string{"2026-01-02T04:00:03.123456789+00:00 stderr F x", "2026-01-02T04:00:03+0000 host etcd[1]: x", "2026-01-02 04:00:03.12 x"} {
		if at := timeOf(line); at.Truncate(time.Second) != time.Date(2026, 1, 2, 4, 0, 3, 0, time.UTC) {
			t.Errorf("%q reads as %s", line, at)
		}
	}
	if !timeOf("no time here").IsZero() {
		t.Error("a time is read where there is none")
	}
}

// TestScanCountsEarlierLines checks that old lines are counted separately from recent ones.
func TestScanCountsEarlierLines(t *testing.T) {
	f, log := cluster.LogFacts{Component: "kube-controller-manager"}, ""
	for _, at := range []string{"01T04:00:00", "02T03:57:59", "02T03:58:00", "02T04:00:00"} {
		log += "2026-01-" + at + "Z the object has been modified\n"
	}
	Scan(&f, []byte("no time\n"+log))
	if s := f.Signs.Value[0]; s.Count != 4 || s.Earlier != 2 || f.Oldest.Day() != 1 {
		t.Errorf("%+v from %s on, want 4 lines, 2 earlier, from the first day on", s, f.Oldest)
	}
}

func TestLastRunOfACrashLoop(t *testing.T) {
	const (
		first  = `{"ts":"2026-01-02T03:00:00Z","msg":"Running: "}`
		crash  = `{"level":"panic","ts":"2026-01-02T03:00:01Z","msg":"tocommit(47) is out of range"}`
		again  = `{"ts":"2026-01-02T03:00:05Z","msg":"Running: "}`
		starts = `{"ts":"2026-01-02T03:00:05Z","msg":"starting etcd"}`
		serves = `{"ts":"2026-01-02T03:00:06Z","msg":"ready to serve client requests"}`
	)
	restarted := time.Date(2026, 1, 2, 3, 0, 5, 0, time.UTC)
	for name, c := range map[string]struct {
		lines     []string
		after     time.Duration
		wantCrash bool
	}{
		"just restarted":         {[]string{first, crash, again, starts}, time.Second, true},
		"has kept running":       {[]string{first, crash, again, starts}, time.Minute, false},
		"serves since the crash": {[]string{first, crash, again, starts, serves}, time.Second, false},
	} {
		if got := lastRun("etcd", c.lines, restarted.Add(c.after)); slices.Contains(got, crash) != c.wantCrash {
			t.Errorf("%s: got %q, want the crash among them: %v", name, got, c.wantCrash)
		}
	}
}
