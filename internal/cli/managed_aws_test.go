package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/test/moto"
)

// wantScreen is like wantOutput, but checks and logs the default output.
func (s managedFixture) wantScreen(code int, line string, want ...string) {
	s.Helper()
	var out, stderr strings.Builder
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "dev"}
	got := execute(s.Context(), sess, append(strings.Fields(line), "-c", s.at("salvor.yaml"), "--cases", s.at("cases")))
	text := out.String() + stderr.String()
	s.Logf("$ salvor %s\n%s", line, text)
	unmet := slices.DeleteFunc(want, func(w string) bool {
		w, unwanted := strings.CutPrefix(w, "!")
		return strings.Contains(strings.Join(strings.Fields(text), " "), w) != unwanted
	})
	if got != code || len(unmet) > 0 {
		s.Errorf("got exit code %d, want %d; unmet: %q", got, code, unmet)
	}
}

func (s managedFixture) cloudNode(name, ready, zone, instance string) {
	s.post(fmt.Sprintf(`- /api/v1/nodes: {metadata: {name: %s, labels: {topology.kubernetes.io/zone: %s}}, spec: {providerID: "aws:///%[2]s/%s"},
    status: {conditions: [{type: Ready, status: %q, lastTransitionTime: %q}]}}`, name, zone, instance, ready, time.Now().Format(time.RFC3339)))
}

// awsFixture is a managed cluster whose salvor.yaml has the shipped hooks for AWS.
type awsFixture struct {
	managedFixture
	cloud moto.Server
	hook  string
}

func newAWSFixture(t *testing.T) awsFixture {
	hook, err := filepath.Abs("../../packaging/hooks/aws.sh")
	check(t, err)
	s := awsFixture{cloud: moto.Start(t), managedFixture: newManagedFixture(t), hook: hook}
	s.wrapHook("HOOK")
	s.appendConfig(fmt.Sprintf(`hooks:
  fence: [sh, %[1]s, fence, "{providerID}"]
  replace: [sh, %[1]s, replace, "{providerID}"]
  createVolume: [sh, %[1]s, create-volume, "{snapshot}", "{zone}", "{volume}"]`, s.at("hook")))
	return s
}

// wrapHook sets the script that Salvor runs, in which HOOK stands for the shipped one.
func (s awsFixture) wrapHook(script string) {
	command := fmt.Sprintf(`'%s' '%s' "$@"`, strings.Join(s.cloud.Prefix, "' '"), s.hook)
	check(s.TB, os.WriteFile(s.at("hook"), []byte(strings.ReplaceAll(script, "HOOK", command)), 0o600))
}

// losesReply makes a hook fail after it has taken effect.
const losesReply = "HOOK && echo reply lost >&2; exit 1"

func (s awsFixture) wantAWS(args, want string) {
	s.Helper()
	if got := strings.Join(s.cloud.AWS(s.TB, args), " "); got != want {
		s.Errorf("aws %s: got %q, want %q", args, got, want)
	}
}

func (s awsFixture) wantHookError(args, want string) {
	s.Helper()
	if out, err := s.cloud.Run(append([]string{s.hook}, strings.Fields(args)...)...); err == nil || !strings.Contains(out, want) {
		s.Errorf("aws.sh %s: got %v and %q, want a failure with %q", args, err, out, want)
	}
}

