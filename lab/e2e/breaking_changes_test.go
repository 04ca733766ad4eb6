package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/test/sample"
)

// outagesVariable selects the seeds of TestBreakingChanges, as in 100-139.
const outagesVariable = "SALVOR_OUTAGES"

// TestBreakingChanges makes 30 harmless changes to a protected cluster. For each seed it then breaks the cluster with
// a random change to a file or an object, among more harmless ones. One `salvor recover` must repair nine in
// ten. No outage may be called healthy, and no harmless change may stay reverted.
func TestBreakingChanges(t *testing.T) {
	labtest.Only(t, "kubeadm")
	var first, last uint64
	if _, err := fmt.Sscanf(cmp.Or(os.Getenv(outagesVariable), fmt.Sprint("1-", sample.Size(5, 20))), "%d-%d", &first, &last); err != nil {
		t.Fatalf("%s: want a range of seeds, such as 100-139", outagesVariable)
	}
	c := &changedCluster{bench: singleControlPlane(t), harmless: map[string]harmlessChange{}}
	c.protectAndRecord("cp-1")
	c.files, c.objects = c.setupFiles("cp-1"), c.setupObjects()
	t.Logf("targets: %s %s", c.files, c.objects)
	c.changeHarmlessly(rand.New(rand.NewPCG(first, 0)), 30)
	c.restartAddOns()
	c.must(c.awaitService(labtest.StallLimit))
	var failed []uint64
	for seed := first; seed <= last; seed++ {
		if !c.breakAndRecover(seed) {
			failed = append(failed, seed)
		}
	}
	all := last - first + 1
	if c.logMeasurement("%d of %d outages were repaired", all-uint64(len(failed)), all); uint64(len(failed)) > all/10 {
		t.Errorf("the seeds %d were not repaired", failed)
	}
}

// changedCluster is a lab with the changes that were made to it.
type changedCluster struct {
	*bench
	files, objects []string
	// harmless has the harmless changes by their commands.
	harmless map[string]harmlessChange
	names    int
}

func (c *changedCluster) newName(prefix string) string {
	c.names++
	return fmt.Sprintf("%s-%03d", prefix, c.names)
}

// breakAndRecover reports whether Salvor repairs the outage of a seed. The cluster works afterwards either way.
func (c *changedCluster) breakAndRecover(seed uint64) bool {
	d := c.breakSomething(rand.New(rand.NewPCG(seed, 1)))
	if out, _, err := c.try("salvor", "diagnose", "--verbose=false"); err == nil && c.awaitService(10*time.Second) != nil {
		c.Errorf("seed %d: %s: the outage is called healthy:\n%s", seed, d.what, out)
	}
	began := time.Now()
	out, said, err := c.try("salvor", "recover", "--yes", "--verbose=false")
	took := time.Since(began).Round(time.Second)
	outage := c.awaitService(serviceTime)
	c.Logf("seed %d: %s: recover took %s and exits with %d; outage: %v\n%s%s", seed, d.what, took, max(0, exitCode(err)), outage, out, said)
	if outage != nil {
		c.takeBack(d)
	}
	for _, what := range c.forgetReverted() {
		c.Errorf("seed %d: a harmless change stays reverted: %s", seed, what)
	}
	return outage == nil && err == nil
}

// takeBack ends some damage. An object that it puts back loses the harmless changes that were made since.
func (c *changedCluster) takeBack(d damage) {
	d.putBack()
	d.restart()
	c.must(c.awaitService(labtest.StallLimit))
	maps.DeleteFunc(c.harmless, func(_ string, h harmlessChange) bool { return strings.EqualFold(h.object, d.object) && !c.has(h) })
}

// forgetReverted returns the harmless changes that are no longer in place.
func (c *changedCluster) forgetReverted() (commands []string) {
	for command, h := range c.harmless {
		if !c.has(h) {
			commands = append(commands, command)
			delete(c.harmless, command)
		}
	}
	return commands
}

// harmlessChange has added a mark to an object.
type harmlessChange struct{ object, mark string }

func (c *changedCluster) has(h harmlessChange) bool {
	out, _ := c.tryKubectl("", "get", h.object, "-o", "json") // it may be missing
	return strings.Contains(out, h.mark)
}

// serviceTime is how long a cluster may take to work after a restart, before that counts as an outage.
const serviceTime = time.Minute