func TestIntegrationManagedMassNodeFailure(t *testing.T) {
	t.Parallel()
	s := newAWSFixture(t)
	s.cloud.AWS(t, "autoscaling create-launch-configuration --launch-configuration-name workers --image-id ami-12345678 --instance-type m5.large")
	s.cloud.AWS(t, "autoscaling create-auto-scaling-group --auto-scaling-group-name workers --launch-configuration-name workers --min-size 0 --max-size 9 --desired-capacity 3 --availability-zones us-west-2a")
	failed := s.cloud.AWS(t, "autoscaling describe-auto-scaling-instances --query AutoScalingInstances[].InstanceId")
	single := s.cloud.AWS(t, "ec2 run-instances --image-id ami-12345678 --placement AvailabilityZone=us-west-2b --query Instances[].InstanceId")[0]
	s.cloudNode("worker-4", "True", "us-west-2b", single)
	for i, id := range failed {
		s.cloudNode(fmt.Sprint("worker-", i+1), "Unknown", "us-west-2a", id)
	}
	const pod, template = "/api/v1/namespaces/default/pods/db-0", "{metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}"
	s.server.Controllers(t, "statefulset")
	s.post("- /apis/apps/v1/namespaces/default/statefulsets: {metadata: {name: db}, spec: {serviceName: db, selector: {matchLabels: {app: db}}, template: " + template + "}}\n" +
		"- " + pod + "/binding: {metadata: {name: db-0}, target: {name: worker-1}}")

	s.wantScreen(exit.Findings, "diagnose --kubeconfig "+s.kubeconfig, "3 of 4 nodes", "Next: salvor workloads nodes --kubeconfig")
	s.wantScreen(exit.Findings, "nodes --kubeconfig "+s.kubeconfig, "worker-1 down or unreachable", "worker-4 ready", "zone=us-west-2a", "act on the cluster in salvor.yaml")
	s.wantScreen(exit.Findings, "nodes release worker-4 --yes", "is Ready")
	s.wantScreen(exit.Findings, "nodes replace worker-1 --yes", "nodes release worker-1")
	s.wantHookError("fence aws:///us-west-2a/fargate-1", "not an EC2 instance")
	s.wantHookError("fence aws:///us-west-2a/i-0123456789abcdef0", "NotFound")
	s.wantHookError("replace aws:///us-west-2b/"+single, "not in an Auto Scaling group")
	s.wantHookError("replace aws:///us-west-2a/"+failed[0], "is running and may be in use")

	s.guideShell(nil).Run(t, "ec2-nodes-down") // replaces worker-2

	s.wrapHook(losesReply)
	s.wantScreen(exit.Stopped, "nodes release worker-1 --yes", "is stopped", "reply lost")
	s.wantField(pod, "spec nodeName", "worker-1")
	s.wrapHook("HOOK")
	s.wantScreen(exit.OK, "resume")
	s.wantField("/api/v1/nodes/worker-1", "spec taints key="+nodehealth.OutOfService+" effect", "NoExecute")
	s.waitForField(pod, "kind", "Pod")
	s.wantField(pod, "spec nodeName", absent)

	s.wrapHook(losesReply)
	s.wantScreen(exit.Stopped, "nodes replace worker-1 --yes", "reply lost")
	s.wrapHook("HOOK")
	s.wantScreen(exit.OK, "resume")
	const states = "ec2 describe-instances --query sort(Reservations[].Instances[].State.Name)"
	s.wantAWS(states, "running running running running terminated terminated")
	s.wantScreen(exit.OK, "nodes release --yes worker-3")
	s.wantScreen(exit.OK, "nodes replace --yes worker-3")
	s.wantAWS(states, "running running running running terminated terminated terminated")

	for i := range failed { // as the cloud controller manager would
		s.send(http.MethodDelete, fmt.Sprint("/api/v1/nodes/worker-", i+1), nil)
	}
	if s.server.Version.Minor() >= 30 { // older versions cannot suspend evictions
		s.wantScreen(exit.Findings, "status", "still suspended: evictions")
	}
	s.wantScreen(exit.OK, "quarantine lift evictions --yes")
	s.wantScreen(exit.Findings, "status", "Quarantine none", "✓ Health")
}