// breakSomething makes random changes until one causes an outage. It takes the others back.
func (c *changedCluster) breakSomething(r *rand.Rand) damage {
	c.changeHarmlessly(r, r.IntN(3))
	for kind := r.IntN(10); ; {
		var d damage
		isMade := true
		switch {
		case kind < 4:
			d = c.damageFile(r, "cp-1", c.files)
		case kind < 9:
			d, isMade = c.damageObject(r, pickOne(r, c.objects))
		default:
			d = c.damagePlacement(r)
		}
		if !isMade {
			continue
		}
		c.changeHarmlessly(r, r.IntN(3))
		d.restart()
		outage := c.awaitService(serviceTime)
		if c.Logf("%s %s: outage: %v", time.Now().Format(time.TimeOnly), d.what, outage); outage != nil {
			return d
		}
		c.takeBack(d)
	}
}

// changeHarmlessly makes some changes beside the targets, and to the targets themselves. It skips those that fail
// because the cluster is broken.
func (c *changedCluster) changeHarmlessly(r *rand.Rand, count int) {
	for range count {
		name, target := c.newName("harmless"), pickOne(r, c.objects)
		change := pickOne(r, []struct{ object, command string }{
			{target, "annotate " + target + " " + name + "=yes"},
			{"node/worker-1", "label node/worker-1 " + name + "=yes"},
			{"configmap/" + name, "create configmap " + name + " --from-literal=a=b"},
			{"clusterrole/" + name, "create clusterrole " + name + " --verb=get --resource=pods"},
			{"priorityclass/" + name, "create priorityclass " + name + " --value=1"},
			{"configmap/coredns", `patch configmap/coredns --patch {"data":{"` + name + `":"yes"}}`},
			{"configmap/kube-proxy", `patch configmap/kube-proxy --patch {"data":{"` + name + `":"yes"}}`},
		})
		if _, err := c.tryKubectl("", strings.Fields(change.command)...); err == nil {
			c.harmless[change.command] = harmlessChange{change.object, name}
		}
	}
}

// fetchFromPod requests a Service by its name, with the network and the resolver of the container $1.
const fetchFromPod = `pid=$(ctr -n k8s.io tasks ls | awk -v id="$1" '$1 == id { print $2 }'); cat /proc/${pid:?}/root/etc/resolv.conf >/run/pod-resolv.conf
	timeout 3 nsenter -t $pid -n unshare -m bash -ec 'mount --bind /run/pod-resolv.conf /etc/resolv.conf
		exec 3<>/dev/tcp/$0.default.svc.cluster.local./8080; printf "GET / HTTP/1.0\r\n\r\n" >&3; grep -q ^$0 <&3' "$2"`

// awaitService is the judge. A new Deployment must get its pod on the control plane node, and a new pod on the
// worker must reach that through DNS and a new Service.
func (c *changedCluster) awaitService(limit time.Duration) (err error) {
	name := c.newName("judge")
	kubectl := func(input string, args ...string) (string, error) {
		return c.tryKubectl(input, append(args, "--namespace", "default")...)
	}
	pod := func(node string) string {
		return fmt.Sprintf(`{terminationGracePeriodSeconds: 0, %s, containers: [{name: web, image: %q, imagePullPolicy: Never}]}`, node, build.WebImage())
	}
	objects := fmt.Sprintf(`{apiVersion: v1, kind: List, items: [
		{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s, labels: {judge: x}}, spec: {selector: {matchLabels: {app: %[1]s}},
			template: {metadata: {labels: {app: %[1]s}}, spec: %[2]s}}},
		{apiVersion: v1, kind: Service, metadata: {name: %[1]s, labels: {judge: x}}, spec: {selector: {app: %[1]s}, ports: [{port: 8080}]}},
		{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, labels: {judge: x}}, spec: %[3]s}]}`, name,
		pod("nodeSelector: {kubernetes.io/hostname: cp-1}, tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]"), pod("nodeName: worker-1"))
	defer func() {
		_, _ = kubectl("", "delete", "deployments,services,pods", "--selector", "judge", "--wait=false") // the API may be down
	}()
	exists := false
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(2 * time.Second) {
		if !exists {
			_, err = kubectl("---\n"+strings.ReplaceAll(objects, "\t", " "), "apply", "--validate=false", "-f", "-")
			if exists = err == nil; !exists {
				continue
			}
		}
		id, _ := kubectl("", "get", "pod", name, "-o", "jsonpath={.status.containerStatuses[0].containerID}")
		if _, err = c.on("worker-1", fmt.Sprintf("set -e -- %q %s; %s", strings.TrimPrefix(id, "containerd://"), name, fetchFromPod)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%.150s", lastLines(err.Error(), 1))
}