func TestIntegrationManagedLostVolume(t *testing.T) {
	t.Parallel()
	s := newAWSFixture(t)
	s.server.Controllers(t, "persistentvolume-binder,pvc-protection,pv-protection")
	lost := s.cloud.AWS(t, "ec2 create-volume --size 100 --availability-zone us-west-2a --query VolumeId")[0]
	snapshot := s.cloud.AWS(t, "ec2 create-snapshot --query SnapshotId --volume-id "+lost)[0]
	s.cloud.AWS(t, "ec2 delete-volume --volume-id "+lost)
	s.post(`- /api/v1/namespaces: {metadata: {name: production}}
- /api/v1/persistentvolumes: {metadata: {name: mysql}, spec: {capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce], csi: {driver: ebs.csi.aws.com, volumeHandle: ` + lost + `},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.ebs.csi.aws.com/zone, operator: In, values: [us-west-2a]}]}]}}}}
- /api/v1/persistentvolumes: {metadata: {name: in-tree}, spec: {capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, awsElasticBlockStore: {volumeID: vol-1}}}
- /api/v1/namespaces/production/persistentvolumeclaims: {metadata: {name: mysql-data}, spec: &claim {volumeName: mysql, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}}
- /api/v1/namespaces/production/persistentvolumeclaims: {metadata: {name: legacy, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db}]}, spec: {<<: *claim, volumeName: in-tree}}`)
	const claims = "/api/v1/namespaces/production/persistentvolumeclaims/"
	volumeOf := func(claim string) string {
		s.waitForField(claims+claim, "status phase", "Bound")
		return pvs + s.field(claims+claim, "spec volumeName")
	}
	old, _ := volumeOf("mysql-data"), volumeOf("legacy")
	s.wantScreen(exit.OK, "volumes", "production/mysql-data mysql Bound ebs.csi.aws.com "+lost, "(✗): 0")

	rebind := "volumes rebind production/mysql-data --snapshot " + snapshot
	s.cloudNode("worker-1", "Unknown", "us-west-2a", "i-1")
	s.wantScreen(exit.Findings, rebind, "no zone has a Ready")
	s.cloudNode("worker-2", "True", "us-west-2b", "i-2")
	s.wantScreen(exit.Findings, rebind+" --zone us-west-2a", "use one of us-west-2b")
	s.wantScreen(exit.Usage, rebind+" --handle vol-2", "either")
	s.wantScreen(exit.Usage, rebind+";", "invalid --snapshot")
	s.wantScreen(exit.OK, rebind+" --dry-run", "us-west-2b", "lacks everything written after", "!Nothing is lost")
	s.wantHookError("create-volume snap-0123 us-west-2b salvor-1", "NotFound")

	valid, err := os.ReadFile(s.at("salvor.yaml"))
	check(t, err)
	check(t, os.WriteFile(s.at("salvor.yaml"), []byte(strings.Replace(string(valid), `, "{volume}"`, "", 1)), 0o600))
	s.wantScreen(exit.Error, rebind, "hooks.createVolume", "{volume}")
	check(t, os.WriteFile(s.at("salvor.yaml"), valid, 0o600))

	s.wrapHook(losesReply)
	rebound := s.wantOutput(exit.Stopped, rebind+" --yes", "reply lost")
	s.wrapHook("echo it worked")
	s.wantScreen(exit.Stopped, "resume", "only the disk's ID")
	s.wrapHook("echo " + lost)
	s.wantScreen(exit.Stopped, "resume", "already used by volume mysql")
	s.wantField(claims+"mysql-data", "spec volumeName", "mysql")
	s.wrapHook("echo a warning >&2; HOOK")
	s.wantScreen(exit.OK, "resume")
	created := volumeOf("mysql-data")
	handle := s.field(created, "spec csi volumeHandle")
	s.waitForField(created, "spec nodeAffinity", "topology.ebs.csi.aws.com/zone operator:In values:[us-west-2b]")

	s.wantScreen(exit.OK, "rollback --yes "+rebound)
	if got := volumeOf("mysql-data"); got != old {
		t.Errorf("after the rollback, the PVC is bound to %s, want %s", got, old)
	}
	s.wantField(created, "kind", absent)
	s.wantAWS("ec2 describe-volumes --query Volumes[].[VolumeId,SnapshotId,AvailabilityZone]", handle+" "+snapshot+" us-west-2b")

	s.wantScreen(exit.OK, "volumes rebind production/legacy --yes --snapshot "+snapshot)
	s.waitForField(volumeOf("legacy"), "spec nodeAffinity", "us-west-2b")
	s.wantAWS("ec2 describe-volumes --query Volumes[?VolumeId!='"+handle+"'].VolumeId", s.field(volumeOf("legacy"), "spec awsElasticBlockStore volumeID"))
	s.guideShell(map[string]string{"snap-39c410d21a2ca0b70": snapshot}).Run(t, "ebs-volume-lost")
}
